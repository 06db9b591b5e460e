"""Finetune the network toward the motion of a pose, or in our method toward the adapted flow."""

from contextlib import nullcontext
from functools import partial

from jobs import get_device, job, progress
from flowpose.flow.checkpoints import CheckpointFile, compute_fingerprints, resumable_training
from flowpose.flow.opening import open_network
from flowpose.paper.targets import select_joints
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.finetune import finetune
from flowpose.stages.paper_finetune import paper_finetune
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.loss_file import write_loss
from flowpose.storage.pose_file import read_pose

inputs, output, params = snakemake.input, snakemake.output, snakemake.params
flow, device = FlowSettings(**params.settings["flow"]), get_device(snakemake)
settings = FinetuningSettings(**params.settings["finetuning"])

with (
    job(snakemake) as provenance,
    open_network(flow, inputs.weights or None, device, snakemake.threads) as network,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.flow) if inputs.get("flow") else nullcontext() as flows,
):
    if params.options["stage"] == "paper_finetune":
        pose = read_pose(inputs.pose)
        arrays = frames, select_joints(pose), flows or ()
        stage = partial(paper_finetune, frames, pose, flows=flows)
    else:
        arrays = frames, flows
        stage = partial(finetune, frames, flows)
    fingerprints = compute_fingerprints(params.recipe, network.model, *arrays)
    file = CheckpointFile(output.weights, fingerprints, network.hardware)
    with resumable_training(
        file,
        progress=progress(snakemake, "step"),
        loss_csv=snakemake.log.loss,
        memory_mb=snakemake.resources.mem_mb,
    ) as options:
        loss = stage(network, settings, options)
    network.save(output.weights)
    write_loss(output.loss, loss, provenance, file.hardware)
