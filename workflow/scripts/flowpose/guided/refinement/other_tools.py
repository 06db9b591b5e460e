"""Refining the pose of another tool than MediaPipe. Its keypoints may be from a third one.

One tool puts the hips or the head several centimetres from where another does. Such keypoints would
pull a good pose away. Unlike an error, such an offset is constant, turns with the body, and is the
same on both sides. A constant difference can also be a tilt of the whole estimate, which the
keypoints should correct. So the offsets are fitted together with one rotation.
"""

import logging
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Vectors, Weights
from flowpose.geometry.camera import MIN_DEPTH_M, PinholeCamera
from flowpose.geometry.skeletons import HIPS, METRO_14, MIRRORED, SHOULDERS, TRUNK
from flowpose.geometry.vectors import is_finite, left_to_right, norm, normalize, subtract_mean
from flowpose.guided.refinement.energy import Observations
from flowpose.settings import EnergySettings

# The expected size of an offset. Tools differ in the trunk, but agree on the joints of the limbs.
_TRUNK_OFFSET_M, _LIMB_OFFSET_M = 0.1, 0.015
# The weight of the keypoints. A part of the trunk's offsets remains, as they change with posture.
_TRUNK_KEYPOINT_WEIGHT, _LIMB_KEYPOINT_WEIGHT = 0.45, 0.7
# The weight of a joint of the pose falls as its distance from the keypoint rises. Up to the first
# distance, the keypoint is as likely to be wrong. A confident keypoint is rarely farther off.
_DISTANCES_M, _PRIOR_WEIGHTS = (0.05, 0.1), (1.5, 0.3)
# This many evenly spaced frames are enough for the fit, and limit its memory.
_MAX_FRAMES = 500
# The rounds of iteratively reweighted least squares.
_N_ITERATIONS = 10
# Smaller offsets are not logged.
_MIN_LOGGED_M = 0.02

_log = logging.getLogger(__name__)


