"""Write the pose before and after the method in a format of other tools."""

from pathlib import Path

from flowpose.exports.writers import export_pose
from flowpose.people.person import read_pose_comparison
from jobs import job

with job(snakemake):
    pose = read_pose_comparison(snakemake.input.before, snakemake.input.after)
    export_pose(Path(snakemake.output[0]), pose)
