"""Rule overlay: the video of a sequence with its refined pose."""

from jobs import job, progress
from flowpose.io.pose_file import read_refined_pose
from flowpose.io.video.encoding import VideoSource
from flowpose.viz.overlay import write_overlay

with job(snakemake):
    pose = read_refined_pose(snakemake.input.after, snakemake.input.before)
    params = snakemake.params
    video = VideoSource(params.video, snakemake.threads, params.fps, progress(snakemake, "frame"))
    write_overlay(snakemake.output[0], video, pose, title=snakemake.wildcards.sequence)
