"""Rule page: the overlay, angles, steps and repetitions of a sequence in the browser."""

from pathlib import Path

from jobs import job
from flowpose.exports.exported_pose import read_exported_pose
from flowpose.motion.measures import measure
from flowpose.pictures.motion_page import write_motion_page
from flowpose.video.encoding import slowdown

with job(snakemake):
    pose = read_exported_pose(snakemake.input.before, snakemake.input.after)
    write_motion_page(
        snakemake.output[0],
        measure(pose, snakemake.params.has_height),
        Path(snakemake.input.overlay),
        title=snakemake.wildcards.sequence,
        slowdown=slowdown(pose.header.video.fps),
    )
