# Files for other tools, made where the config's `exports` lists them, or by name.


rule export_pose:
    """The pose before and after the method."""
    input:
        unpack(pose_before_and_after),
    output:
        f"{RESULTS}/pose.{{format}}",
    log:
        f"{LOGS}/export_pose.{{format}}.log",
    wildcard_constraints:
        format=r"npz|csv|bvh|trc|c3d|coco\.json",
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_pose.py"),
    script:
        "../scripts/export_pose.py"


rule export_opensim:
    """The pose after the method as a motion of OpenSim, with its scaled model."""
    input:
        unpack(pose_before_and_after),
        check_opensim,
    output:
        motion=f"{RESULTS}/pose.mot",
        model=f"{RESULTS}/pose.osim",
    log:
        f"{LOGS}/export_opensim.log",
    conda:
        OPENSIM_ENVIRONMENT
    params:
        code=code_digest("export_opensim.py"),
    script:
        "../scripts/export_opensim.py"


rule export_openpose:
    """The pose after the method in the format of OpenPose, one file per frame."""
    input:
        unpack(pose_before_and_after),
    output:
        directory(f"{RESULTS}/openpose"),
    log:
        f"{LOGS}/export_openpose.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_openpose.py"),
    script:
        "../scripts/export_openpose.py"


rule export_flow:
    """The flow after the method, one file per pair of frames."""
    input:
        # For the numbers of the frames: frames.h5 may be deleted.
        estimate=result("pose_0"),
        flow=lambda w: flows(w)[-1],
    output:
        directory(f"{RESULTS}/flow/{{format}}"),
    log:
        f"{LOGS}/export_flow.{{format}}.log",
    wildcard_constraints:
        format="flo|kitti",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_flow.py"),
    script:
        "../scripts/export_flow.py"


rule export_whole_flow:
    """The same for the whole image of the video, also if the frames are a crop of it."""
    input:
        video=video,
        estimate=result("pose_0"),
        flow=lambda w: flows(w)[-1],
    output:
        directory(f"{RESULTS}/whole_flow/{{format}}"),
    log:
        f"{LOGS}/export_whole_flow.{{format}}.log",
    wildcard_constraints:
        format="flo|kitti",
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, attempt: attempt * 2000,
    params:
        fps=fps,
        content=content(video),
        code=code_digest("export_whole_flow.py"),
    script:
        "../scripts/export_whole_flow.py"
