"""Teach the network the adapted flow."""

from jobs import get_device, job, progress
from flowpose.flow.checkpoints import CheckpointFile, compute_fingerprints, resumable_training
from flowpose.flow.opening import open_network
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.finetune import finetune
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.loss_file import write_loss

inputs, output, params = snakemake.input, snakemake.output, snakemake.params
flow, device = FlowSettings(**params.settings["flow"]), get_device(snakemake)
settings = FinetuningSettings(**params.settings["finetuning"])

with (
    job(snakemake) as provenance,
    open_network(flow, inputs.weights or None, device, snakemake.threads) as network,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.teacher) as teacher,
):
    fingerprints = compute_fingerprints(params.recipe, network.model, frames, teacher)
    file = CheckpointFile(output.weights, fingerprints, network.hardware)
    with resumable_training(
        file,
        progress=progress(snakemake, "step"),
        loss_csv=snakemake.log.loss,
        memory_mb=snakemake.resources.mem_mb,
    ) as options:
        loss = finetune(frames, teacher, network, settings, options)
    network.save(output.weights)
    write_loss(output.loss, loss, provenance, file.hardware)
