"""Write the refined pose in the format of OpenPose, one file per frame."""

from jobs import job
from flowpose.exports.pose_formats import write_openpose
from flowpose.pose.comparison_files import read_pose_comparison

with job(snakemake):
    pose = read_pose_comparison(snakemake.input.before, snakemake.input.after)
    write_openpose(snakemake.output[0], pose)
