"""Compute the errors of a method's pose, and of its flow if it has one."""

from contextlib import nullcontext
from dataclasses import replace

from flowpose.metrics.flow import score_flow
from flowpose.metrics.pose import score_pose
from flowpose.metrics.sequence import write_scores
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate, read_pose, read_repairs
from flowpose.storage.true_flow_file import open_true_flow
from flowpose.storage.truth_file import read_truth
from flowpose.types.pose import RefinedPose
from jobs import job

with job(snakemake) as provenance:
    inputs, wildcards = snakemake.input, snakemake.wildcards
    first, truth = read_first_estimate(inputs.estimate, inputs.keypoints), read_truth(inputs.truth)
    refined = RefinedPose(read_pose(inputs.pose), read_repairs(inputs.pose))
    scores = score_pose(refined, first.pose, truth, first.keypoints, first.header.crop)
    if inputs.get("flow"):
        with (
            open_flows(inputs.flow) as flows,
            open_frames(inputs.frames) as frames,
            open_true_flow(inputs.true_flow) if inputs.get("true_flow") else nullcontext() as true,
        ):
            of_flow = score_flow(flows, refined.pose, truth, frames, first, true_flows=true)
            scores = replace(scores, metrics=scores.metrics | of_flow, width_px=frames[0].shape[1])
            scores = replace(scores, precision=flows.precision)
    scores = replace(scores, method=wildcards.method, sequence=wildcards.sequence)
    write_scores(snakemake.output[0], scores, truth.names_2d, provenance)
