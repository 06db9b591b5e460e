"""Repair gross errors in a 3D pose and its 2D keypoints, before the pose is refined.

The refinement is a least-squares fit, which corrects small errors, but not gross ones such as
swapped legs. `repair_estimate` therefore removes those first, using the modules `repair`,
`lost_limbs` and `flips`. `compute_prior_weights` then makes the fit trust the initial pose less
where it needed a repair.
"""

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

# The weight of the prior where the estimate was interpolated or repaired. An estimator that swaps
# left and right in a frame tends to make other errors in that frame, too.
_UNRELIABLE_PRIOR_WEIGHT = 0.3
# The confidence of a detected keypoint is raised to at least this value, because even an uncertain
# keypoint is more informative than none.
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
    """Repair gross errors in an estimated 3D pose and its 2D keypoints, before the pose is refined.

    The repairs are:

    - Left/right swaps are undone, in both the keypoints and the pose.
    - Low-confidence keypoints are replaced by positions tracked from neighbouring frames.
    - Depth flips, in which the pose is suddenly mirrored along the camera's axis, are undone.
    - Keypoints that briefly jump away from where the optical flow predicts them are dropped. This
      step is skipped if the pose's depth will be predicted from the 2D keypoints, as it is for
      MediaPipe.

    Args:
        estimate: The estimated 3D pose in T frames, in metres and camera coordinates.
        keypoints: The detected 2D joints, in pixels of the frames.
        flow: The optical flow at these keypoints, in the same pixels.
        camera: The intrinsics of each frame.
        time: The time of each frame in seconds, shape (T,).
        repair: Whether to search for errors and repair them. If false, the same three values are
            returned without any repair.

    Returns:
        Three values. The first is the repaired pose, with its root at the midpoint of the hips. The
        second has the repaired keypoints, their flow and the flow's weights. The third lists what
        was repaired, and is None if `repair` is false.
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
    )
    repairs = None
    if repair:
        observations, repairs = _repair_keypoints(observations, joints, flow, camera)
        # Only the pose of another tool needs this. For a lifted pose, the lifting network and the
        # robust loss cope with outliers.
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
        _log.info("%s", "\n".join(repairs.summary()) or "no swaps or keypoints to repair")
    # An undetected joint may be occluded, in which case the flow there belongs to the occluder.
    is_detected = observations.confidence > 0
    flow_weights = np.where(is_detected[:-1] & is_detected[1:], observations.flow_weights, 0)
    repaired = replace(estimate, joints_3d=joints, root_translation=root)
    return repaired, replace(observations, flow_weights=flow_weights), repairs


def compute_prior_weights(estimate: Pose, repairs: Repairs | None) -> Weights:
    """Compute how strongly the refinement holds each joint to its initially estimated position.

    The weight is 1 by default, and 0.3 where the initial estimate is unreliable. That applies to
    all joints of a frame whose pose was interpolated or had left and right swapped. It also applies
    to a single joint whose 2D keypoint was an outlier, or was filled in by tracking.

    Args:
        estimate: The estimated pose in T frames, which tells which frames are interpolated.
        repairs: Masks of the swaps, outliers and filled-in keypoints, from `repair_estimate`. None
            if the repair was switched off.

    Returns:
        The weights of the energy's prior term, shape (T, 14).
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
    """Undo left/right swaps in the 2D keypoints, and recover lost limbs by optical flow tracking.

    The 3D `joints` (relative to the root, in metres) help to detect the swaps, and are not changed.

    Returns:
        A copy of `observations` with the repaired keypoints, and a `Repairs` object. That object
        has masks of the swapped keypoints, the swapped 3D joints and the recovered keypoints.
        Outliers are not detected here, so its mask `outliers` is all False.
    """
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
