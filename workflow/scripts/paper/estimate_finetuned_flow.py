"""Snakemake script: estimate a video's optical flow with a network that was finetuned on it.

This is a step of the method of Arko et al. (2022). The script reads the frames, the finetuned
weights, and the flow from before the finetuning. It also reads the initial 3D pose and 2D
keypoints, to know where the person is. It writes the new flow.
"""

from flowpose.flow.networks.network import open_network
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_initial_estimate
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.settings import FinetuningSettings, FlowSettings
from jobs import get_cache, get_device, job, keep_freed_memory, progress, read_settings, timed

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads
keep_freed_memory()

with (
    job(snakemake) as provenance,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.flow) as earlier_flows,
):
    flow = FlowSettings(**read_settings(inputs.network))
    finetuning = FinetuningSettings(**read_settings(inputs.finetuning))
    has_true_flow = bool(inputs.true_flow and read_settings(inputs.true_flow)["has_true_flow"])
    initial = read_initial_estimate(inputs.estimate, inputs.keypoints)
    cache = get_cache(snakemake, frames)
    with open_network(flow, inputs.weights, device, threads, cache) as network, timed():
        flows = estimate_finetuned_flow(
            frames,
            earlier_flows,
            initial,
            network,
            flow,
            finetuning,
            keep_digits=has_true_flow,
            threads=threads,
        )
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(frames) - 1)(flows),
            provenance,
            lossless=flow.inference == "exact",
            **network.hardware,
        )
