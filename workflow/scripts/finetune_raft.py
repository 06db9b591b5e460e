"""Teach RAFT the adapted flow."""

from jobs import get_device, job, progress
from flowpose.flow.raft.finetuning import resumable_training
from flowpose.flow.raft.weights import open_raft, save_raft
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import open_frames
from flowpose.io.loss_file import write_loss
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.finetune_raft import finetune_raft

inputs, output, settings = snakemake.input, snakemake.output, snakemake.params.settings
flow, device = FlowSettings(**settings["flow"]), get_device(snakemake)

with (
    job(snakemake) as provenance,
    open_raft(flow, inputs.weights, device, snakemake.threads) as raft,
    resumable_training(
        output.weights,
        provenance,
        raft.hardware,
        progress(snakemake, "step"),
        snakemake.resources.mem_mb,
    ) as options,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.first_flow) as first_flows,
    open_flows(inputs.teacher) as teacher,
):
    finetuning = FinetuningSettings(**settings["finetuning"])
    loss = finetune_raft(frames, first_flows, teacher, raft, finetuning, options)
    save_raft(raft.model, output.weights)
    write_loss(output.loss, loss, provenance)
