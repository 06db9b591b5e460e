"""Draw the video of a sequence with its poses and flows."""

from jobs import job, progress
from flowpose.motion.comparison_video import write_comparison_video
from flowpose.video.source import VideoSource
from flowpose.viz.scene import read_scene

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    write_comparison_video(
        snakemake.output[0],
        VideoSource(inputs.video, provenance.threads, params.fps, progress(snakemake, "frame")),
        read_scene(inputs.poses, inputs.truth),
        inputs.flows,
        title=snakemake.wildcards.sequence,
        cycles=params.cycles,
    )
