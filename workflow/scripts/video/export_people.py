"""Write each person's pose in their common world frame, and everybody as COCO's annotations."""

from flowpose.exports.people import export_people
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.storage.pose_file import read_video_poses
from flowpose.kinematics.scene import make_scene
from jobs import job, read_settings

with job(snakemake), atomic_write(snakemake.output[0]) as folder:
    scene = make_scene(read_video_poses(snakemake.input.poses))
    names = read_settings(snakemake.input.settings)["exports"]
    export_people(folder, scene, names)
