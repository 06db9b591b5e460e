"""Draw the refined pose into the video of a sequence."""

from jobs import job, progress
from flowpose.io.pose_comparison import read_refined_pose
from flowpose.io.video.source import VideoSource
from flowpose.viz.overlay import write_overlay

with job(snakemake):
    pose = read_refined_pose(snakemake.input.after, snakemake.input.before)
    path, fps = snakemake.input.video, snakemake.params.fps
    video = VideoSource(path, snakemake.threads, fps, progress(snakemake, "frame"))
    write_overlay(snakemake.output[0], video, pose, title=snakemake.wildcards.sequence)
