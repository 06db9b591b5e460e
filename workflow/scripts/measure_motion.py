"""Measure the motion of a sequence, and write the other files that the config wants with it."""

from pkgutil import resolve_name

from jobs import job, progress
from flowpose.motion.measures import measure_motion
from flowpose.motion.page import draw_page
from flowpose.motion.report import write_motion
from flowpose.pose.comparison_files import read_pose_comparison
from flowpose.video.source import VideoSource

with job(snakemake):
    inputs, output, options = snakemake.input, snakemake.output, snakemake.params.options
    title = snakemake.wildcards.sequence
    pose = read_pose_comparison(inputs.before, inputs.after)
    for path, writer in zip(output.poses, options["writers"], strict=True):
        resolve_name(writer)(path, pose)
    motion = measure_motion(pose)
    write_motion(output.csv, output.md, motion, title)
    if output.page:
        video = VideoSource(
            inputs.video, snakemake.threads, options["fps"], progress(snakemake, "frame")
        )
        further = options["further_targets"]
        draw_page(*output.page, pose, motion, video, title=title, further_targets=further)
