# Exports of the results in the file formats of other tools. An export is made if the config key
# `exports` lists it, or if its path is given as a target.
from flowpose.people.writers import POSE_WRITERS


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


# OpenPose's format has one file per frame, so this export is a folder.
use rule export_pose as export_openpose with:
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
