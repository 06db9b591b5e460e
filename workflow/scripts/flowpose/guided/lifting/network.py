"""Lifting 2D keypoints to a 3D pose with a small network, in NumPy.

The network is a residual perceptron that has learned from motion capture how people move. Its input
is a window of 1.6 s of keypoints around a frame, and the depths of another estimator if there is
one. It returns the 12 joints of the limbs, and the error that it expects for each. docs/lifter.md
tells how accurate it is, and how it was trained.

It works in a *virtual camera* that has the position of the real one, but looks at the person. So it
does not matter where in the image the person is.
"""

from collections.abc import Callable
from functools import cache
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Joints2D, Joints3D, Pixels, Points3D, Times, Values, Weights
from flowpose.errors import blame_model, check
from flowpose.geometry.camera import PinholeCamera, look_at_rotation
from flowpose.geometry.interpolation import Samples, fill_gaps, resample_linear
from flowpose.geometry.skeletons import (
    HEAD,
    HEAD_ABOVE_NECK,
    LENGTH_BONES,
    MIRRORED,
    NECK,
    SHOULDERS,
)
from flowpose.geometry.vectors import bone_lengths, is_finite, mask_points, root_relative
from flowpose.io.npz import read_npz
from flowpose.io.storage.atomic import read_state

WEIGHTS_FILE = Path(__file__).with_suffix(".npz")
# The network has the joints of the limbs, but not neck and head, the last two of METRO_14.
_N_JOINTS = 12
# The permutation of these joints that swaps left and right.
MIRROR = MIRRORED[:_N_JOINTS]
# The times at which the keypoints are sampled, relative to the frame that is lifted.
TIME_OFFSETS_S = np.array([-0.8, -0.4, -0.2, -0.1, 0, 0.1, 0.2, 0.4, 0.8], np.float32)
# The size (`compute_body_size`) of an average adult, and of all poses that the network returns.
AVERAGE_SIZE_M = 4.55
# Depths are divided by this, so that they are about as large as the other features.
_DEPTH_UNIT_M = 0.25
# The network gets this many frames at a time, which limits the memory.
_BATCH_FRAMES = 500
# The errors assumed for MediaPipe's joints in x, y and z when they are fused with the network's.
# They are larger than their real errors, because the network has already used both.
_ESTIMATE_SIGMA_M = np.array([0.1, 0.1, 0.25], np.float32)

_WindowValues = Float[np.ndarray, "frames offsets 12"]  # for each joint at each time offset


def lift_pose(
    keypoints: Joints2D,
    confidence: Weights,
    camera: PinholeCamera,
    time: Times,
    estimate: Joints3D | None = None,
    network: File = WEIGHTS_FILE,
) -> Joints3D:
    """Estimate a 3D pose from keypoints, or correct the pose of another estimator.

    Args:
        keypoints: METRO_14 joints in px of the frames, shape (T, 14, 2); NaN where undetected.
        confidence: Of each keypoint, 0 to 1, shape (T, 14).
        time: The time of each frame, s, shape (T,).
        estimate: A pose to correct, in the axes of the virtual camera, m, shape (T, 14, 3).
            If None, gaps in the keypoints are interpolated, and the person has an average size.
        network: The file with the weights.

    Returns:
        The joints relative to the middle of the hips, in the axes of a virtual camera that looks at
        the person, m, shape (T, 14, 3).

    Raises:
        InputError: The file does not have the weights of this network.
    """
    rays = camera.unproject(keypoints[:, :_N_JOINTS]).astype(np.float32)
    rays = np.pad(rays, ((0, 0), (0, 0), (0, 1)), constant_values=1)  # z = 1
    confidence = confidence[:, :_N_JOINTS]
    if estimate is None:
        filled = fill_gaps(mask_points(np.dstack([rays, confidence]), confidence > 0), time)
        joints, _ = _lift_rays(filled[..., :3], filled[..., 3], time, None, network)
    else:
        limbs = estimate[:, :_N_JOINTS]
        joints, sigma = _lift_rays(rays, confidence, time, limbs, network)
        # The two poses are weighted by their inverse variances.
        prior = limbs - limbs.mean(1, keepdims=True)
        gain = _ESTIMATE_SIGMA_M**2 / (_ESTIMATE_SIGMA_M**2 + sigma[..., None] ** 2)
        joints = prior + gain * (joints - prior)
    joints = root_relative(joints)
    neck = joints[:, SHOULDERS].mean(1)
    to_head = HEAD_ABOVE_NECK * neck if estimate is None else estimate[:, HEAD] - estimate[:, NECK]
    return np.concatenate([joints, neck[:, None], (neck + to_head)[:, None]], axis=1)


