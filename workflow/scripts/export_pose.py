"""Write the pose before and after the method in a format of other tools."""

from pkgutil import resolve_name

from jobs import job
from flowpose.pose.comparison_files import read_pose_comparison

with job(snakemake):
    pose = read_pose_comparison(snakemake.input.before, snakemake.input.after)
    resolve_name(snakemake.params.writer)(snakemake.output[0], pose)
