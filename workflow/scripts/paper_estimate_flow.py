"""Estimate the flow with RAFT, as the paper's authors do."""

from jobs import get_device, job, progress
from flowpose.flow.estimator import open_estimator
from flowpose.io.flow_file import write_flows
from flowpose.io.frames_file import open_frames
from flowpose.settings import FlowSettings
from flowpose.stages.paper_estimate_flow import paper_estimate_flow

inputs, settings = snakemake.input, snakemake.params.settings
flow, device = FlowSettings(**settings["flow"]), get_device(snakemake)

with (
    job(snakemake) as provenance,
    open_estimator(flow, inputs.weights, device, snakemake.threads) as estimator,
    open_frames(inputs.frames) as frames,
):
    flows = progress(snakemake, "pair", len(frames) - 1)(paper_estimate_flow(frames, estimator))
    write_flows(snakemake.output[0], flows, provenance, lossless=True, device=estimator.device)
