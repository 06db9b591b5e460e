"""Write the refined pose as a motion of OpenSim, with its scaled model."""

from jobs import job
from flowpose.motion.exports.opensim_motion import write_mot
from flowpose.pose.comparison_files import read_pose_comparison

with job(snakemake):
    pose = read_pose_comparison(snakemake.input.before, snakemake.input.after)
    write_mot(snakemake.output.motion, pose)
