# Files for other tools, made where the config's `exports` lists them, or by name.
rule pose_export:
    """The pose before and after the method."""
    input:
        before=result("pose_0.h5"),
        after=last(pose_of),
    output:
        f"{RESULTS}/pose.{{format}}",
    log:
        f"{LOGS}/pose.{{format}}.log",
    wildcard_constraints:
        format=r"npz|csv|bvh|trc|c3d|coco\.json",
    # Before the finetuning, because many users only need the pose.
    priority: 1
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_pose.py"),
    script:
        "../scripts/export_pose.py"


rule openpose_export:
    """The pose after the method in the format of OpenPose, one file per frame."""
    input:
        before=result("pose_0.h5"),
        after=last(pose_of),
    output:
        directory(f"{RESULTS}/openpose"),
    log:
        f"{LOGS}/openpose.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_pose.py"),
    script:
        "../scripts/export_pose.py"


rule flow_export:
    """The flow after the method, one file per pair of frames."""
    input:
        # For the numbers of the frames: frames.h5 may be deleted.
        pose=result("pose_0.h5"),
        flow=last(flow_of),
    output:
        directory(f"{RESULTS}/flow/{{format}}"),
    log:
        f"{LOGS}/flow.{{format}}.log",
    wildcard_constraints:
        format="flo|kitti",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("export_flow.py"),
    script:
        "../scripts/export_flow.py"
