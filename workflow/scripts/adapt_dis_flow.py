"""Rule flow_fast_adapted: adapt the DIS flow to a pose."""

from jobs import job, progress
from flowpose.flow.dis_adaptation import adapt_dis_flow
from flowpose.flow.guidance import open_guide
from flowpose.io.flow_file import write_flows

with job(snakemake) as provenance:
    inputs, window = snakemake.input, snakemake.wildcards.get("window")
    with open_guide(inputs.flow, inputs.pose, inputs.frames, inputs.crops, window) as guide:
        flows = adapt_dis_flow(guide, snakemake.threads)
        write_flows(snakemake.output[0], progress(snakemake, "pair", len(guide))(flows), provenance)
