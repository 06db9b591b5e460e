"""Estimate the dense flow: the first one, or that of a finetuned network."""

from jobs import get_device, job, progress
from flowpose.flow.opening import open_estimator
from flowpose.flow.pairs import select_pairs
from flowpose.settings import FlowSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.storage.flow_file import write_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.int8_file import read_int8_raft

inputs, settings = snakemake.input, snakemake.params.settings
flow, device = FlowSettings(**settings["flow"]), get_device(snakemake)

with (
    job(snakemake) as provenance,
    open_estimator(
        flow,
        inputs.get("weights") or None,
        read_int8_raft(inputs.int8) if inputs.int8 else None,
        device,
        snakemake.threads,
    ) as estimator,
    open_frames(inputs.frames) as frames,
):
    window, held_out = snakemake.wildcards.get("window"), "network" in snakemake.wildcards.flow
    pairs = select_pairs(len(frames) - 1, window, held_out=held_out)
    flows = estimate_flow(frames, estimator, pairs, backward=snakemake.params.options["backward"])
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(pairs))(flows),
        provenance,
        pairs=pairs,
        precision=estimator.precision,
        device=estimator.device,
    )
