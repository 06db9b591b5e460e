"""Rule motion: the ranges of motion, repetitions and steps of a sequence."""

from jobs import job
from flowpose.exports.exported_pose import read_exported_pose
from flowpose.motion.measures import measure, write_motion

with job(snakemake):
    pose = read_exported_pose(snakemake.input.before, snakemake.input.after)
    motion = measure(pose, snakemake.params.has_height)
    write_motion(snakemake.output.csv, snakemake.output.md, motion, snakemake.wildcards.sequence)
