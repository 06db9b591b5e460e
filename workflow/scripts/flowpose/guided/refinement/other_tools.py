"""Reconcile a 3D pose from another tool with 2D keypoints that may define the joints differently.

Two tools may place the hips or the head several centimetres apart. Fitting the pose to such
keypoints would make it worse. So before the pose refinement, this module estimates a constant
offset for each joint, and removes it from the keypoints. The offsets rotate with the body, and are
symmetric between left and right.

One rotation of the whole pose is fitted along with the offsets. This keeps a real error, a tilted
pose, from being mistaken for offsets.

How far the refinement may change such a pose depends on the pose's error. If the user does not
state that error, `infer_error_mm` infers it from the lengths of the bones.

No offsets are needed if the 3D pose is from MediaPipe, or was computed from these same 2D
keypoints. The refinement then skips this module.
"""

import logging
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Vectors, Weights
from flowpose.geometry.camera import MIN_DEPTH_M, PinholeCamera
from flowpose.geometry.skeletons import HIPS, LIMBS, METRO_14, MIRRORED, SHOULDERS, TRUNK
from flowpose.geometry.vectors import is_finite, left_to_right, norm, normalize, subtract_mean
from flowpose.guided.refinement.energy import Observations
from flowpose.settings import EnergySettings

# A pose's error is about twice the variation of its bones' lengths if the joints err independently
# and in all directions. It is five times that variation for the network C2F, whose errors mostly
# turn the bones. This value is between the two.
_ERROR_PER_VARIATION = 3.5
# The range of an inferred error. Rigid bones may be exact, or those of a body model that is far
# off. The lower limit suits both: it moves an exact pose by only a few millimetres, and still
# improves a poor one. The upper limit is that of a usual estimator, as too large a value does harm.
_MIN_ERROR_MM, USUAL_ERROR_MM = 30.0, 60.0
# The expected size of an offset. Tools differ in the trunk, but agree on the joints of the limbs.
_TRUNK_OFFSET_M, _LIMB_OFFSET_M = 0.1, 0.015
# The factors of the keypoints' confidence. The trunk's is lower, because its offsets change with
# the posture and so cannot be removed completely.
_TRUNK_KEYPOINT_WEIGHT, _LIMB_KEYPOINT_WEIGHT = 0.45, 0.7
# The weight of a joint of the pose, as a function of its distance from the keypoint. Up to the
# first distance, the keypoint is as likely to be wrong as the pose. A confident keypoint is rarely
# off by more.
_DISTANCES_M, _PRIOR_WEIGHTS = (0.05, 0.1), (1.5, 0.3)
# This many evenly spaced frames are enough for the fit, and limit its memory.
_MAX_FRAMES = 500
# The number of iterations of reweighted least squares.
_N_ITERATIONS = 10
# Smaller offsets are not logged.
_MIN_LOGGED_M = 0.02

_log = logging.getLogger(__name__)


def infer_error_mm(joints: Joints3D) -> float:
    """Infer the error of a 3D pose sequence from how much the lengths of its limb bones vary.

    A real bone keeps its length, so all variation is an error. The variation is the median absolute
    deviation, which a few gross errors do not raise, averaged over the eight bones of the limbs.

    Args:
        joints: The joints in metres, shape (T, 14, 3). Interpolated frames must be left out,
            because interpolation shortens the bones.

    Returns:
        The mean joint position error (MPJPE) to assume, from 30 to 60 mm.
    """
    lengths = norm(np.diff(joints[:, LIMBS], axis=2))
    variation_mm = 1000 * np.median(np.abs(lengths - np.median(lengths, axis=0)), axis=0).mean()
    error_mm = float(np.clip(_ERROR_PER_VARIATION * variation_mm, _MIN_ERROR_MM, USUAL_ERROR_MM))
    _log.info(
        "pose: the bones vary by %.1f mm, so error_mm is taken as %.0f", variation_mm, error_mm
    )
    return error_mm


