"""Rule moment: a pair of frames with its flows."""

from jobs import job
from flowpose.pictures.excerpts import pair_to_show, take_moment, write_moment

with job(snakemake) as provenance:
    inputs = snakemake.input
    moment = take_moment(
        pair_to_show(*inputs.flow_scores),
        inputs.frames,
        inputs.flows,
        next(iter(inputs.true_flow), None),
    )
    write_moment(snakemake.output[0], moment, provenance)
