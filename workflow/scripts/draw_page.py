"""Show the overlay, angles, steps and repetitions of a sequence in a page for the browser."""

from pathlib import Path

from jobs import job
from flowpose.motion.measures import measure_motion
from flowpose.motion.page import write_motion_page
from flowpose.pose.comparison_files import read_refined_pose
from flowpose.video.encoding import compute_slowdown

with job(snakemake):
    pose = read_refined_pose(snakemake.input.after, snakemake.input.before)
    write_motion_page(
        snakemake.output[0],
        measure_motion(pose),
        Path(snakemake.input.overlay),
        title=snakemake.wildcards.sequence,
        slowdown=compute_slowdown(pose.header.video.fps),
        further_targets=snakemake.params.further_targets,
    )
