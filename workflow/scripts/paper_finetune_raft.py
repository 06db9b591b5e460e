"""Finetune all of RAFT toward the motion of a pose, as the paper's authors do."""

from jobs import get_device, job, progress
from flowpose.flow.raft.finetuning import resumable_training
from flowpose.flow.raft.weights import open_raft, save_raft
from flowpose.io.frames_file import open_frames
from flowpose.io.loss_file import write_loss
from flowpose.io.pose_file import read_pose
from flowpose.settings import FlowSettings
from flowpose.stages.paper_finetune_raft import paper_finetune_raft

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
):
    loss = paper_finetune_raft(frames, read_pose(inputs.pose), raft, settings["epochs"], options)
    save_raft(raft.model, output.weights)
    write_loss(output.loss, loss, provenance)
