"""Draw the refined pose into the video of a sequence, or into those of its views."""

from jobs import job, progress
from flowpose.motion.overlay import write_overlay
from flowpose.pose.comparison_files import read_refined_pose
from flowpose.video.source import VideoSource

with job(snakemake):
    pose = read_refined_pose(snakemake.input.after, snakemake.input.before)
    first, *others = (
        VideoSource(path, snakemake.threads, fps, progress(snakemake, "frame"))
        for path, fps in zip(snakemake.input.videos, snakemake.params.fps, strict=True)
    )
    title = snakemake.wildcards.sequence
    write_overlay(snakemake.output[0], first, pose, title=title, further_videos=others)
