"""Preparing what the energy is built from: the repaired estimate, its keypoints and their flow."""

import logging
from dataclasses import replace

import numpy as np

from flowpose.arrays import (
    Joints3D,
    Times,
    Vectors,
    Weights,
)
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import HIPS, swap_permutations
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.flips import undo_depth_flips
from flowpose.guided.refinement.flow_weights import (
    FlowWeights,
    compute_flow_weights,
    detect_foot_contact,
)
from flowpose.guided.refinement.repair import detect_swaps_and_outliers, undo_pose_swaps
from flowpose.types.camera import Rotations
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
    """Undo left/right swaps and flips of the depth, and drop the outliers among the keypoints.

    Args:
        time: The time of each frame, s, shape (T,).
        repair: If false, nothing is searched for, and the inputs are only converted.

    Returns:
        The pose with its root in the middle of the hips; the keypoints with their flow, but without
        foot contacts; and what was repaired.
    """
    hips = np.nan_to_num(estimate.joints_3d[:, HIPS].mean(1))
    joints, root = estimate.joints_3d - hips[:, None], estimate.root_translation + hips
    flow_weights = compute_flow_weights(flow, estimate.px_per_m)
    repairs = None
    if repair:
        pixels = keypoints.detected_joints()
        repairs = detect_swaps_and_outliers(joints, pixels, flow.tracks, flow_weights, camera, time)
        _log.info("%s", "\n".join(repairs.summary()) or "nothing to repair")
        joints = undo_pose_swaps(joints, repairs.pose_swapped)
        flipped, joints = joints, undo_depth_flips(joints, time, estimate.estimated)
        repairs = replace(repairs, depth_mirrored=(np.abs(joints - flipped) > 0).any((1, 2)))
    repaired = replace(estimate, joints_3d=joints, root_translation=root)
    return repaired, _collect_observations(keypoints, flow, flow_weights, repairs, time), repairs


def add_foot_contact(
    observations: Observations,
    joints: Joints3D,
    root: Vectors,
    camera: PinholeCamera,
    rotation: Rotations | None,
) -> Observations:
    """Return the observations with `foot_contact`. Projected joints replace missing keypoints.

    Args:
        joints: The pose relative to the root, m, shape (T, 14, 3).
        root: The root translation, m, shape (T, 3).
        rotation: The camera's rotation, shape (T, 3, 3). None if it rests.
    """
    keypoints = observations.keypoints
    contact = detect_foot_contact(
        np.where(np.isfinite(keypoints), keypoints, camera.project(joints + root[:, None])),
        observations.joint_flow,
        observations.flow_weights,
        root,
        camera,
        observations.time,
        rotation,
    )
    return replace(observations, foot_contact=contact)


def compute_prior_weights(estimate: Pose, repairs: Repairs | None) -> Weights:
    """Decide how much the energy trusts each joint of the estimate.

    Returns:
        1, or less where the estimate was interpolated or repaired; shape (T, 14).
    """
    weights = np.ones(estimate.joints_3d.shape[:2], np.float32)
    weights[~estimate.estimated] = _UNRELIABLE_PRIOR_WEIGHT
    if repairs is not None:
        was_repaired = repairs.outliers | repairs.pose_swapped.any(1, keepdims=True)
        weights[was_repaired] = _UNRELIABLE_PRIOR_WEIGHT
    return weights


def _collect_observations(
    keypoints: Keypoints,
    flow: JointFlow,
    flow_weights: FlowWeights,
    repairs: Repairs | None,
    time: Times,
) -> Observations:
    """Collect the repaired keypoints and their flow in px of the frames, without foot contacts.

    Args:
        flow_weights: The reliability of the flow, 0 to 1, shape (T-1, 14).
        repairs: The swaps and outliers among the keypoints. None changes nothing.
        time: The time of each frame, s, shape (T,).
    """
    joint_flow = flow.tracks[0, :-1] - keypoints.detected_joints()[:-1]
    if repairs is not None:
        keypoints = keypoints.apply_repairs(repairs)
        permutations = swap_permutations(repairs.keypoints_swapped[:-1])
        joint_flow = np.take_along_axis(joint_flow, permutations[..., None], axis=1)
        flow_weights = np.take_along_axis(flow_weights, permutations, axis=1)
    is_detected = keypoints.confidence > 0
    return Observations(
        time=time,
        keypoints=keypoints.detected_joints(),
        confidence=np.where(is_detected, np.clip(keypoints.confidence, _MIN_CONFIDENCE, 1), 0),
        joint_flow=np.nan_to_num(joint_flow),
        # An undetected joint may be occluded. Then the flow there is that of something else.
        flow_weights=np.where(is_detected[:-1] & is_detected[1:], flow_weights, 0),
        foot_contact=np.zeros((len(joint_flow), 2)),
    )