def compute_body_size(joints: Float[np.ndarray, "*batch 12 3"]) -> Float[np.ndarray, "*batch"]:
    """Sum the lengths of the bones between the limbs' joints, m. Posture does not change this."""
    return bone_lengths(joints, [bone for bone in LENGTH_BONES if max(bone) < _N_JOINTS]).sum(-1)


def project_to_virtual_camera(
    rays: Float[np.ndarray, "*batch 12 3"], confidence: Float[np.ndarray, "*batch 12"]
) -> tuple[Float[np.ndarray, "*batch 12 2"], Float[np.ndarray, "*batch 3 3"]]:
    """Project joints into a camera that looks at their centroid and has a focal length of 1.

    Args:
        rays: The directions from the real camera to the joints, shape (..., 12, 3).
        confidence: The weight of each joint in the centroid, shape (..., 12).

    Returns:
        The 2D joints, shape (..., 12, 2), and the rotation from the real camera to the virtual one,
        shape (..., 3, 3).
    """
    # The small addition makes the camera look straight ahead if there is no joint.
    direction = (confidence[..., None] * rays).sum(-2) + np.array([0, 0, 1e-6], rays.dtype)
    rotation = look_at_rotation(direction)
    rotated = rays @ rotation.mT
    return rotated[..., :2] / np.maximum(rotated[..., 2:], 1e-3), rotation


def compute_features(
    points: Pixels, confidence: _WindowValues, depths: _WindowValues
) -> Float[np.ndarray, "n features"]:
    """Normalise windows of keypoints, and flatten them into the network's input.

    The keypoints are centred at each time offset, and scaled once for the whole window.

    Args:
        points: From `project_to_virtual_camera`, at the `TIME_OFFSETS_S`, shape (n, 9, 12, 2).
        confidence: Of these points, 0 to 1, shape (n, 9, 12).
        depths: The z of another estimator, m for a person of `AVERAGE_SIZE_M`, shape (n, 9, 12).
            NaN if there is none.

    Returns:
        x, y, confidence and depth of each joint at each time offset, shape (n, 432).
    """
    weights = confidence[..., None]
    centroid = (weights * points).sum(-2, keepdims=True) / (weights.sum(-2, keepdims=True) + 1e-6)
    points = points - centroid
    radii = np.sqrt((points**2).sum(-1))
    mean_radius = (radii * confidence).sum((1, 2)) / (confidence.sum((1, 2)) + 1e-6) + 1e-9
    points = np.where(weights > 0, points / mean_radius[:, None, None, None], 0)
    depths = np.nan_to_num(depths - depths.mean(-1, keepdims=True)) / _DEPTH_UNIT_M
    features = np.concatenate([points, weights, depths[..., None]], -1)
    return features.reshape(len(points), -1).astype(np.float32)


def _lift_rays(
    rays: Points3D,
    confidence: Float[np.ndarray, "T 12"],
    time: Times,
    estimate: Points3D | None = None,
    network: File = WEIGHTS_FILE,
) -> tuple[Points3D, Float[np.ndarray, "T 12"]]:
    """Run the network on a whole sequence.

    `rays` lead from the camera to the joints. The person has the size of `estimate`, or of an
    average adult. The inputs may be NaN in some frames, but not in all.

    Returns:
        The 12 joints relative to their centroid, and their expected errors, both in m.
    """
    detected = is_finite(rays)
    has_keypoints = detected.any(-1)
    confidence = np.where(detected, confidence, 0).astype(np.float32)
    points, _ = project_to_virtual_camera(np.where(detected[..., None], rays, 0), confidence)
    if estimate is None:
        has_depths = np.ones(len(time), bool)
        size = AVERAGE_SIZE_M
        depths = np.full((*confidence.shape, 1), np.nan)
    else:
        has_depths = np.isfinite(estimate).all((1, 2))
        # In frames without keypoints, the estimate is only interpolated.
        size = float(np.median(compute_body_size(estimate[has_depths & has_keypoints])))
        depths = estimate[has_depths][..., 2:] * (AVERAGE_SIZE_M / size)

    joints = np.zeros(rays.shape, np.float32)
    errors = np.zeros(confidence.shape, np.float32)
    keypoint_samples = time[has_keypoints], points[has_keypoints], confidence[has_keypoints]
    depth_samples = time[has_depths], depths, np.ones(depths.shape[:2], np.float32)
    for start in range(0, len(time), _BATCH_FRAMES):
        batch = slice(start, start + _BATCH_FRAMES)
        xy, weights = _sample_windows(time[batch], *keypoint_samples)
        z, _ = _sample_windows(time[batch], *depth_samples)
        joints[batch], errors[batch] = _run_augmented(xy, weights, z[..., 0], network)
    return size / AVERAGE_SIZE_M * joints, size / AVERAGE_SIZE_M * errors


