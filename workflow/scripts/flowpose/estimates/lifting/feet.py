"""Estimating the 3D positions of heels and toes from their 2D keypoints.

MediaPipe estimates 3D feet, too, but they hardly follow the real ones. So a rigid foot is attached
to each ankle of the 3D pose, and rotated until its projection fits the keypoints. The foot has two
angles: the dorsiflexion, and the rotation about the shank. Feet are added to the initial estimate,
and again to the refined pose.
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

# The positions of ankle, heel and toe, forward and up from the ankle, in lengths of the shank. They
# were measured from MediaPipe's landmarks of people who are seen from the side.
_FOOT_TEMPLATE = np.array([[0, 0], [-0.105, -0.17], [0.415, -0.17]])
# The indices of these three joints in WITH_FEET, for the right and the left foot.
_FOOT_JOINTS = np.transpose([WITH_FEET.sides(name) for name in ("ankle", "heel", "toe")])
# The prior's standard deviations of the dorsiflexion and of the rotation about the shank. Both
# angles are 0 if the foot points forward, at a right angle to the shank.
_ANGLE_SIGMA_RAD = np.radians([25, 20])
# The angles are clipped to this range, which no real ankle exceeds.
_MAX_ANGLE_RAD = 3 * _ANGLE_SIGMA_RAD
# The typical error of a keypoint, in metres at the person's depth.
FOOT_KEYPOINT_SIGMA_M = 0.015
# Each Gauss-Newton step is halved, so less than 1 % of the error remains after this many steps.
_GAUSS_NEWTON_STEPS = 8
# The step of the finite differences for the Jacobian.
_FINITE_DIFFERENCE_RAD = 1e-4
# The standard deviation of the filter that removes the keypoints' noise from the angles.
_SMOOTHING_SIGMA_S = 0.04


def add_feet(pose: Pose, keypoints: Keypoints, camera: PinholeCamera, time: Times) -> Pose:
    """Add 3D heels and toes to a pose, by fitting a rigid foot to their 2D keypoints.

    The foot's dorsiflexion and its rotation about the shank are fitted in each frame, and then
    smoothed over time. A foot without detected keypoints stays at a right angle to its shank.

    Args:
        pose: The 3D pose in T frames, in the axes of each frame's camera.
        keypoints: The detected 2D joints in pixels of the frames, with or without heels and toes.
        camera: The intrinsics of each frame.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        A copy of the pose with two fields set. `feet` has the right heel, right toe, left heel and
        left toe, in metres relative to their ankle, shape (T, 4, 3). It is None if the keypoints
        include no heels and toes. `confidence` has the confidence of the 2D keypoints.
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
    """Compute the coordinate axes of the right (`side` 0) or left (`side` 1) shank in each frame.

    The three rows of each matrix point forward, up along the shank, and to the right. They are not
    unit vectors: their length is the shank's median length in metres. The matrix is used to scale
    and orient a template foot, whose size is given in shank lengths.
    """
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
    """Fit a foot's dorsiflexion and its rotation about the shank to the foot's 2D keypoints.

    The Gauss-Newton method finds the most probable angles in each frame, with a Gaussian prior
    around the neutral position.

    Args:
        shank_axes: The shank's forward, up and right axes as rows, scaled to its length in metres.
        ankle: The ankle in camera coordinates, in metres, shape (T, 3).
        targets: The keypoints of ankle, heel and toe in pixels, shape (T, 3, 2); NaN if undetected.
        camera: The intrinsics of each frame.

    Returns:
        The dorsiflexion and the rotation in radians, shape (T, 2).
    """
    sigmas_per_px = (ankle[:, 2:] / camera.focal / FOOT_KEYPOINT_SIGMA_M)[:, None]

    def compute_residuals(angles: Float[np.ndarray, "T 2"]) -> Float[np.ndarray, "T 8"]:
        foot = ankle[:, None] + _rotate_template(angles) @ shank_axes
        errors = sigmas_per_px * (camera.project(foot) - targets)
        # Only the foot's shape counts, not its position: the pose's ankle may be beside its
        # keypoint.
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
    """Rotate the rigid template of a foot by its dorsiflexion and its rotation about the shank.

    `angles` holds these two angles for each frame, in radians. The result is the positions of
    ankle, heel and toe relative to the ankle, in shank lengths along the shank's forward, up and
    right axes.
    """
    dorsiflexion, rotation = angles.T[..., None]
    x, y = _FOOT_TEMPLATE.T
    forward = x * np.cos(dorsiflexion) - y * np.sin(dorsiflexion)
    up = x * np.sin(dorsiflexion) + y * np.cos(dorsiflexion)
    return np.stack([forward * np.cos(rotation), up, forward * np.sin(rotation)], -1)
