"""Compute the errors of a cycle's flow."""

from contextlib import nullcontext

from jobs import job
from flowpose.flow.pairs import select_held_out
from flowpose.metrics.flow import score_flow, write_flow_scores
from flowpose.storage.flow_file import open_flows, read_pairs
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate, read_pose
from flowpose.storage.true_flow_file import open_true_flow
from flowpose.storage.truth_file import read_truth

inputs = snakemake.input

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) as flows,
    open_frames(inputs.frames) as frames,
    open_true_flow(inputs.true_flow) if inputs.true_flow else nullcontext() as true_flows,
):
    truth, held_out = read_truth(inputs.truth), select_held_out(len(flows))
    scores = score_flow(
        flows,
        read_pose(inputs.pose),
        truth,
        frames,
        read_first_estimate(inputs.estimate, inputs.keypoints),
        true_flows=true_flows,
        network_flows=read_pairs(inputs.network_flow, held_out) if inputs.network_flow else None,
        as_paper=snakemake.params.mode == "paper",
    )
    write_flow_scores(snakemake.output[0], scores, truth, provenance, frames[0].shape[1])
