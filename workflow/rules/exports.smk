# Files for other tools, made where the config's `exports` lists them, or by name.
from flowpose.exports.writers import POSE_WRITERS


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


rule export_scene:
    """Everybody in a video as one COCO file, or one of them in the world frame that all share."""
    input:
        unpack(exported_poses),
        code=code("export_scene"),
        method=settings("{row}method"),
    output:
        f"{EXPORTS}{{scene}}{{file}}",
    log:
        f"{LOGS}/{{row}}{{scene}}export_scene.{{file}}.log",
    wildcard_constraints:
        scene="scene/",
        file=r"pose\.coco\.json|[^/]+\.(?:npz|csv|trc|c3d|bvh)",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    script:
        "../scripts/exports/export_scene.py"


rule export_flow:
    """The final flow in the crop or in the whole image, with a file for each pair of frames."""
    input:
        unpack(exported_poses),
        code=code("export_flow"),
        method=settings("{row}method"),
        estimator=exported_estimator,
        video=video,
        flows=exported_flows,
    output:
        directory(f"{EXPORTS}{{scene}}{{extent}}/{{format}}"),
    log:
        f"{LOGS}/{{row}}{{scene}}export_flow.{{extent}}.{{format}}.log",
    wildcard_constraints:
        extent="flow|whole_flow",
        format="flo|kitti",
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, attempt: attempt * 1000,
    script:
        "../scripts/exports/export_flow.py"
