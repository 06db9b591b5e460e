"""Estimate the initial dense optical flow between consecutive frames, without using the pose.

The estimator is a pretrained network or DIS.
"""

from contextlib import ExitStack

from running.job import (
    get_cache,
    get_device,
    job,
    progress,
    read_settings,
    timed,
)

from flowpose._utils.allocator import keep_freed_memory
from flowpose.doubts import override_verdicts
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.fast_weights import check_fit_for_new_flow
from flowpose.flow.networks.opening import open_estimator
from flowpose.io.storage.flow_file import write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.settings import FlowSettings

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads

with job(snakemake) as provenance, open_frames(inputs.frames) as frames, ExitStack() as stack:
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    with override_verdicts(snakemake.params.trust_inputs):
        check_fit_for_new_flow(weights, f"flows.{snakemake.wildcards.flow}.weights")
    if flow.is_network and flow.precision != "int8":
        keep_freed_memory()
    if flow.inference == "exact":
        # This imports PyTorch, which dense inverse search and int8 do not need.
        from flowpose.flow.networks.network import open_network

        estimator = stack.enter_context(open_network(flow, weights, device, threads))
        flows = estimator.estimate_exactly(frames)
    else:
        cache = get_cache(snakemake, frames)
        estimator = stack.enter_context(open_estimator(flow, weights, device, threads, cache))
        flows = estimate_flow(frames, estimator)
    stack.enter_context(timed())
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(frames) - 1)(flows),
        provenance,
        step_px=read_settings(inputs.step)["step_px"],
        threads=threads,
        precision=estimator.precision,
        device=estimator.device,
    )
