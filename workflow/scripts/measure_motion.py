"""Measure the ranges of motion, repetitions and steps of a sequence."""

from jobs import job
from flowpose.motion.measures import measure_motion
from flowpose.motion.report import write_motion
from flowpose.pose.comparison_files import read_refined_pose

with job(snakemake):
    pose = read_refined_pose(snakemake.input.after, snakemake.input.before)
    motion = measure_motion(pose)
    write_motion(snakemake.output.csv, snakemake.output.md, motion, snakemake.wildcards.sequence)
