"""Estimate the flow with the network, as the paper's authors do."""

from jobs import get_device, job, progress
from flowpose.flow.opening import open_network
from flowpose.flow.pairs import select_pairs
from flowpose.settings import FlowSettings
from flowpose.stages.paper_estimate_flow import paper_estimate_flow
from flowpose.storage.flow_file import write_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate

inputs, settings = snakemake.input, snakemake.params.settings
flow, device = FlowSettings(**settings["flow"]), get_device(snakemake)

with (
    job(snakemake) as provenance,
    open_network(flow, inputs.weights or None, device, snakemake.threads) as network,
    open_frames(inputs.frames) as frames,
):
    first = read_first_estimate(inputs.estimate, inputs.keypoints)
    has_true_flow = snakemake.params.options["has_true_flow"]
    pairs = select_pairs(len(frames) - 1, snakemake.wildcards.get("window"))
    flows = paper_estimate_flow(frames, network, None if has_true_flow else first, pairs)
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(pairs))(flows),
        provenance,
        pairs=pairs,
        lossless=True,
        precision=network.precision,
        device=network.device,
    )
