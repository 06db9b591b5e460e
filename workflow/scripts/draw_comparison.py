"""Rule comparison: the video of a sequence with its poses and flows."""

from jobs import job, progress
from flowpose.pictures.comparison import read_scene, write_comparison

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    write_comparison(
        snakemake.output[0],
        params.video,
        read_scene(inputs.poses, inputs.truth),
        inputs.flows,
        title=snakemake.wildcards.sequence,
        cycles=params.cycles,
        fps=params.fps,
        threads=provenance.threads,
        progress=progress(snakemake, "frame"),
    )
