"""Snakemake script: compute the flow metrics for the ground-truth optical flow of one video.

The result is a reference for the estimated flows, because some metrics are not 0 even for a perfect
flow. For example, a joint lies inside the body, so it does not move exactly like the surface that
the flow describes.
"""

from dataclasses import replace

from running.job import job, read_settings

from flowpose.doubts import override_verdicts
from flowpose.evaluation.metrics.flow import FLOW_METRICS
from flowpose.evaluation.metrics.sequence import write_scores
from flowpose.evaluation.score import score
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_initial_estimate
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.types.ground_truth import without_masks

inputs = snakemake.input

with (
    job(snakemake, unrelated=("mask_pose", "mask_keypoints")) as provenance,
    override_verdicts(read_settings(inputs.trust)["trust_inputs"]),
    open_frames(inputs.frames) as frames,
    open_true_flow(inputs.true_flow) as true,
):
    initial = read_initial_estimate(inputs.mask_pose, inputs.mask_keypoints)
    truth = read_truth(inputs.truth)
    scores = score(
        initial.pose, initial, truth, flows=without_masks(true), frames=frames, true_flows=true
    )
    # The pose estimate only provides the person's mask, so its errors and doubts are dropped.
    of_flow = {metric.name: scores.metrics[metric.name] for metric in FLOW_METRICS}
    scores = replace(scores, metrics=of_flow, method="truth", sequence=snakemake.wildcards.sequence)
    own = [item for item in scores.doubts if item.kind != "estimate" and item not in initial.doubts]
    write_scores(snakemake.output[0], replace(scores, doubts=tuple(own)), provenance)
