"""Rule flow_fast_adapted: adapt the flow without a network to a pose."""

from jobs import job, progress
from flowpose.adaptation.guidance import open_guide
from flowpose.flow.field_file import write_flows
from flowpose.method.adapt_fast_flow import adapt_fast_flow

with job(snakemake) as provenance:
    inputs, window = snakemake.input, snakemake.wildcards.get("window")
    with open_guide(inputs.flow, inputs.pose, inputs.frames, inputs.crops, window) as guide:
        flows = adapt_fast_flow(guide, snakemake.threads)
        write_flows(snakemake.output[0], progress(snakemake, "pair", len(guide))(flows), provenance)
