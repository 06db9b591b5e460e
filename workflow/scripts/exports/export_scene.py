"""Write everybody in a video as COCO's annotations, or one of them in their common world frame."""

from pathlib import Path

from flowpose.errors import check
from flowpose.exports.bvh import write_bvh
from flowpose.exports.pose_formats import write_coco
from flowpose.exports.writers import export_pose
from flowpose.pose.kinematics.scene import read_scene
from jobs import job, read_settings

with job(snakemake):
    inputs, path = snakemake.input, Path(snakemake.output[0])
    scene = read_scene(read_settings(inputs.scene)["sequences"], inputs.before, inputs.after)
    is_coco, remedy = path.name == "pose.coco.json", f"they are {', '.join(scene.poses)}"
    check(is_coco or path.stem in scene.poses, path, "name it after one of the sequences", remedy)
    if is_coco:
        write_coco(path, *scene.poses.values())
    elif path.suffix == ".bvh":
        write_bvh(path, scene.poses[path.stem], start_s=float(scene.header.time[0]))
    else:
        export_pose(path, scene.poses[path.stem])
