"""Compute the errors of the poses of all cycles, and of the first one after a Gaussian filter."""

from jobs import job
from flowpose.metrics.pose import score_poses, write_pose_scores
from flowpose.pose.refinement.smoothing import smooth_pose
from flowpose.storage.pose_file import read_first_estimate, read_pose, read_repairs
from flowpose.storage.truth_file import read_truth
from flowpose.types.pose import RefinedPose

with job(snakemake) as provenance:
    inputs = snakemake.input
    first = read_first_estimate(inputs.poses[0], inputs.keypoints)
    poses = [RefinedPose(read_pose(path), read_repairs(path)) for path in inputs.poses]
    smoothed = smooth_pose(first.pose, first.header.time, first.camera, "gaussian")
    scores = score_poses(poses, read_truth(inputs.truth), first.keypoints, smoothed)
    write_pose_scores(snakemake.output[0], scores, provenance)
