# An application: one pose from several cameras. See docs/views.md.
# planning/views/dataset.py lists the inputs of its rule.
# All later rules read the fused pose, and the frames, the flow and the truth of the first view.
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
        inputs_of(f"{CACHE}/fused_pose.h5"),
    output:
        pose=f"{CACHE}/fused_pose.h5",
        table=f"{RESULTS}/views.csv",
        calibration=f"{RESULTS}/calibration.toml",
    log:
        f"{LOGS}/fuse_views.log",
    benchmark:
        f"{LOGS}/fused_pose.benchmark.tsv"
    wildcard_constraints:
        sequence=f"(?:.+/)?(?:{any_of(dataset.fused)})",
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda wildcards, input, attempt: attempt * 1000 * len(input.videos),
    params:
        **key_and_settings(f"{CACHE}/fused_pose.h5"),
    script:
        "../scripts/fuse_views.py"
