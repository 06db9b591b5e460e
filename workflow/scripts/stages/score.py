"""Compute the errors of one method's pose and flow in one video, and save them as HDF5."""

from contextlib import nullcontext
from dataclasses import replace

from running.job import job, read_settings

from flowpose._utils.allocator import keep_freed_memory
from flowpose.doubts import override_verdicts
from flowpose.evaluation.metrics.sequence import write_scores
from flowpose.evaluation.score import score
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth

inputs, wildcards = snakemake.input, snakemake.wildcards
has_flow = bool(inputs.get("flow"))
keep_freed_memory()

with (
    # The person's mask is drawn from one estimator for all rows, and is no part of a row's result.
    job(snakemake, unrelated=("mask_pose", "mask_keypoints")) as provenance,
    override_verdicts(read_settings(inputs.trust)["trust_inputs"]),
    open_flows(inputs.flow) if has_flow else nullcontext() as flows,
    open_frames(inputs.frames) if has_flow else nullcontext() as frames,
    open_true_flow(inputs.true_flow) if inputs.get("true_flow") else nullcontext() as true_flows,
):
    truth = read_truth(inputs.truth)
    scores = score(
        read_pose(inputs.pose),
        read_initial_estimate(inputs.estimate, inputs.keypoints),
        truth,
        flows=flows,
        frames=frames,
        true_flows=true_flows,
        person=read_initial_estimate(inputs.mask_pose, inputs.mask_keypoints) if has_flow else None,
        fits_frames=has_flow and flows.fits_frames,
    )
    names = {"method": wildcards.method, "sequence": wildcards.sequence}
    scores = replace(scores, **names, precision=flows.precision if has_flow else "")
    write_scores(snakemake.output[0], scores, provenance)
