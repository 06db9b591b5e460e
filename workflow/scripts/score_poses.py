"""Compute the errors of the poses of all cycles, and how plausible they are."""

from jobs import job
from flowpose.metrics.pose import score_poses, write_pose_scores
from flowpose.storage.pose_file import read_keypoints, read_pose, read_repairs
from flowpose.storage.truth_file import read_truth
from flowpose.types.pose import RefinedPose

with job(snakemake) as provenance:
    inputs = snakemake.input
    poses = [RefinedPose(read_pose(path), read_repairs(path)) for path in inputs.poses]
    scores = score_poses(poses, read_truth(inputs.truth), read_keypoints(inputs.keypoints))
    write_pose_scores(snakemake.output[0], scores, provenance)
