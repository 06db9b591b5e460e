"""Compute all pose and optical flow metrics for the result of one method on one video.

Both the Snakemake rule `score` and the Python API call this module's function `score`. The metrics
are defined in `metrics.pose` and `metrics.flow`, and are listed in docs/reference/results.md.
"""

from dataclasses import replace

import numpy as np

from flowpose._utils.streams import Stream
from flowpose.arrays import Flows, Frames
from flowpose.doubts import passes_doubts, report_doubt
from flowpose.errors import check
from flowpose.estimates.shift import warn_of_shift
from flowpose.evaluation.metrics.flow import score_flow
from flowpose.evaluation.metrics.metric import MetricValues, Scores
from flowpose.evaluation.metrics.pose import mpjpe, score_pose
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.geometry.vectors import is_finite, is_root_relative
from flowpose.io.joints.conventions import FRAME_COUNT_TOLERANCE
from flowpose.labels.head import match_head
from flowpose.labels.truth_check import can_check_axes, check_relative_axes
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose
from flowpose.types.spans import find_usable_spans

# Other axes fit the labels clearly better if they lower the MPJPE by this fraction and this much.
_MIN_AXES_GAIN = 0.1
_MIN_AXES_GAIN_MM = 3


@passes_doubts("pose", "initial", "flows")
def score(
    pose: Pose,
    initial: InitialEstimate,
    truth: GroundTruth,
    *,
    flows: Flows | None = None,
    frames: Frames | None = None,
    true_flows: Stream[GroundTruthFlow] | None = None,
    person: InitialEstimate | None = None,
    fits_frames: bool = False,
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
        fits_frames: Whether the flow's network was finetuned on a loss that compares the frames.
            The photometric error is then no evidence, and is left out.

    Returns:
        The values of each metric, mostly per frame and joint. Distances are in mm, or in pixels of
        the original video. Values across a cut, or after the end of METRO's file, are NaN.

    Raises:
        InputError: The pose, the flows and the ground truth differ in their number of frames, the
            pose lacks joints, the ground truth has the wrong scale or axes, or it contradicts the
            assumed axes of the initial estimate.
    """
    header, truth = initial.header, match_head(truth, initial.pose)
    scores = score_pose(pose, initial.pose, truth, initial.keypoints, header.crop, header.shot)
    _check_end(initial.pose, truth)
    _check_unstated_axes(initial.pose, truth, "the initial estimate")
    _check_unstated_axes(pose, truth, "the pose")
    warn_of_shift(
        initial.keypoints.detected_joints(), truth.metro_joints_2d(), header, "the labels"
    )
    true_3d = truth.joints_3d
    # With enough 2D labels, the axes were checked when the labels were read.
    if is_root_relative(true_3d) and not can_check_axes(true_3d, truth.metro_joints_2d()):
        keypoints = initial.keypoints.detected_joints()
        check_relative_axes(true_3d, keypoints, initial.camera, "truth")
    if flows is not None:
        assert frames is not None
        pairs, seen = find_usable_spans(initial.pose, header, 2), pose.in_camera_axes()
        of_flow = score_flow(
            flows, seen, truth, frames, person or initial, true_flows=true_flows, is_scored=pairs
        )
        if fits_frames:
            of_flow["photometric_error"].values[:] = np.nan
        scores = replace(scores, metrics=scores.metrics | of_flow, width_px=header.crop.size[0])
    for name, item in scores.metrics.items():
        if span := METRICS_BY_NAME[name].span:
            item.values[~find_usable_spans(initial.pose, header, span)] = np.nan
    return scores


def _check_unstated_axes(pose: Pose, truth: GroundTruth, where: str) -> None:
    """Ask for a pose's axes if none were stated, and the labels show that it has those of a crop.

    The labels never choose the axes, as a score must not depend on a fit to its own ground truth.

    Raises:
        InputError: The MPJPE would be clearly lower with the axes of a crop.
    """
    if not pose.traits.has_unstated_axes:
        return
    as_crop = replace(pose, traits=replace(pose.traits, in_crop_camera=True))
    camera_mm, crop_mm = (
        MetricValues(mpjpe(item.joints_camera, truth.joints_3d)[pose.estimated]).mean()
        for item in (pose, as_crop)
    )
    is_doubtful = camera_mm - crop_mm > max(_MIN_AXES_GAIN_MM, _MIN_AXES_GAIN * camera_mm)
    problem = (
        f"`axes` is missing, and the MPJPE is {camera_mm:.0f} mm with the camera's axes, but "
        f"{crop_mm:.0f} mm with those of a crop"
    )
    remedy = "set `axes` to crop if the estimator sees only a crop of the person, or else to camera"
    check(not is_doubtful, where, problem, remedy)


def _check_end(estimate: Pose, truth: GroundTruth) -> None:
    """Report a doubt if METRO's file ends before the labels, and refuse one that lacks most."""
    is_labelled = is_finite(truth.joints_3d).any(1) | is_finite(truth.joints_2d).any(1)
    n_all = np.sum(is_labelled)
    n_covered = np.sum(is_labelled & find_usable_spans(estimate, None, 1))
    problem = f"the file ends after {n_covered} of the {n_all} labelled frames"
    remedy = "is the file complete, and of this video?"
    check(n_covered >= n_all / 2, "METRO's estimates", problem, remedy)
    if n_covered < n_all - FRAME_COUNT_TOLERANCE:
        report_doubt("estimate", "METRO's estimates: %s (%s)", problem, remedy)
