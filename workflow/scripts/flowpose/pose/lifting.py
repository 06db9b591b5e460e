"""A person's pose in space from their joints in the image, by a small network.

The network learned from motion capture how people move. It sees how the joints move in the image
for 1.6 s, and the pose of another estimator if there is one. It works with NumPy alone.
docs/lifter.md tells how exact it is, and how it was trained.

All joints here are the first 12 of METRO_14: those without neck and head.
"""

from functools import cache
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.errors import check
from flowpose.npz import read_npz
from flowpose.pose.skeletons import LENGTH_BONES, MIRRORED

# The moments at which the network sees the joints, s from the frame whose pose it tells.
MOMENTS_S = np.array([-0.8, -0.4, -0.2, -0.1, 0, 0.1, 0.2, 0.4, 0.8], np.float32)
MIRROR = list(MIRRORED[:12])
# The bones between the 12 joints add up to this in an average adult, m.
AVERAGE_SIZE_M = 4.55
_STARTS, _ENDS = np.array([bone for bone in LENGTH_BONES if max(bone) < len(MIRROR)]).T
# The network gets depths in this unit, m. They are then as large as its other numbers.
_DEPTH_UNIT_M = 0.25
WEIGHTS = Path(__file__).with_suffix(".npz")


def lift(
    rays: Float[np.ndarray, "T 12 3"],
    confidence: Float[np.ndarray, "T 12"],
    time: Float[np.ndarray, "T"],
    estimate: Float[np.ndarray, "T 12 3"] | None = None,
    network: Path | str = WEIGHTS,
) -> tuple[Float[np.ndarray, "T 12 3"], Float[np.ndarray, "T 12"]]:
    """A person's pose in each frame of a video.

    Args:
        rays: directions from the camera to the joints, of any length; x right, y down, z forward.
            NaN where a joint was not found. At least one frame needs joints.
        confidence: 0 to 1.
        time: s, rising, with any frame rate.
        estimate: poses from another estimator, for example MediaPipe, to combine with the
            network's knowledge; m, in the axes of a camera that points at the person. NaN in
            frames without a pose; at least one needs one.
        network: the file with the weights, from training/train_lifter.py.

    Returns:
        The joints around their middle in the axes of a camera that points at the person, m; the
        person has the size of `estimate`, or that of an average adult. And the distance to the
        true joint that the network expects, m.

    Raises:
        InputError: the file does not have the weights of this network.
    """
    found = np.isfinite(rays).all(-1)
    seen = np.where(found, confidence, 0).astype(np.float32)
    points, _ = in_pointing_camera(np.where(found[..., None], rays, 0).astype(np.float32), seen)
    known = found.any(-1)
    points, seen = _at_moments(time, time[known], points[known], seen[known])
    depths, size = np.full(seen.shape, np.nan, np.float32), AVERAGE_SIZE_M
    if estimate is not None:
        known = np.isfinite(estimate).all((1, 2))
        size = float(np.median(body_size(estimate[known])))
        depth = estimate[known][..., 2:] * (AVERAGE_SIZE_M / size)
        depths = _at_moments(time, time[known], depth, np.ones(depth.shape[:2]))[0][..., 0]
    joints, error = _network(features(points, seen, depths), network)
    mirrored = features(points[:, :, MIRROR] * [-1, 1], seen[:, :, MIRROR], depths[:, :, MIRROR])
    joints_2, error_2 = _network(mirrored, network)
    joints = (joints + joints_2[:, MIRROR] * [-1, 1, 1]) / 2
    scale = size / AVERAGE_SIZE_M
    return scale * joints, scale * (error + error_2[:, MIRROR]) / 2


def body_size(joints: Float[np.ndarray, "*batch 12 3"]) -> Float[np.ndarray, "*batch"]:
    """The sum of the lengths of the bones between the joints."""
    return np.linalg.norm(joints[..., _STARTS, :] - joints[..., _ENDS, :], axis=-1).sum(-1)


