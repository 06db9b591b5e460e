# Files for other tools, made where the config's `exports` lists them, or by name.
include: "functions/exports.smk"


rule export_pose:
    """The pose before and after the method, in one file."""
    input:
        before=shared("pose_0.h5"),
        after=last_pose,
        settings=settings_file(code_of_writer),
    output:
        f"{RESULTS}/{{export}}",
    log:
        f"{LOGS}/export_pose.{{export}}.log",
    wildcard_constraints:
        export=any_of(name for name in POSE_WRITERS if name != "openpose"),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    params:
        writer=lambda wildcards: POSE_WRITERS[wildcards.export],
    script:
        "../scripts/export_pose.py"


rule export_openpose:
    """The pose in the format of OpenPose, with a file for each frame."""
    input:
        before=shared("pose_0.h5"),
        after=last_pose,
        settings=settings_file(),
    output:
        directory(f"{RESULTS}/openpose"),
    log:
        f"{LOGS}/export_openpose.log",
    conda:
        ENVIRONMENT
    script:
        "../scripts/export_openpose.py"


rule export_flow:
    """The last flow in the crop or in the whole image, with a file for each pair of frames."""
    input:
        flow=last_flow,
        # It has the numbers of the frames, as frames.h5 may be deleted.
        before=shared("pose_0.h5"),
        video=lambda wildcards: (video(wildcards) if wildcards.extent == "whole_flow" else []),
        settings=settings_file(),
    output:
        directory(f"{RESULTS}/{{extent}}/{{format}}"),
    log:
        f"{LOGS}/export_flow.{{extent}}.{{format}}.log",
    wildcard_constraints:
        extent="flow|whole_flow",
        format="flo|kitti",
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda wildcards, attempt: attempt * 2000,
    params:
        fps=setting("fps"),
    script:
        "../scripts/export_flow.py"
