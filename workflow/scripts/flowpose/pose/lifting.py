"""A person's pose in space from their joints in the image, by a small network.

The network learned from motion capture how people move. It sees how the joints move in the image
for 1.6 s, and the pose of another estimator if there is one. It works with NumPy alone.
docs/lifter.md tells how exact it is, and how it was trained.

It knows the first 12 joints of METRO_14. `lifted` adds neck and head.
"""

from functools import cache
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Joints2D, Joints3D, Times, Values, Weights
from flowpose.errors import check
from flowpose.npz import read_npz
from flowpose.pose.camera import Camera
from flowpose.pose.skeletons import HEAD_ABOVE_NECK, HIPS, LENGTH_BONES, METRO_14, MIRRORED

# The moments at which the network sees the joints, s from the frame whose pose it tells.
MOMENTS_S = np.array([-0.8, -0.4, -0.2, -0.1, 0, 0.1, 0.2, 0.4, 0.8], np.float32)
MIRROR = list(MIRRORED[:12])
# The bones between the 12 joints add up to this in an average adult, m.
AVERAGE_SIZE_M = 4.55
_STARTS, _ENDS = np.array([bone for bone in LENGTH_BONES if max(bone) < len(MIRROR)]).T
# The network gets depths in this unit, m. They are then as large as its other numbers.
_DEPTH_UNIT_M = 0.25
# The network gets this many frames at a time, which limits the memory.
_BATCH = 2000
WEIGHTS = Path(__file__).with_suffix(".npz")
# The network does not know neck and head, the last two joints.
_N = 12
# If the network expects this error, m, MediaPipe's joint counts as much as its own. This is more
# than MediaPipe's usual error, because the network has already used MediaPipe's depths.
_ESTIMATE_M = 0.15
_NECK, _SHOULDERS = METRO_14.index["neck"], [METRO_14.index[f"{side}_shoulder"] for side in "rl"]


def lift(
    rays: Float[np.ndarray, "T 12 3"],
    confidence: Float[np.ndarray, "T 12"],
    time: Times,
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
    known, posed = found.any(-1), np.ones(len(time), bool)
    depth, size = np.full((*seen.shape, 1), np.nan), AVERAGE_SIZE_M
    if estimate is not None:
        posed = np.isfinite(estimate).all((1, 2))
        size = float(np.median(body_size(estimate[posed])))
        depth = estimate[posed][..., 2:] * (AVERAGE_SIZE_M / size)
    joints, error = np.zeros(rays.shape), np.zeros(seen.shape)
    for first in range(0, len(time), _BATCH):
        part = slice(first, first + _BATCH)
        xy, sure = _at_moments(time[part], time[known], points[known], seen[known])
        z = _at_moments(time[part], time[posed], depth, np.ones(depth.shape[:2]))[0][..., 0]
        # The mean of what the network sees in the joints and in their mirror image.
        for order, side in ((list(range(_N)), 1), (MIRROR, -1)):
            x = features(xy[:, :, order] * [side, 1], sure[:, :, order], z[:, :, order])
            pose, expected = _network(x, network)
            joints[part] += pose[:, order] * [side, 1, 1] / 2
            error[part] += expected[:, order] / 2
    return size / AVERAGE_SIZE_M * joints, size / AVERAGE_SIZE_M * error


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
    time: Times,
    known: Values,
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
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x * x * x)))


def lifted(
    detections: Joints2D,
    weights: Weights,
    camera: Camera,
    time: Times,
    estimate: Joints3D | None = None,
    network: Path | str = WEIGHTS,
) -> Joints3D:
    """A person's pose by a network that has learned from motion capture how people move.

    Args:
        detections: px of the frames; NaN where there is none.
        weights: of the detections, 0 to 1.
        time: of each frame, s.
        estimate: an estimate to correct, m, in the axes of a camera that points at the person.
            Without one, the person gets the size of an average adult, and joints that were not
            detected in some frames are interpolated.
        network: the file with its weights.

    Returns:
        M, relative to the hips, in the axes of a camera that points at the person.
    """
    rays = np.pad(camera.rays(detections[:, :_N]), ((0, 0), (0, 0), (0, 1)), constant_values=1)
    if estimate is None:
        joints, _ = lift(*_without_gaps(rays, weights[:, :_N], time), time, None, network)
    else:
        known = estimate[:, :_N] - estimate[:, :_N].mean(1, keepdims=True)
        joints, error = lift(rays, weights[:, :_N], time, estimate[:, :_N], network)
        # Both poses count by how sure they are.
        part = _ESTIMATE_M**2 / (_ESTIMATE_M**2 + error**2)
        joints = known + part[..., None] * (joints - known)
    joints = joints - joints[:, HIPS].mean(1, keepdims=True)
    neck = joints[:, _SHOULDERS].mean(1)
    head = HEAD_ABOVE_NECK * neck
    if estimate is not None:
        head = estimate[:, -1] - estimate[:, _NECK]
    return np.concatenate([joints, neck[:, None], (neck + head)[:, None]], axis=1)


def _without_gaps(
    rays: Float[np.ndarray, "T 12 3"], weights: Float[np.ndarray, "T 12"], time: Times
) -> tuple[Float[np.ndarray, "T 12 3"], Float[np.ndarray, "T 12"]]:
    """Interpolate joints, and their weights, over frames in which they were not detected."""
    values = np.dstack([rays, weights])
    for joint in values.transpose(1, 2, 0):
        known = np.isfinite(joint).all(0) & (joint[-1] > 0)
        if known.any():
            joint[:] = [np.interp(time, time[known], row[known]) for row in joint]
    return values[..., :3], values[..., 3]