def in_pointing_camera(
    rays: Float[np.ndarray, "*batch 12 3"], seen: Float[np.ndarray, "*batch 12"]
) -> tuple[Float[np.ndarray, "*batch 12 2"], Float[np.ndarray, "*batch 3 3"]]:
    """Joints in the image of a camera that points at the person, with a focal length of 1.

    Args:
        seen: the joints' weights for their middle.

    Returns:
        The joints, and the smallest rotations that take the camera's axes to the new ones.
    """
    middle = (seen[..., None] * rays).sum(-2) + np.array([0, 0, 1e-6], rays.dtype)
    x, y, z = np.moveaxis(middle / np.linalg.norm(middle, axis=-1, keepdims=True), -1, 0)
    k = 1 / (1 + z)
    rows = [1 - x * x * k, -x * y * k, -x], [-x * y * k, 1 - y * y * k, -y], [x, y, z]
    turn = np.stack([np.stack(row, -1) for row in rows], -2)
    turned = rays @ np.swapaxes(turn, -1, -2)
    return turned[..., :2] / np.maximum(turned[..., 2:], 1e-3), turn


def features(
    points: Float[np.ndarray, "n moments 12 2"],
    seen: Float[np.ndarray, "n moments 12"],
    depths: Float[np.ndarray, "n moments 12"],
) -> Float[np.ndarray, "n features"]:
    """The numbers that the network gets.

    Args:
        points: from `in_pointing_camera`.
        seen: confidence; 0 for a joint that was not found.
        depths: from another estimator, m, for a person of average size; NaN where not known.
    """
    weights = seen[..., None]
    middle = (weights * points).sum(-2, keepdims=True) / (weights.sum(-2, keepdims=True) + 1e-6)
    points = points - middle
    radius = np.sqrt((points**2).sum(-1))
    size = (radius * seen).sum((1, 2)) / (seen.sum((1, 2)) + 1e-6) + 1e-9
    points = np.where(weights > 0, points / size[:, None, None, None], 0)
    depths = np.nan_to_num(depths - depths.mean(-1, keepdims=True)) / _DEPTH_UNIT_M
    every = np.concatenate([points, weights, depths[..., None]], -1)
    return every.reshape(len(points), -1).astype(np.float32)


def _at_moments(
    time: Float[np.ndarray, "T"],
    known: Float[np.ndarray, "n"],
    values: Float[np.ndarray, "n 12 k"],
    weights: Float[np.ndarray, "n 12"],
) -> tuple[Float[np.ndarray, "T moments 12 k"], Float[np.ndarray, "T moments 12"]]:
    """Values around each frame, and their weights, interpolated between those at known times.

    Before the first and after the last, these are repeated.
    """
    moments = np.clip(time[:, None] + MOMENTS_S, known[0], known[-1])
    after = np.searchsorted(known, moments)
    before = np.maximum(after - 1, 0)
    step = np.where(after > before, known[after] - known[before], 1)
    part = ((moments - known[before]) / step)[..., None]
    first, second = (1 - part) * weights[before], part * weights[after]
    total = first + second
    mean = first[..., None] * values[before] + second[..., None] * values[after]
    mean = mean / np.maximum(total, 1e-6)[..., None]
    return mean.astype(np.float32), total.astype(np.float32)


@cache
def _layers(
    file: Path | str,
) -> list[tuple[Float[np.ndarray, "outputs inputs"], Float[np.ndarray, "outputs"]]]:
    """The weights and biases of the network's layers."""
    arrays = list(read_npz(file).values())
    fits = len(arrays) >= 4 and arrays[0].shape[1:] == (len(MOMENTS_S) * len(MIRROR) * 4,)
    check(fits, file, "not the weights of this network", "training/train_lifter.py writes them")
    arrays = [array.astype(np.float32) for array in arrays]
    return list(zip(arrays[::2], arrays[1::2], strict=True))


def _network(
    x: Float[np.ndarray, "n features"], file: Path | str = WEIGHTS
) -> tuple[Float[np.ndarray, "n 12 3"], Float[np.ndarray, "n 12"]]:
    """Joints and their expected errors, m. `Network` in training/train_lifter.py is the same."""
    first, *inner, last = _layers(file)
    x = _gelu(_linear(x, first))
    for one, two in zip(inner[::2], inner[1::2], strict=True):
        x = x + _linear(_gelu(_linear(_normal(x), one)), two)
    x = _linear(_normal(x), last)
    return x[:, :36].reshape(-1, 12, 3), np.exp(x[:, 36:])


def _linear(
    x: Float[np.ndarray, "n inputs"],
    layer: tuple[Float[np.ndarray, "outputs inputs"], Float[np.ndarray, "outputs"]],
) -> Float[np.ndarray, "n outputs"]:
    weight, bias = layer
    return x @ weight.T + bias


def _normal(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    x = x - x.mean(-1, keepdims=True)
    return x / np.sqrt((x**2).mean(-1, keepdims=True) + 1e-5)


def _gelu(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x**3)))
