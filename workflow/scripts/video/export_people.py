"""Write each person's pose in their common world frame, and everybody as COCO's annotations."""

import logging

from flowpose.errors import InputError
from flowpose.exports.bvh import write_bvh
from flowpose.exports.pose_formats import write_coco
from flowpose.exports.writers import export_pose
from flowpose.pose.kinematics.scene import make_scene
from flowpose.storage.atomic import atomic_write
from flowpose.storage.pose_file import read_video_poses
from jobs import job, read_settings

COCO = "pose.coco.json"

with job(snakemake), atomic_write(snakemake.output[0]) as folder:
    scene = make_scene(read_video_poses(snakemake.input.poses))
    names = read_settings(snakemake.input.settings)["exports"]
    folder.mkdir()
    if COCO in names and scene.poses:
        write_coco(folder / COCO, *scene.poses.values())
    for number, pose in scene.poses.items():
        for path in (folder / str(number) / name for name in names if name != COCO):
            try:
                if path.suffix == ".bvh":
                    write_bvh(path, pose, start_s=float(scene.header.time[0]))
                else:
                    export_pose(path, pose)
            except InputError as error:
                logging.getLogger("flowpose").warning("person %d: %s", number, error)
