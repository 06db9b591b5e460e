# Files for other tools, made where the config's `exports` lists them, or by name.
# planning/sequence_jobs.py lists the inputs of each rule.
from flowpose.exports.writers import POSE_WRITERS

EXPORT = f"{RESULTS}/{{export}}"


rule export_pose:
    """The pose before and after the method, in one file."""
    input:
        inputs_of(EXPORT),
    output:
        EXPORT,
    log:
        f"{LOGS}/export_pose.{{export}}.log",
    wildcard_constraints:
        export=any_of(name for name in POSE_WRITERS if name != "openpose"),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    params:
        **key_and_settings(EXPORT),
    script:
        "../scripts/export_pose.py"


rule export_openpose:
    """The pose in the format of OpenPose, with a file for each frame."""
    input:
        inputs_of(f"{RESULTS}/openpose"),
    output:
        directory(f"{RESULTS}/openpose"),
    log:
        f"{LOGS}/export_openpose.log",
    conda:
        ENVIRONMENT
    params:
        **key_and_settings(f"{RESULTS}/openpose"),
    script:
        "../scripts/export_openpose.py"


rule export_flow:
    """The last flow in the crop or in the whole image, with a file for each pair of frames."""
    input:
        inputs_of(f"{RESULTS}/{{extent}}/{{format}}"),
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
        **key_and_settings(f"{RESULTS}/{{extent}}/{{format}}"),
    script:
        "../scripts/export_flow.py"
