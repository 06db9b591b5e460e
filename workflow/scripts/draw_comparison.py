"""Rule comparison: the video of a sequence with its poses and flows."""

from jobs import job, progress
from flowpose.pictures.comparison import write_comparison
from flowpose.pictures.scene import read_scene
from flowpose.video.encoding import Recording

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    write_comparison(
        snakemake.output[0],
        Recording(params.video, provenance.threads, params.fps, progress(snakemake, "frame")),
        read_scene(inputs.poses, inputs.truth),
        inputs.flows,
        title=snakemake.wildcards.sequence,
        cycles=params.cycles,
    )
