"""Score the true flow like an estimated one. That shows what each metric can reach."""

from dataclasses import replace

from flowpose.metrics.flow import score_flow, without_masks
from flowpose.metrics.pose import score_pose
from flowpose.metrics.sequence import write_scores
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate
from flowpose.storage.true_flow_file import open_true_flow
from flowpose.storage.truth_file import read_truth
from flowpose.types.pose import RefinedPose
from jobs import job

inputs = snakemake.input

with (
    job(snakemake) as provenance,
    open_frames(inputs.frames) as frames,
    open_true_flow(inputs.true_flow) as true,
):
    first, truth = read_first_estimate(inputs.estimate, inputs.keypoints), read_truth(inputs.truth)
    # The first estimate only supplies the flags of the frames. Its metrics are replaced.
    scores = replace(
        score_pose(RefinedPose(first.pose), first.pose, truth, first.keypoints, first.header.crop),
        metrics=score_flow(without_masks(true), first.pose, truth, frames, first, true_flows=true),
        width_px=frames[0].shape[1],
        method=snakemake.params.method,
        sequence=snakemake.wildcards.sequence,
    )
    write_scores(snakemake.output[0], scores, truth.names_2d, provenance)
