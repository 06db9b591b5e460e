"""Compute all pose and optical flow metrics for the result of one method on one video.

Both the Snakemake rule `score` and the Python API call this module's function `score`. The metrics
are defined in `metrics.pose` and `metrics.flow`, and are listed in docs/reference/results.md.
"""

from dataclasses import replace

from flowpose._utils.streams import Stream
from flowpose.arrays import Flows, Frames
from flowpose.evaluation.metrics.flow import score_flow
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.geometry.vectors import is_root_relative
from flowpose.labels.truth_check import can_check_axes, check_relative_axes
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


def score(
    pose: Pose,
    initial: InitialEstimate,
    truth: GroundTruth,
    *,
    flows: Flows | None = None,
    frames: Frames | None = None,
    true_flows: Stream[GroundTruthFlow] | None = None,
    person: InitialEstimate | None = None,
) -> Scores:
    """Compute all pose metrics of a method's result, and all flow metrics if a flow is given.

    Args:
        pose: The method's final 3D and 2D joints in T frames.
        initial: The unrefined pose and the 2D keypoints from which the method started. Only joints
            that this estimate has are scored, so that all methods are comparable.
        truth: The ground-truth joints. They may all be missing, for a video without annotations.
            Metrics that compare with the ground truth then have no values.
        flows: The method's T-1 final flows, each of shape (H, W, 2), in pixels of the frames. If
            None, no flow metric is computed.
        frames: The T RGB frames, for the photometric error. Required if `flows` is given.
        true_flows: The T-1 dense ground-truth flows, or None. They may include masks of the person
            and of occluded pixels.
        person: The pose estimate from whose 2D keypoints a person mask is drawn, for measuring flow
            errors on the person. The default is `initial`. A person mask in `true_flows` takes
            precedence.

    Returns:
        The values of each metric, mostly per frame and joint. Distances are in mm, or in pixels of
        the original video.

    Raises:
        InputError: The pose, the flows and the ground truth differ in their number of frames, the
            pose lacks joints, or the ground truth has the wrong scale or axes.
    """
    scores = score_pose(pose, initial.pose, truth, initial.keypoints, initial.header.crop)
    true_3d = truth.joints_3d
    # With enough 2D labels, the axes were checked when the labels were read.
    if is_root_relative(true_3d) and not can_check_axes(true_3d, truth.metro_joints_2d()):
        keypoints = initial.keypoints.detected_joints()
        check_relative_axes(true_3d, keypoints, initial.camera, "truth")
    if flows is None:
        return scores
    assert frames is not None
    of_flow = score_flow(flows, pose, truth, frames, person or initial, true_flows=true_flows)
    return replace(scores, metrics=scores.metrics | of_flow, width_px=initial.header.crop.size[0])
