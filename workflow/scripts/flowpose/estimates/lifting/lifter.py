"""Lifting 2D keypoints to a 3D pose with a small neural network, implemented in NumPy.

The network is a multilayer perceptron with residual blocks that was trained on motion capture. Its
input is a window of 1.6 s of keypoints around a frame and, if available, the depths from another
estimator. Its output is the 12 joints of the arms and legs in that frame, with an expected error
for each joint. `lift_pose` is the entry point. The other public functions are shared with the
training, in training/train_lifter.py. docs/explanations/lifter.md describes the training and the
accuracy.

The network works in a *virtual camera*, which has the position of the real camera but looks
straight at the person. So its input does not depend on where in the image the person is.
"""

from collections.abc import Callable
from functools import cache
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Joints2D, Joints3D, Pixels, Points3D, Times, Values, Weights
from flowpose.errors import ModelError, check, reraise_as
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
from flowpose.io.storage.hashes import read_state

WEIGHTS_FILE = Path(__file__).with_suffix(".npz")
# The network predicts the joints of the limbs, but not neck and head, the last two of METRO_14.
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
# The errors in x, y and z that are assumed for a given estimate, such as MediaPipe's, when it is
# averaged with the network's prediction. They are larger than the real errors, because the network
# has already seen the estimate.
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
    """Estimate a 3D pose from 2D keypoints with the lifting network, or correct a given 3D pose.

    A small neural network predicts the 3D joints of the arms and legs from 1.6 s of keypoints
    around each frame. The neck is placed midway between the shoulders, and the head extends the
    line of the trunk.

    If a 3D pose is given as `estimate`, the network also receives its depths. The prediction is
    then averaged with `estimate`, weighted by inverse variance. The offset from the neck to the
    head is copied from `estimate`.

    Args:
        keypoints: flowpose's 14 body joints (`METRO_14`) in pixels, shape (T, 14, 2); NaN where
            undetected.
        confidence: The confidence of each keypoint from 0 to 1, shape (T, 14).
        camera: The intrinsics of each frame.
        time: The time of each frame in seconds, shape (T,).
        estimate: A pose to correct, in metres and in the same axes as the result, shape (T, 14, 3).
            If None, gaps in the keypoints are interpolated, and the person gets the size of an
            average adult.
        network: The npz file with the network's weights. The default is the one that comes with
            flowpose.

    Returns:
        The joints relative to the midpoint of the hips in metres, shape (T, 14, 3). The axes are
        those of a virtual camera that is at the real camera's position and looks straight at the
        person.

    Raises:
        InputError: The file `network` does not hold weights of the lifting network.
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
    """Measure the size of a body as the summed length of its bones, which posture hardly changes.

    The sum covers the bones of the arms and legs, the lines between the hips and between the
    shoulders, and both sides of the trunk. An average adult has 4.55 m.

    Args:
        joints: The 12 joints of the arms and legs in metres, shape (..., 12, 3).

    Returns:
        The size in metres, shape (...).
    """
    return bone_lengths(joints, [bone for bone in LENGTH_BONES if max(bone) < _N_JOINTS]).sum(-1)


def project_to_virtual_camera(
    rays: Float[np.ndarray, "*batch 12 3"], confidence: Float[np.ndarray, "*batch 12"]
) -> tuple[Float[np.ndarray, "*batch 12 2"], Float[np.ndarray, "*batch 3 3"]]:
    """Project joints into a virtual camera that is rotated to look straight at their centroid.

    The virtual camera has the position of the real one and a focal length of 1. The projection
    removes the perspective distortion of a person who is off the centre of the image.

    Args:
        rays: The directions from the real camera to the joints, in its axes, shape (..., 12, 3).
        confidence: The weight of each joint in the centroid, shape (..., 12).

    Returns:
        The 2D joints in the virtual camera, shape (..., 12, 2), and the rotation from the axes of
        the real camera to those of the virtual one, shape (..., 3, 3).
    """
    # The small addition makes the camera look straight ahead if there is no joint.
    direction = (confidence[..., None] * rays).sum(-2) + np.array([0, 0, 1e-6], rays.dtype)
    rotation = look_at_rotation(direction)
    rotated = rays @ rotation.mT
    return rotated[..., :2] / np.maximum(rotated[..., 2:], 1e-3), rotation


def compute_features(
    points: Pixels, confidence: _WindowValues, depths: _WindowValues
) -> Float[np.ndarray, "n features"]:
    """Build the input vectors of the lifting network from temporal windows of 2D keypoints.

    Each of the n windows holds the 12 joints of the arms and legs at 9 moments around one frame. At
    each moment, the mean over the joints is subtracted from the keypoints and from the depths. The
    keypoints of a window are then divided by their mean distance from that centre. So the features
    depend neither on the person's position nor on their distance from the camera.

    Args:
        points: The 2D joints in a virtual camera that looks at the person, as
            `project_to_virtual_camera` returns them, shape (n, 9, 12, 2).
        confidence: The confidence of each joint from 0 to 1, shape (n, 9, 12).
        depths: The joints' z coordinates from a separate 3D pose estimator, shape (n, 9, 12), or
            NaN if there are none. They are in metres, after scaling the person to an average body
            size.

    Returns:
        The normalised x, y, confidence and depth of each joint at each time, flattened to shape (n,
        432).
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
    """Predict a person's 3D arm and leg joints in all frames, with the 2D-to-3D lifting network.

    `rays` and `estimate` may be NaN in some frames, but not in all.

    Args:
        rays: The directions from the camera to the 12 joints of the limbs, shape (T, 12, 3).
        confidence: The confidence of each joint from 0 to 1.
        time: The time of each frame in seconds.
        estimate: The same joints as a 3D pose estimator has predicted them, in metres, shape (T,
            12, 3). They supply depths and the person's size. If None, the person has the size of an
            average adult.
        network: The npz file with the network's weights.

    Returns:
        The joints relative to their centroid, in the axes of a camera that looks at the person,
        shape (T, 12, 3), and their expected errors, shape (T, 12). Both are in metres.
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
    """Run the 2D-to-3D lifting network with test-time augmentation, and average its predictions.

    The network runs four times: on the original and on the left/right mirrored keypoints, each with
    and without `depths`. These are the joints' depths according to another 3D pose estimator.

    Returns:
        The mean 3D joints and the mean of their expected errors, in metres for a person of average
        size.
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
    """Interpolate per-joint values at 9 moments around each frame, as the lifting network's input.

    The interpolation is linear and weighted, so a sample with the weight 0 has no influence on the
    values.

    Args:
        time: The times of the T frames at the centres of the windows, in seconds.
        sample_times: The increasing times of the n samples, in seconds.
        values: The samples, such as 2D keypoints or depths, shape (n, 12, k).
        weights: The confidence of each sample, shape (n, 12).

    Returns:
        The interpolated values, shape (T, 9, 12, k), and the interpolated weights, shape (T, 9,
        12).
    """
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
    """Run the forward pass of the lifting network on input vectors, with the weights in `file`.

    This is the NumPy version of the PyTorch model `Network` in training/train_lifter.py.

    Returns:
        The 12 limb joints in 3D and the expected error of each, in metres for a person of average
        size.
    """
    with reraise_as(ModelError):
        first, *hidden, last = _load_layers(file, read_state(file), features.shape[1])
    x = _gelu(first(features))
    for linear_1, linear_2 in zip(hidden[::2], hidden[1::2], strict=True):
        x = x + linear_2(_gelu(linear_1(_layer_norm(x))))
    x = last(_layer_norm(x))
    joints, log_errors = x[:, : 3 * _N_JOINTS], x[:, 3 * _N_JOINTS :]
    return joints.reshape(-1, _N_JOINTS, 3), np.exp(log_errors)


