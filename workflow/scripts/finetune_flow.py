"""Rule flow_finetuned: adapt RAFT's flow to a pose, and finetune RAFT toward the result."""

import logging

from jobs import job, progress
from raft_jobs import resumable_finetuning, start_raft
from flowpose._utils.streams import slice_stream
from flowpose.flow.guidance import open_guide
from flowpose.flow.raft.adaptation import finetune_all, finetune_heads
from flowpose.flow.raft.weights import save_raft
from flowpose.io.flow_file import open_flows, write_flows
from flowpose.io.frames_file import open_frames

inputs, settings = snakemake.input, snakemake.params.flow
window = snakemake.wildcards.get("window")

with (
    job(snakemake) as provenance,
    start_raft(snakemake) as raft,
    resumable_finetuning(snakemake, provenance, raft) as config,
    open_guide(inputs.flow, inputs.pose, inputs.frames, inputs.crops, window) as guide,
    open_frames(inputs.frames) as frames,
):
    with open_flows(inputs.flow) as old_flows:
        if old_flows.precision != raft.precision:
            logging.warning(
                f"finetunes in {raft.precision} precision, but {inputs.flow} was computed in "
                f"{old_flows.precision}, on another device (set flow.precision to use one for all)",
            )
    options = {"updates": settings["updates"], "precision": raft.precision}
    only_heads = settings["adaptation"] == "finetune"
    if only_heads:
        loss, flows = finetune_heads(raft.model, guide, config, **options)
    else:
        frames = slice_stream(frames, guide.frame_numbers)
        loss, flows = finetune_all(raft.model, frames, guide, config, **options)
    write_flows(
        snakemake.output.flow,
        progress(snakemake, "pair", len(guide))(flows),
        provenance,
        precision=raft.precision,
        device=raft.device,
        loss=loss,
    )
    save_raft(raft.model, snakemake.output.weights, only_heads=only_heads)
