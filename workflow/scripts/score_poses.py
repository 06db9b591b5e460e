"""Rule pose_scores: the errors of the poses of all cycles, and how plausible they are."""

from jobs import job
from flowpose.io.pose_file import read_keypoints, read_pose, read_repairs
from flowpose.io.truth_file import read_truth
from flowpose.metrics.pose import read_repair_flags, write_pose_metrics

with job(snakemake) as provenance:
    paths, truth = snakemake.input.poses, read_truth(snakemake.input.truth)
    keypoints = read_keypoints(snakemake.input.keypoints)
    write_pose_metrics(
        snakemake.output[0],
        [read_pose(path) for path in paths],
        [read_repair_flags(path, len(truth.joints_3d)) for path in paths],
        truth,
        # All poses are compared with the detections that the last one was refined against.
        keypoints.apply_repairs(read_repairs(paths[-1])).detected_joints(),
        provenance,
    )
