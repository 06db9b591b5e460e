"""Write the pose before and after the method in a format of other tools."""

from pathlib import Path

from jobs import job
from flowpose.exports.writers import export_pose
from flowpose.pose.kinematics.comparison_files import read_pose_comparison

with job(snakemake):
    pose = read_pose_comparison(snakemake.input.before, snakemake.input.after)
    export_pose(Path(snakemake.output[0]), pose)
