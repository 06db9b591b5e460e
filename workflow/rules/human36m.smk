# The inputs of the paper's experiment (config/h36m.yaml): the labels of Human3.6M, and the
# estimates of METRO and DCPose. The labels are converted only if `human36m.raw` is set, and the
# estimates are downloaded only if their folders are not in the working directory.

LABEL_FILES = {
    "labels_3d": f"{DATASET}/labels/data_3d_h36m.npz",
    "labels_2d": f"{DATASET}/labels/data_2d_h36m_gt.npz",
}


rule prepare_videopose3d_npz:
    """Convert the original labels of Human3.6M to the two npz files of VideoPose3D."""
    input:
        unpack(original_labels),
        code=code("human36m/prepare_videopose3d_npz"),
        settings=settings("labels"),
        trigger=run_if_missing(*LABEL_FILES.values()),
    output:
        **LABEL_FILES,
    log:
        f"{DATASET_LOGS}/prepare_videopose3d_npz.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=per_attempt(2000),
    message:
        announce("Converting the labels of Human3.6M")
    script:
        "../scripts/stages/prepare_videopose3d_npz.py"


rule fetch_metro:
    """Download METRO's 3D poses, as the paper's authors have published them."""
    input:
        trigger=lambda w: run_if_source_differs("metro"),
    output:
        MANIFEST.format(package="metro"),
    log:
        f"{DOWNLOADS}/logs/metro/fetch_metro.log",
    priority: INPUT_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    params:
        source=PACKAGES.get("metro"),
    message:
        announce("Downloading METRO's poses")
    script:
        "../scripts/stages/fetch_download.py"


rule fetch_dcpose:
    """Download DCPose's 2D keypoints, as the paper's authors have published them."""
    input:
        trigger=lambda w: run_if_source_differs("dcpose"),
    output:
        MANIFEST.format(package="dcpose"),
    log:
        f"{DOWNLOADS}/logs/dcpose/fetch_dcpose.log",
    priority: INPUT_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    params:
        source=PACKAGES.get("dcpose"),
    message:
        announce("Downloading DCPose's keypoints")
    script:
        "../scripts/stages/fetch_download.py"
