"""Preparing what the energy is built from: the repaired estimate, its keypoints and their flow."""

import logging
from dataclasses import replace

import numpy as np

from flowpose.arrays import Joints3D, Times, Weights
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import HIPS, swap_permutations
from flowpose.geometry.vectors import mask_points
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.flips import undo_depth_flips
from flowpose.guided.refinement.flow_weights import compute_flow_weights
from flowpose.guided.refinement.lost_limbs import recover_lost_limbs
from flowpose.guided.refinement.repair import detect_outliers, detect_swaps, undo_pose_swaps
from flowpose.types.flow import JointFlow
from flowpose.types.pose import Keypoints, Pose, Repairs

# The weight of the estimate where it was interpolated or repaired. An estimator that swaps left and
# right makes other errors, too.
_UNRELIABLE_PRIOR_WEIGHT = 0.3
# A lower confidence is raised to this: even an uncertain keypoint tells more than none.
_MIN_CONFIDENCE = 0.05

_log = logging.getLogger(__name__)


def repair_estimate(
    estimate: Pose,
    keypoints: Keypoints,
    flow: JointFlow,
    camera: PinholeCamera,
    time: Times,
    *,
    repair: bool,
) -> tuple[Pose, Observations, Repairs | None]:
    """Undo left/right swaps and flips of the depth, carry lost limbs, and drop outliers.

    Args:
        time: The time of each frame, s, shape (T,).
        repair: If false, nothing is searched for, and the inputs are only converted.

    Returns:
        The pose with its root in the middle of the hips; the keypoints with their flow, but without
        foot contacts; and what was repaired.
    """
    hips = np.nan_to_num(estimate.joints_3d[:, HIPS].mean(1))
    joints, root = estimate.joints_3d - hips[:, None], estimate.root_translation + hips
    points, confidence = keypoints.detected_joints(), keypoints.confidence
    observations = Observations(
        time=time,
        keypoints=points,
        confidence=np.where(confidence > 0, np.clip(confidence, _MIN_CONFIDENCE, 1), 0),
        joint_flow=np.nan_to_num(flow.tracks[0, :-1] - points[:-1]),
        flow_weights=compute_flow_weights(flow, estimate.px_per_m),
        foot_contact=np.zeros((len(time) - 1, 2)),
    )
    repairs = None
    if repair:
        observations, repairs = _repair_keypoints(observations, joints, flow, camera)
        # The lifting network and the robust loss withstand outliers. Another tool's pose may not.
        if not estimate.traits.needs_lifting:
            outliers = detect_outliers(
                observations.keypoints, flow.tracks, repairs.keypoints_swapped
            )
            repairs = replace(repairs, outliers=outliers & ~repairs.carried)
            observations = replace(
                observations,
                keypoints=mask_points(observations.keypoints, ~repairs.outliers),
                confidence=np.where(repairs.outliers, 0, observations.confidence),
            )
        joints = undo_pose_swaps(joints, repairs.pose_swapped)
        flipped, joints = joints, undo_depth_flips(joints, time, estimate.estimated)
        repairs = replace(repairs, depth_mirrored=(np.abs(joints - flipped) > 0).any((1, 2)))
        _log.info("%s", "\n".join(repairs.summary()) or "nothing to repair")
    # An undetected joint may be occluded. Then the flow there is that of something else.
    is_detected = observations.confidence > 0
    flow_weights = np.where(is_detected[:-1] & is_detected[1:], observations.flow_weights, 0)
    repaired = replace(estimate, joints_3d=joints, root_translation=root)
    return repaired, replace(observations, flow_weights=flow_weights), repairs


def compute_prior_weights(estimate: Pose, repairs: Repairs | None) -> Weights:
    """Decide how much the energy trusts each joint of the estimate.

    Returns:
        1, or less where the estimate was interpolated or repaired; shape (T, 14).
    """
    weights = np.ones(estimate.joints_3d.shape[:2], np.float32)
    weights[~estimate.estimated] = _UNRELIABLE_PRIOR_WEIGHT
    if repairs is not None:
        was_repaired = (
            repairs.outliers | repairs.carried | repairs.pose_swapped.any(1, keepdims=True)
        )
        weights[was_repaired] = _UNRELIABLE_PRIOR_WEIGHT
    return weights


def _repair_keypoints(
    observations: Observations, joints: Joints3D, flow: JointFlow, camera: PinholeCamera
) -> tuple[Observations, Repairs]:
    """Undo their swaps, and move the doubtful ones to their votes. The swaps of the pose remain."""
    keypoints, time = observations.keypoints, observations.time
    swapped, pose_swapped = detect_swaps(joints, keypoints, flow.tracks, camera, time)
    frames, order = np.arange(len(swapped))[:, None], swap_permutations(swapped)
    observations = replace(
        observations,
        keypoints=keypoints[frames, order],
        confidence=observations.confidence[frames, order],
        joint_flow=observations.joint_flow[frames[:-1], order[:-1]],
        flow_weights=observations.flow_weights[frames[:-1], order[:-1]],
    )
    outliers, carried = np.zeros((2, *order.shape), bool)
    if flow.votes is not None:
        observations, carried = recover_lost_limbs(observations, flow.votes, swapped)
    return observations, Repairs(swapped, pose_swapped, outliers, carried)
