"""Rule flow_scores: the errors of a cycle's flow."""

from jobs import job
from flowpose.flow.limbs import draw_person_masks
from flowpose.io.frames_file import open_frames
from flowpose.io.pose_file import read_keypoints, read_pose
from flowpose.io.truth_file import read_truth
from flowpose.metrics.flow import write_flow_metrics

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    inputs = snakemake.input
    estimate, keypoints = read_pose(inputs.estimate), read_keypoints(inputs.keypoints)
    write_flow_metrics(
        snakemake.output[0],
        inputs.flow,
        read_truth(inputs.truth),
        read_pose(inputs.pose),
        next(iter(inputs.true_flow), None),
        provenance,
        frames=frames,
        persons=draw_person_masks(estimate, keypoints, frames[0].shape[:2]),
        as_paper=snakemake.params.paper,
    )
