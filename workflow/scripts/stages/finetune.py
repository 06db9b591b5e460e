"""Snakemake script: finetune a flow network on one video, supervised by the person's pose.

The script reads the video's frames, pose and flow, and writes the finetuned weights and the
training loss. It also saves checkpoints, in the subfolder `checkpoints` of the results folder. With
them, an interrupted training resumes, and an identical training is not repeated.
"""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

from running.job import (
    check_terms,
    digest_training_code,
    get_cache,
    get_device,
    job,
    progress,
    read_settings,
    read_user_digests,
    timed,
)

from flowpose._utils.allocator import keep_freed_memory
from flowpose.flow.networks.fast_weights import mark_doubts
from flowpose.flow.networks.network import open_network
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.loss_file import write_loss
from flowpose.io.storage.pose_file import read_keypoints, read_pose
from flowpose.paper.finetune import configure_for_training, finetune
from flowpose.paper.supervision import Supervision
from flowpose.paper.training.checkpoints import CheckpointFile, resumable_training
from flowpose.paper.training.fingerprint import compute_fingerprint
from flowpose.paper.user_functions import load_functions
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.bad_frames import choose_starting_pose
from planning.cost import Extent, check_time_without_gpu, guess_exact_finetuning

inputs, output = snakemake.input, snakemake.output
device, threads = get_device(snakemake), snakemake.threads
checkpoints = Path(snakemake.config["results"], "checkpoints")
keep_freed_memory()

with (
    job(snakemake) as provenance,
    open_frames(inputs.frames) as frames,
    open_flows(inputs.flow) if inputs.flow else nullcontext() as flows,
):
    check_terms(snakemake)
    settings = FinetuningSettings(**read_settings(inputs.finetuning))
    flow = configure_for_training(FlowSettings(**read_settings(inputs.network)), settings)
    header = read_header(inputs.frames)
    pose = choose_starting_pose(read_pose(inputs.pose), header.time)
    functions, sequence = load_functions(settings), snakemake.wildcards.sequence
    confidence = read_keypoints(inputs.keypoints).confidence if inputs.keypoints else None
    supervision = Supervision(frames, pose, [], settings, header, confidence, sequence)
    user_inputs = functions.list_inputs(supervision, read_user_digests(inputs.finetuning))
    cache = get_cache(snakemake, frames)
    weights = inputs.get("weights") or None
    with open_network(flow, weights, device, threads, cache, seed=settings.seed) as network:
        # The code is hashed only now that all of it is imported, so the hash is of what will run.
        code, network_code = digest_training_code(snakemake, provenance)
        name = compute_fingerprint(
            frames, header, pose, flows, network, flow, settings, user_inputs
        )
        path = checkpoints / code / f"{name}-{network_code}.checkpoint"
        file = CheckpointFile(path, network.hardware)
        with resumable_training(
            file,
            progress=progress(snakemake, "step"),
            loss_csv=snakemake.log.loss,
            # The system's temporary folder may be small, or in memory.
            scratch=Path(output.weights).parent,
            memory_mb=snakemake.resources.mem_mb,
        ) as options:
            lacks_gpu = snakemake.config["device"] == "auto" and device == "cpu"
            if settings.mode == "exact" and lacks_gpu and not options.is_finished:
                extent = Extent(len(frames), frames[0].shape[:2])
                check_time_without_gpu(guess_exact_finetuning(settings, extent))
            with timed():
                loss = finetune(
                    *(frames, pose, network, settings, options, flows, header),
                    functions=functions,
                    confidence=confidence,
                    sequence=sequence,
                )
            mark_doubts(network.model, provenance.doubts)
            network.save(output.weights)
            file.share_weights(output.weights)
    stamp = provenance.stamp.with_siblings([output.weights])
    write_loss(output.loss, loss, replace(provenance, stamp=stamp), file.hardware)