def _run_augmented(
    points: Pixels, confidence: _WindowValues, depths: _WindowValues, network: File
) -> tuple[Float[np.ndarray, "n 12 3"], Float[np.ndarray, "n 12"]]:
    """Run the network four times: mirrored or not, with depths or without.

    The errors of the runs differ, so their mean is more accurate than each of them.

    Returns:
        The mean joints and the mean expected errors, m.
    """
    joints, errors = [], []
    for order, x_sign in [(range(_N_JOINTS), 1), (MIRROR, -1)]:
        for z in (depths, np.nan * depths):
            features = compute_features(
                points[:, :, order] * [x_sign, 1], confidence[:, :, order], z[:, :, order]
            )
            run_joints, run_errors = _run_network(features, network)
            joints.append(run_joints[:, order] * [x_sign, 1, 1])
            errors.append(run_errors[:, order])
    return np.mean(joints, axis=0), np.mean(errors, axis=0)


def _sample_windows(
    time: Times, sample_times: Values, values: Samples, weights: Float[np.ndarray, "n 12"]
) -> tuple[Float[np.ndarray, "T offsets 12 k"], _WindowValues]:
    """Interpolate weighted values, and their weights, at the time offsets around each frame."""
    query_times = time[:, None] + TIME_OFFSETS_S
    shape = (*query_times.shape, _N_JOINTS)
    first, last = np.searchsorted(sample_times, [query_times.min(), query_times.max()])
    near = slice(max(first - 1, 0), last + 1)
    sample_times, values, weights = sample_times[near], values[near], weights[near]
    weighted = resample_linear(weights[..., None] * values, sample_times, query_times.ravel())
    new_weights = resample_linear(weights[..., None], sample_times, query_times.ravel())
    new_values = weighted / np.maximum(new_weights, 1e-6)
    return new_values.reshape(*shape, -1), new_weights.reshape(shape)


def _run_network(
    features: Float[np.ndarray, "n features"], file: File = WEIGHTS_FILE
) -> tuple[Float[np.ndarray, "n 12 3"], Float[np.ndarray, "n 12"]]:
    """Compute joints and their expected errors (m), like `Network` in training/train_lifter.py."""
    with blame_model():
        first, *hidden, last = _load_layers(file, read_state(file), features.shape[1])
    x = _gelu(first(features))
    for linear_1, linear_2 in zip(hidden[::2], hidden[1::2], strict=True):
        x = x + linear_2(_gelu(linear_1(_layer_norm(x))))
    x = last(_layer_norm(x))
    joints, log_errors = x[:, : 3 * _N_JOINTS], x[:, 3 * _N_JOINTS :]
    return joints.reshape(-1, _N_JOINTS, 3), np.exp(log_errors)


@cache
def _load_layers(file: File, _state: object, n_features: int) -> list[Callable[..., np.ndarray]]:
    """Load the linear layers of a network, in order. An edit gives the file another state."""
    arrays = list(read_npz(file).values())
    fits = len(arrays) >= 4 and arrays[0].shape[1:] == (n_features,)
    check(fits, file, "not the weights of this network", "training/train_lifter.py writes them")
    arrays = [array.astype(np.float32) for array in arrays]
    pairs = zip(arrays[::2], arrays[1::2], strict=True)
    return [lambda x, weight=weight, bias=bias: x @ weight.T + bias for weight, bias in pairs]


def _layer_norm(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Normalise each row to mean 0 and variance 1."""
    x = x - x.mean(-1, keepdims=True)
    return x / np.sqrt((x**2).mean(-1, keepdims=True) + 1e-5)


def _gelu(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Apply the GELU activation in its tanh approximation (Hendrycks and Gimpel 2016)."""
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x * x * x)))
