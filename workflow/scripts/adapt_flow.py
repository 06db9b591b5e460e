"""Rule flow_adapted: adapt RAFT's flow to a pose, without finetuning."""

from jobs import job, progress
from raft_jobs import start_raft
from flowpose.flow.guidance import open_guide
from flowpose.flow.raft.adaptation import adapt
from flowpose.io.flow_file import write_flows

with job(snakemake) as provenance, start_raft(snakemake) as raft:
    inputs, window = snakemake.input, snakemake.wildcards.get("window")
    with open_guide(inputs.flow, inputs.pose, inputs.frames, inputs.crops, window) as guide:
        updates = snakemake.params.flow["updates"]
        flows = adapt(raft.model, guide, updates=updates, precision=raft.precision)
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(guide))(flows),
            provenance,
            precision=raft.precision,
            device=raft.device,
        )
