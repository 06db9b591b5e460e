# Exports of the results in the file formats of other tools. An export is made if the config key
# `exports` lists it, or if its path is given as a target.
from flowpose.people.writers import POSE_WRITERS

# Exists only between the check of an exported folder and the job that replaces the folder.
REPLACEABLE = f"{LOGS}/{{row}}{{folder}}.replaceable"


rule export_pose:
    """Export a method's pose, in the file format that the output's name selects."""
    input:
        unpack(exported_poses),
        code=code("exports/export_pose"),
        method=settings("{row}method"),
    output:
        f"{EXPORTS}{{export}}",
    log:
        f"{LOGS}/{{row}}export_pose.{{export}}.log",
    wildcard_constraints:
        export=any_of(name for name in POSE_WRITERS if name != "openpose"),
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    message:
        announce("{sequence}: exporting {row}{export}")
    script:
        "../scripts/stages/export_pose.py"


# Snakemake deletes a folder before the folder's job starts, so another job must check it. The output
# is temporary, so that the check runs exactly if the export does.
rule check_export_folder:
    """Fail if a folder that is about to be exported again has files of the user's."""
    input:
        # With the export's inputs, the check comes last, and sees files from during the run.
        unpack(exported_poses),
        flow=lambda w: [] if w.folder == "openpose" else exported_flow(w),
        # A killed run may have left the output of an earlier check.
        trigger=lambda w: run_if(
            Path(REPLACEABLE.format(**w)).exists() and not workflow.remote_exec
        ),
    output:
        temp(touch(REPLACEABLE)),
    log:
        f"{LOGS}/{{row}}{{folder}}.check.log",
    wildcard_constraints:
        folder="openpose|flow/flo|flow/kitti",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        folder=lambda w: f"{EXPORTS}{{folder}}".format(**w),
    message:
        announce("{sequence}: checking the folder {row}{folder}")
    script:
        "../scripts/stages/check_export_folder.py"


# OpenPose's format has one file per frame, so this export is a folder.
use rule export_pose as export_openpose with:
    input:
        unpack(exported_poses),
        unpack(before_replacing("openpose")),
        code=code("exports/export_pose"),
        method=settings("{row}method"),
    output:
        directory(f"{EXPORTS}openpose"),
    log:
        f"{LOGS}/{{row}}export_openpose.log",
    message:
        announce("{sequence}: exporting {row}openpose")


rule export_flow:
    """Export a method's final flow in the .flo or KITTI format, with one file per frame pair."""
    input:
        unpack(exported_poses),
        unpack(before_replacing("flow/{format}")),
        code=code("exports/export_flow"),
        method=settings("{row}method"),
        flow=exported_flow,
    output:
        directory(f"{EXPORTS}flow/{{format}}"),
    log:
        f"{LOGS}/{{row}}export_flow.{{format}}.log",
    wildcard_constraints:
        format="flo|kitti",
    conda:
        ENVIRONMENT
    message:
        announce("{sequence}: exporting {row}flow/{format}")
    script:
        "../scripts/stages/export_flow.py"
