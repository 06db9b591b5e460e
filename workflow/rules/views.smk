# A sequence with several views. Each view is a sequence of its own, and one more stage fuses them.
# All later rules read the fused pose, and the frames, the flow and the truth of the first view.


rule fuse_views:
    """One pose from all views, with their offsets in time and their cameras."""
    input:
        unpack(people_of_views),
        videos=videos,
        estimates=lambda w: [view.file("pose_0") for view in views(w)],
        keypoints=lambda w: [view.file("keypoints") for view in views(w)],
        poses=lambda w: [view.file(view.plan.poses[-1]) for view in views(w)],
        calibration=calibration,
        network=network_weights,
    output:
        pose=f"{CACHE}/fused_pose.h5",
        table=f"{RESULTS}/views.csv",
        calibration=f"{RESULTS}/calibration.toml",
    log:
        f"{LOGS}/fuse_views.log",
    benchmark:
        f"{LOGS}/fuse_views.benchmark.tsv"
    wildcard_constraints:
        sequence=f"(?:.+/)?(?:{any_of(dataset.views)})",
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
        content=content(videos, calibration, network_weights),
        code=code_digest("fuse_views.py"),
    script:
        "../scripts/fuse_views.py"
