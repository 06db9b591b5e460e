"""Rule moment: a pair of frames with its flows."""

from jobs import job
from flowpose.viz.previews import pair_to_show, take_moment, write_moment

with job(snakemake) as provenance:
    inputs = snakemake.input
    true_flow = next(iter(inputs.true_flow), None)
    pair = pair_to_show(*inputs.flow_scores, true_flow)
    moment = take_moment(pair, inputs.frames, inputs.flows, true_flow)
    write_moment(snakemake.output[0], moment, provenance)
