"""Compute the errors of a cycle's flow. Cycle 0 also scores the true flow, if there is one."""

from contextlib import nullcontext
from functools import partial

from jobs import job
from flowpose.flow.pairs import select_held_out
from flowpose.metrics.flow import score_flow, without_masks, write_flow_scores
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
    score = partial(
        score_flow,
        pose=read_pose(inputs.pose),
        truth=truth,
        frames=frames,
        first=read_first_estimate(inputs.estimate, inputs.keypoints),
        true_flows=true_flows,
        as_paper=snakemake.params.mode == "paper",
    )
    network_flows = read_pairs(inputs.network_flow, held_out) if inputs.network_flow else None
    scores, of_true_flow = score(flows, network_flows=network_flows), None
    if true_flows and snakemake.wildcards.cycle == "0":
        of_true_flow = score(without_masks(true_flows))
    width_px = frames[0].shape[1]
    write_flow_scores(snakemake.output[0], scores, truth, provenance, width_px, of_true_flow)
