# An application: one pose from several cameras. See docs/views.md, and flowpose/views/workflow.
# All later rules read the fused pose, and the frames, the flow and the truth of the first view.
from planning.sequence import ASSEMBLY_KEYS

views = lambda w: sequence(w).recordings
calibration = lambda w: sequence(w).calibration()
# Each view also gets its own pose, which is of use if the views do not fit.
FURTHER_TARGETS += [
    f"{TABLES}/{name}/{export}"
    for name in dataset.sequences
    for export in config["exports"]
    if name in dataset.only_views and export.startswith("pose.")
]


rule fuse_views:
    """One pose from all views, with their offsets in time and their cameras."""
    input:
        unpack(lambda w: sequence(w).people()),
        videos=videos,
        estimates=lambda w: [view.file("pose_0") for view in views(w)],
        keypoints=lambda w: [view.file("keypoints") for view in views(w)],
        poses=lambda w: [view.file(view.plan.poses[-1]) for view in views(w)],
        calibration=calibration,
        network=depth_network,
    output:
        pose=f"{CACHE}/fused_pose.h5",
        table=f"{RESULTS}/views.csv",
        calibration=f"{RESULTS}/calibration.toml",
    log:
        f"{LOGS}/fuse_views.log",
    benchmark:
        f"{LOGS}/fuse_views.benchmark.tsv"
    wildcard_constraints:
        sequence=f"(?:.+/)?(?:{any_of(dataset.fused)})",
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, input, attempt: attempt * 1000 * len(input.videos),
    params:
        names=lambda w: sequence(w).entry["names"],
        views=lambda w: [view.select(*ASSEMBLY_KEYS, "height") for view in views(w)],
        settings=lambda w: sequence(w).select("pose", "height"),
        offsets=lambda w: sequence(w).entry["offset"],
        content=content(videos, calibration, depth_network),
        code=code_digest("fuse_views.py"),
    script:
        "../scripts/fuse_views.py"
