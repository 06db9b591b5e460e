"""Heels and toes in 3D, from their keypoints in the image.

MediaPipe has 3D feet, too, but they hardly follow the real ones. So a rigid foot is attached to
each ankle, and rotated until its projection fits the keypoints. It has two angles: dorsiflexion,
and the rotation about the shank.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose._utils.batches import in_batches
from flowpose.arrays import Joints3D, Points2D, Times, Vectors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.interpolation import low_pass
from flowpose.geometry.skeletons import ANKLES, HIPS, LIMBS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, mask_points, norm, normalize
from flowpose.types.pose import Keypoints, Pose

# Ankle, heel and toe: forward and up from the ankle, in lengths of the shank. These are MediaPipe's
# landmarks of people who are seen from the side.
_FOOT_TEMPLATE = np.array([[0, 0], [-0.105, -0.17], [0.415, -0.17]])
# The indices of these three joints in WITH_FEET, for the right and the left foot.
_FOOT_JOINTS = np.transpose([WITH_FEET.sides(name) for name in ("ankle", "heel", "toe")])
# The prior on the two angles: their standard deviations around a foot at a right angle.
_ANGLE_SIGMA_RAD = np.radians([25, 20])
# No ankle moves further than this.
_MAX_ANGLE_RAD = 3 * _ANGLE_SIGMA_RAD
# The typical error of a keypoint, measured at the person.
_KEYPOINT_SIGMA_M = 0.015
# Each step is damped to half its length, so that less than 1 % of the error remains after these.
_GAUSS_NEWTON_STEPS = 8
# The step of the finite differences for the Jacobian.
_FINITE_DIFFERENCE_RAD = 1e-4
# The standard deviation of the filter that removes the keypoints' noise from the angles.
_SMOOTHING_SIGMA_S = 0.04


def add_feet(pose: Pose, keypoints: Keypoints, camera: PinholeCamera, time: Times) -> Pose:
    """Add feet to a pose, and give it the confidence of its keypoints.

    Args:
        keypoints: In px of the frames, with or without feet.
        time: The time of each frame, s, shape (T,).

    Returns:
        A copy of the pose with `confidence` and `feet`. `feet` is None if the keypoints have none.
        An undetected foot is at a right angle to its shank.
    """
    pose = replace(pose, feet=None, confidence=keypoints.pose_confidence())
    if keypoints.feet is None:
        return pose
    joints = np.asarray(pose.joints_camera, float)
    detected_feet = mask_points(keypoints.feet[..., :2], keypoints.feet[..., 2] > 0)
    pixels = np.hstack([keypoints.detected_joints(), detected_feet])[:, _FOOT_JOINTS]
    feet = []
    for side, ankle in enumerate(ANKLES):
        shank_axes = _compute_shank_axes(joints, side)
        angles = _fit_angles(shank_axes, joints[:, ankle], pixels[:, side], camera)
        angles = low_pass(angles, _SMOOTHING_SIGMA_S, time)
        feet.append(_rotate_template(angles)[:, 1:] @ shank_axes)
    return replace(pose, feet=np.concatenate(feet, axis=1))


def _compute_shank_axes(joints: Joints3D, side: int) -> Float[np.ndarray, "T 3 3"]:
    """Compute rows that point forward, up and to the right, and are as long as the shank."""
    hip, knee, ankle = joints[:, LIMBS[0, :, side]].swapaxes(0, 1)
    up = normalize(knee - ankle)
    # The more a knee is flexed, the better its axis shows the rotation of the leg.
    knee_axis = np.cross(up, normalize(hip - knee))
    axes = body_axes(up, normalize(left_to_right(joints, HIPS)) + 2 * knee_axis)
    return np.asarray(np.median(norm(knee - ankle)) * axes)


@in_batches
def _fit_angles(
    shank_axes: Float[np.ndarray, "T 3 3"], ankle: Vectors, targets: Points2D, camera: PinholeCamera
) -> Float[np.ndarray, "T 2"]:
    """Find the most probable angles of a foot in each frame (rad), by the Gauss-Newton method."""
    sigmas_per_px = (ankle[:, 2:] / camera.focal / _KEYPOINT_SIGMA_M)[:, None]

    def compute_residuals(angles: Float[np.ndarray, "T 2"]) -> Float[np.ndarray, "T 8"]:
        foot = ankle[:, None] + _rotate_template(angles) @ shank_axes
        errors = sigmas_per_px * (camera.project(foot) - targets)
        # Only the shape counts, because the pose's ankle may be beside its keypoint.
        errors = np.nan_to_num(errors - errors.mean(1, keepdims=True))
        return np.hstack([errors.reshape(len(errors), -1), angles / _ANGLE_SIGMA_RAD])

    angles = np.zeros((len(ankle), 2))
    deltas = _FINITE_DIFFERENCE_RAD * np.eye(2)
    for _ in range(_GAUSS_NEWTON_STEPS):
        residuals = compute_residuals(angles)
        differences = [compute_residuals(angles + delta) - residuals for delta in deltas]
        jacobian = np.stack(differences, -1) / _FINITE_DIFFERENCE_RAD
        step = (np.linalg.pinv(jacobian) @ residuals[..., None])[..., 0]
        # Half steps do not overshoot where the keypoints are wrong.
        angles = np.clip(angles - step / 2, -_MAX_ANGLE_RAD, _MAX_ANGLE_RAD)
    return angles


def _rotate_template(angles: Float[np.ndarray, "T 2"]) -> Float[np.ndarray, "T 3 3"]:
    """Compute ankle, heel and toe in the axes of the shank: forward, up and right."""
    dorsiflexion, rotation = angles.T[..., None]
    x, y = _FOOT_TEMPLATE.T
    forward = x * np.cos(dorsiflexion) - y * np.sin(dorsiflexion)
    up = x * np.sin(dorsiflexion) + y * np.cos(dorsiflexion)
    return np.stack([forward * np.cos(rotation), up, forward * np.sin(rotation)], -1)
