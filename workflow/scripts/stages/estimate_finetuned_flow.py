"""Snakemake script: estimate a video's optical flow with a network that was finetuned on it.

The script reads the frames and the finetuned weights, and writes the new flow. In the fast mode,
RAFT also needs the earlier flow, and the initial estimate to know where the person is.
"""

from contextlib import nullcontext

from running.job import (
    get_cache,
    get_device,
    job,
    progress,
    read_settings,
    timed,
)

from flowpose._utils.allocator import keep_freed_memory
from flowpose.flow.networks.fast_weights import FITS_FRAMES, is_marked
from flowpose.flow.networks.network import open_network
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_initial_estimate
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.settings import FinetuningSettings, FlowSettings

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads
keep_freed_memory()

with (
    job(snakemake) as provenance,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.flow) if inputs.flow else nullcontext() as earlier_flows,
):
    flow = FlowSettings(**read_settings(inputs.network))
    finetuning = FinetuningSettings(**read_settings(inputs.finetuning))
    initial = read_initial_estimate(inputs.estimate, inputs.keypoints) if inputs.flow else None
    cache = get_cache(snakemake, frames)
    weights, seed = inputs.weights or None, finetuning.seed
    with open_network(flow, weights, device, threads, cache, seed=seed) as network, timed():
        flows = estimate_finetuned_flow(
            frames, earlier_flows, initial, network, flow, finetuning, threads=threads
        )
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(frames) - 1)(flows),
            provenance,
            step_px=read_settings(inputs.step)["step_px"],
            threads=threads,
            fits_frames=is_marked(weights, FITS_FRAMES),
            **network.hardware,
        )
