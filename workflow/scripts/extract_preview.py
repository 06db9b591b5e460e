"""Store the pair of frames that the figure shows, with its flows."""

from jobs import job
from flowpose.viz.previews import extract_preview, write_preview

with job(snakemake) as provenance:
    inputs = snakemake.input
    preview = extract_preview(
        inputs.frames, inputs.flows, inputs.flow_scores, inputs.true_flow or None
    )
    write_preview(snakemake.output[0], preview, provenance)
