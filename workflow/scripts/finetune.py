"""Finetune the network toward the motion of a pose, or in our method toward the adapted flow."""

from pathlib import Path

from jobs import describe_training, get_device, job, progress, use_encodings
from flowpose.flow.checkpoints import CheckpointFile, resumable_training
from flowpose.flow.opening import open_network
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages._fingerprint import compute_fingerprint
from flowpose.stages.finetune import finetune
from flowpose.stages.paper_finetune import paper_finetune
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.loss_file import write_loss
from flowpose.storage.pose_file import read_pose

inputs, output, params = snakemake.input, snakemake.output, snakemake.params
flow, device = FlowSettings(**params.flow), get_device(snakemake)
settings = FinetuningSettings(**params.finetuning)

with (
    job(snakemake) as provenance,
    use_encodings(snakemake) as encodings,
    open_network(flow, inputs.weights or None, device, snakemake.threads, encodings) as network,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.flow) as flows,
):
    pose = read_pose(inputs.pose) if inputs.pose else None
    description = describe_training(snakemake, "paper_finetune" if pose else "finetune")
    fingerprint = compute_fingerprint(description, network.model, frames, flows, pose)
    folder = Path(snakemake.config["results"], "checkpoints")
    file = CheckpointFile(folder / f"{fingerprint}.checkpoint", network.hardware)
    with resumable_training(
        file,
        output.weights,
        progress=progress(snakemake, "step"),
        loss_csv=snakemake.log.loss,
        memory_mb=snakemake.resources.mem_mb,
    ) as options:
        if pose:
            loss = paper_finetune(frames, pose, network, settings, options, flows)
        else:
            loss = finetune(frames, flows, network, settings, options)
    network.save(output.weights)
    write_loss(output.loss, loss, provenance, file.hardware)
