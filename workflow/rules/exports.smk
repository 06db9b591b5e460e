# Files for other tools, made where the config's `exports` lists them, or by name.
FOLDERS = ["openpose", "flow/flo", "flow/kitti", "whole_flow/flo", "whole_flow/kitti"]
EXPORT = f"{RESULTS}/{{export}}"
EXPORTS |= {name: [f"{RESULTS}/{name}"] for name in [*dataset.writers, *FOLDERS]}


rule export_pose:
    """The pose before and after the method, in one file."""
    input:
        inputs_of(EXPORT),
    output:
        EXPORT,
    log:
        f"{LOGS}/export_pose.{{export}}.log",
    wildcard_constraints:
        export=any_of(name for name in dataset.writers if name not in FOLDERS + JOINED),
    priority: POSE_PRIORITY
    conda:
        environment_of(EXPORT)
    params:
        **key_and_settings(EXPORT),
    script:
        "../scripts/export_pose.py"


rule export_folder:
    """The pose in the format of OpenPose, or the last flow, with a file for each frame."""
    input:
        inputs_of(EXPORT),
    output:
        directory(EXPORT),
    log:
        f"{LOGS}/export_folder/{{export}}.log",
    wildcard_constraints:
        export=any_of(FOLDERS),
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, attempt: attempt * 2000,
    params:
        **key_and_settings(EXPORT),
    script:
        "../scripts/{params.script}.py"