def remove_keypoint_offsets(
    observations: Observations,
    joints: Joints3D,
    root: Vectors,
    camera: PinholeCamera,
    config: EnergySettings,
) -> tuple[Observations, Joints3D]:
    """Remove the systematic offsets between detected 2D keypoints and the joints of a 3D pose.

    Different tools put the same joint at slightly different points of the body. The function fits
    one constant 3D offset for each joint, in the axes of the trunk, together with one rotation of
    the whole pose. The projected offsets are then subtracted from the keypoints. If keypoints and
    pose are from the same tool, the keypoints hardly move.

    Args:
        observations: The 2D keypoints of T frames. Any left/right swaps relative to the 3D pose
            must already be corrected.
        joints: The estimated joints relative to the root, in metres, shape (T, 14, 3).
        root: The position of the root in camera coordinates, in metres, shape (T, 3).
        camera: The intrinsics of each frame.
        config: The settings with the expected noise of the keypoints (`sigma_keypoint_m`) and the
            expected size of the rotation (`sigma_rotation_deg`).

    Returns:
        A copy of `observations` with the shifted keypoints, and the 3D joints rotated about their
        centroid by the fitted rotation, shape (T, 14, 3).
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
    # Shrink small offsets, as a Wiener filter does: an offset below the keypoints' own error is
    # more likely an error of the pose than a different definition.
    power = norm(offsets)[:, None] ** 2
    offsets *= power / (power + config.sigma_keypoint_m**2)
    for joint, length in zip(METRO_14.joints, norm(offsets), strict=True):
        if length > _MIN_LOGGED_M:
            _log.info("keypoints: %s is offset by %.0f mm from the 3D pose", joint, 1000 * length)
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
    inferred_error_mm: float | None,
) -> tuple[Observations, Weights]:
    """Set how much the pose refinement trusts an imported 3D pose, and how much the 2D keypoints.

    A 3D pose from an external estimator is usually more reliable than the keypoints. So the
    keypoints' confidence is multiplied by 0.45 in the trunk, and by 0.7 in the limbs.

    However, a 3D joint that projects far from a confident keypoint is probably wrong. So each 3D
    joint's weight is multiplied by a factor that falls with this distance (measured at the person,
    and scaled by the confidence). The factor is 1.5 up to 5 cm, and falls linearly to 0.3 at 10 cm.

    Args:
        observations: The 2D keypoints of T frames, with their confidences.
        prior_weights: The weights that keep each 3D joint near its initial estimate, shape (T, 14).
        joints: The estimated joints relative to the root, in metres, shape (T, 14, 3).
        root: The position of the root in camera coordinates, in metres, shape (T, 3).
        camera: The intrinsics of each frame.
        inferred_error_mm: The result of `infer_error_mm`, or None if the error is stated. Steady
            bones do not vouch for a joint that is far from its keypoint, so such a joint is held
            no more firmly than in a pose with the usual error.

    Returns:
        The observations with the lowered confidence, and the new `prior_weights`, shape (T, 14).
    """
    distances = norm(_subtract_pose(observations.keypoints, joints, root, camera))
    # An uncertain or missing keypoint is little evidence against the pose.
    certain_distances = observations.confidence * np.nan_to_num(distances)
    keypoint_weight = np.full(len(METRO_14), _LIMB_KEYPOINT_WEIGHT)
    keypoint_weight[TRUNK] = _TRUNK_KEYPOINT_WEIGHT
    weighted = replace(observations, confidence=keypoint_weight * observations.confidence)
    near, far = _PRIOR_WEIGHTS
    if inferred_error_mm is not None:
        far *= inferred_error_mm / USUAL_ERROR_MM
    return weighted, np.interp(certain_distances, _DISTANCES_M, (near, far)) * prior_weights


def _compute_px_per_m(root: Vectors, camera: PinholeCamera) -> Float[np.ndarray, "T 1 2"]:
    """Compute the image scale in x and y at the depth of the root, in pixels per metre."""
    return np.asarray(camera.focal[:, None] / np.maximum(root[:, None, 2:], MIN_DEPTH_M))


def _subtract_pose(
    keypoints: Joints2D, joints: Joints3D, root: Vectors, camera: PinholeCamera
) -> Joints2D:
    """Compute the 2D vector from each projected 3D joint to its detected keypoint.

    The keypoints are in pixels, and the joints and their root in metres. The result is converted
    from pixels to metres at the depth of the root.
    """
    return (keypoints - camera.project(joints + root[:, None])) / _compute_px_per_m(root, camera)


def _compute_trunk_axes(joints: Joints3D) -> Float[np.ndarray, "T 3 3"]:
    """Compute the trunk's right, up and forward unit vectors, as the rows of a matrix per frame."""
    up = normalize(joints[:, SHOULDERS].mean(1) - joints[:, HIPS].mean(1))
    right = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    forward = normalize(np.cross(up, right))
    return np.stack([np.cross(forward, up), up, forward], axis=1)


def _remove_root_motion(
    shifts: Float[np.ndarray, "k n 14 2"],
    joints: Float[np.ndarray, "n 14 3"],
    weights: Float[np.ndarray, "n 14"],
) -> Float[np.ndarray, "k n 14 2"]:
    """Remove from 2D joint displacements the part that a 3D translation of the body could explain.

    In the image, translating the body shifts and scales all joints together. So in each frame, the
    best-fitting common shift and scaling is subtracted. This is needed when a constant offset is
    fitted to each joint: the offsets should not absorb an error in the position of the whole body.

    Args:
        shifts: k sets of displacements parallel to the image, for the joints of n frames.
        joints: The 3D joints relative to the root, in metres.
        weights: The confidence of each joint, for the weighted least-squares fit.

    Returns:
        The remaining displacements, with the shape and the unit of `shifts`.
    """
    by_root = np.stack(np.broadcast_arrays(*np.eye(2), joints[..., :2]), -1)  # (n, 14, 2, 3)
    weighted = weights[..., None, None] ** 2 * by_root
    inverse = np.linalg.pinv(np.einsum("njda,njdb->nab", weighted, by_root))
    root_motion = np.einsum("nab,njdb,knjd->kna", inverse, weighted, shifts, optimize=True)
    return np.asarray(shifts - np.einsum("njda,kna->knjd", by_root, root_motion))


def _list_symmetric_offsets() -> Float[np.ndarray, "n 14 3"]:
    """Build a basis for the 3D joint offsets that are symmetric between the left and right side.

    Each basis element moves a left/right pair of joints along one of the trunk's axes (right, up,
    forward), the two joints in mirrored directions. Neck and head move alone, and never sideways.
    """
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
    """Fit the systematic difference between a 3D pose and 2D keypoints from another tool.

    The difference is modelled as one constant 3D offset per joint, plus one small rotation of the
    whole pose. The fit minimises the Huber loss by iteratively reweighted least squares. Gaussian
    priors keep the offsets and the rotation small.

    Args:
        differences: The vectors from the projected joints to the keypoints in n frames, in metres.
        weights: The confidence of each keypoint; 0 where it is missing.
        joints: The 3D joints relative to the root, in metres.
        axes: The trunk's right, up and forward directions in each frame, as rows.
        config: Gives the standard deviations of the keypoints and of the rotation.

    Returns:
        The offset of each joint in the trunk's axes, in metres, and the rotation of the whole pose.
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