@cache
def _load_layers(file: File, _state: object, n_features: int) -> list[Callable[..., np.ndarray]]:
    """Load the linear layers of the lifting network from an npz file, and cache them.

    Args:
        file: The npz file, which holds the weight and the bias of each layer in order.
        _state: The file's size and dates. This argument is only part of the cache's key, so that an
            edited file is loaded again.
        n_features: The number of inputs that the first layer must have.

    Returns:
        One function for each layer, which computes x @ weight.T + bias.

    Raises:
        InputError: The file cannot be read, or its arrays do not fit the network.
    """
    arrays = list(read_npz(file).values())
    fits = len(arrays) >= 4 and arrays[0].shape[1:] == (n_features,)
    remedy = "use a file that training/train_lifter.py wrote, or set the refinement's network: true"
    check(fits, file, "the file does not hold weights of the lifting network", remedy)
    arrays = [array.astype(np.float32) for array in arrays]
    pairs = zip(arrays[::2], arrays[1::2], strict=True)
    return [lambda x, weight=weight, bias=bias: x @ weight.T + bias for weight, bias in pairs]


def _layer_norm(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Apply layer normalisation without learned parameters: mean 0 and variance 1 in each row."""
    x = x - x.mean(-1, keepdims=True)
    return x / np.sqrt((x**2).mean(-1, keepdims=True) + 1e-5)


def _gelu(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Apply the GELU activation in its tanh approximation (Hendrycks and Gimpel 2016)."""
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x * x * x)))