def remove_keypoint_offsets(
    observations: Observations,
    joints: Joints3D,
    root: Vectors,
    camera: PinholeCamera,
    config: EnergySettings,
) -> tuple[Observations, Joints3D]:
    """Move the keypoints to where the pose's tool would put the same joints.

    They hardly move if they come from that tool.

    Args:
        observations: The keypoints. They have the same left and right as the pose.
        joints: The estimated joints relative to the root, m, shape (T, 14, 3).
        root: The root translation that fits the keypoints, m, shape (T, 3).
        config: Its sigmas of the keypoints and of the rotation are used.

    Returns:
        The observations with the moved keypoints, px. The flow stays as it was measured. And the
        rotation that turns the whole pose toward the keypoints.
    """
    keypoints = observations.keypoints
    differences = _subtract_pose(keypoints, joints, root, camera)
    weights = np.where(is_finite(differences), observations.confidence, 0)
    axes = np.nan_to_num(_compute_trunk_axes(joints))
    frames = np.flatnonzero(weights.any(1))
    if not len(frames):
        return observations, joints
    frames = frames[:: len(frames) // _MAX_FRAMES + 1]
    offsets, tilt = _fit_offsets(
        np.nan_to_num(differences[frames]), weights[frames], joints[frames], axes[frames], config
    )
    # A Wiener gain: an offset below the keypoints' own error is more likely an error of the pose.
    power = norm(offsets)[:, None] ** 2
    offsets *= power / (power + config.sigma_keypoint_m**2)
    for joint, length in zip(METRO_14.joints, norm(offsets), strict=True):
        if length > _MIN_LOGGED_M:
            _log.info("keypoints: %s is defined %.0f mm from the pose's", joint, 1000 * length)
    in_image = _remove_root_motion((offsets @ axes)[None, ..., :2], joints, weights)[0]
    moved = keypoints - _compute_px_per_m(root, camera) * in_image
    centre = joints.mean(1, keepdims=True)
    tilted = centre + (joints - centre) @ tilt.as_matrix().T
    return replace(observations, keypoints=moved), tilted


def weigh_pose_and_keypoints(
    observations: Observations,
    prior_weights: Weights,
    joints: Joints3D,
    root: Vectors,
    camera: PinholeCamera,
) -> tuple[Observations, Weights]:
    """Trust the pose more than the keypoints, except where it is far from them.

    Args:
        observations: The keypoints, without their offsets.
        prior_weights: The reliability of each estimated joint, shape (T, 14).
        joints: The estimated joints relative to the root, m, shape (T, 14, 3).
        root: The root translation that fits the keypoints, m, shape (T, 3).

    Returns:
        The observations with a lower confidence, and the new weights of the prior.
    """
    distances = norm(_subtract_pose(observations.keypoints, joints, root, camera))
    # An uncertain or missing keypoint says little against the pose.
    certain_distances = observations.confidence * np.nan_to_num(distances)
    keypoint_weight = np.full(len(METRO_14), _LIMB_KEYPOINT_WEIGHT)
    keypoint_weight[TRUNK] = _TRUNK_KEYPOINT_WEIGHT
    weighted = replace(observations, confidence=keypoint_weight * observations.confidence)
    return weighted, np.interp(certain_distances, _DISTANCES_M, _PRIOR_WEIGHTS) * prior_weights


def _compute_px_per_m(root: Vectors, camera: PinholeCamera) -> Float[np.ndarray, "T 1 2"]:
    """Compute the scale of the image at the person."""
    return np.asarray(camera.focal[:, None] / np.maximum(root[:, None, 2:], MIN_DEPTH_M))


def _subtract_pose(
    keypoints: Joints2D, joints: Joints3D, root: Vectors, camera: PinholeCamera
) -> Joints2D:
    """Subtract the projected joints from the keypoints (px). The result is in m at the person."""
    return (keypoints - camera.project(joints + root[:, None])) / _compute_px_per_m(root, camera)


def _compute_trunk_axes(joints: Joints3D) -> Float[np.ndarray, "T 3 3"]:
    """Compute the trunk's directions right, up and forward, as the rows of a matrix."""
    up = normalize(joints[:, SHOULDERS].mean(1) - joints[:, HIPS].mean(1))
    right = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    forward = normalize(np.cross(up, right))
    return np.stack([np.cross(forward, up), up, forward], axis=1)


def _remove_root_motion(
    shifts: Float[np.ndarray, "k n 14 2"],
    joints: Float[np.ndarray, "n 14 3"],
    weights: Float[np.ndarray, "n 14"],
) -> Float[np.ndarray, "k n 14 2"]:
    """Take out of some shifts of the joints what another root translation would explain.

    That is a common shift and a scale in each frame. The root was fitted to the keypoints, so they
    show neither, and the offsets must not move it.
    """
    by_root = np.stack(np.broadcast_arrays(*np.eye(2), joints[..., :2]), -1)  # (n, 14, 2, 3)
    weighted = weights[..., None, None] ** 2 * by_root
    inverse = np.linalg.pinv(np.einsum("njda,njdb->nab", weighted, by_root))
    root_motion = np.einsum("nab,njdb,knjd->kna", inverse, weighted, shifts, optimize=True)
    return np.asarray(shifts - np.einsum("njda,kna->knjd", by_root, root_motion))


def _list_symmetric_offsets() -> Float[np.ndarray, "n 14 3"]:
    """List a basis of the offsets, in the trunk's axes, that are mirror images on both sides."""
    single = np.eye(3 * len(METRO_14)).reshape(-1, len(METRO_14), 3)
    pairs = np.sign(single + single[:, MIRRORED] * [-1, 1, 1])
    is_first = np.repeat(np.arange(len(METRO_14)) <= MIRRORED, 3)
    return pairs[is_first & pairs.any((1, 2))]


def _fit_offsets(
    differences: Float[np.ndarray, "n 14 2"],
    weights: Float[np.ndarray, "n 14"],
    joints: Float[np.ndarray, "n 14 3"],
    axes: Float[np.ndarray, "n 3 3"],
    config: EnergySettings,
) -> tuple[Float[np.ndarray, "14 3"], Rotation]:
    """Explain the differences (m) by offsets and a small rotation, with the Huber loss.

    Returns:
        The offsets in the trunk's axes, m, and the rotation.
    """
    basis = _list_symmetric_offsets()
    by_offsets = basis[:, None] @ axes
    by_rotation = np.cross(np.eye(3)[:, None, None], subtract_mean(joints, 1))
    offset_sigmas = np.where(basis[:, TRUNK].any((1, 2)), _TRUNK_OFFSET_M, _LIMB_OFFSET_M)
    sigmas = np.append(offset_sigmas, np.full(3, np.radians(config.sigma_rotation_deg)))
    factors = weights[..., None] / config.sigma_keypoint_m
    effects = _remove_root_motion(np.vstack([by_offsets, by_rotation])[..., :2], joints, weights)
    jacobian = (factors * effects).reshape(len(sigmas), -1)
    targets = (factors * differences).ravel()

    unknowns = np.zeros(len(sigmas))
    for _ in range(_N_ITERATIONS):
        # All frames together count as one, because their errors are not independent.
        weighted = jacobian / np.maximum(np.abs(unknowns @ jacobian - targets), 1) / len(joints)
        unknowns = np.linalg.solve(weighted @ jacobian.T + np.diag(sigmas**-2), weighted @ targets)
    return np.tensordot(unknowns[: len(basis)], basis, 1), Rotation.from_rotvec(unknowns[-3:])
