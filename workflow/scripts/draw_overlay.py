"""Rule overlay: the video of a sequence with its refined pose."""

from jobs import job, progress
from flowpose.exports.exported_pose import read_exported_pose
from flowpose.pictures.overlay import write_overlay
from flowpose.video.encoding import Recording

with job(snakemake):
    pose = read_exported_pose(snakemake.input.before, snakemake.input.after)
    params = snakemake.params
    video = Recording(params.video, snakemake.threads, params.fps, progress(snakemake, "frame"))
    write_overlay(snakemake.output[0], video, pose, title=snakemake.wildcards.sequence)
