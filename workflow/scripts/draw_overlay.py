"""Rule overlay: the video of a sequence with its refined pose."""

from jobs import job, progress
from flowpose.exports.exported_pose import read_exported_pose
from flowpose.pictures.overlay import write_overlay

with job(snakemake):
    pose = read_exported_pose(snakemake.input.before, snakemake.input.after)
    first, last = pose.header.index[[0, -1]].tolist()
    write_overlay(
        snakemake.output[0],
        snakemake.params.video,
        pose,
        title=snakemake.wildcards.sequence,
        fps=snakemake.params.fps,
        threads=snakemake.threads,
        progress=progress(snakemake, "frame", last - first + 1),
    )
