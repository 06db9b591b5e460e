# Files for other tools, made where the config's `exports` lists them, or by name.
from flowpose.people.writers import POSE_WRITERS


rule export_pose:
    """The pose before and after a method, in one file."""
    input:
        unpack(exported_poses),
        code=code("export_pose"),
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
    script:
        "../scripts/exports/export_pose.py"


# OpenPose has a file for each frame.
use rule export_pose as export_openpose with:
    output:
        directory(f"{EXPORTS}openpose"),
    log:
        f"{LOGS}/{{row}}export_openpose.log",


rule export_flow:
    """The final flow of the sequence's frames, with a file for each pair of frames."""
    input:
        unpack(exported_poses),
        code=code("export_flow"),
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
    script:
        "../scripts/exports/export_flow.py"
