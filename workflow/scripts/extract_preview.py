"""Rule moment: the pair of frames that the figure shows, with its flows."""

from jobs import job
from flowpose.viz.previews import choose_preview_pair, extract_preview, write_preview

with job(snakemake) as provenance:
    inputs = snakemake.input
    true_flow = next(iter(inputs.true_flow), None)
    pair = choose_preview_pair(*inputs.flow_scores, true_flow)
    preview = extract_preview(pair, inputs.frames, inputs.flows, true_flow)
    write_preview(snakemake.output[0], preview, provenance)
