"""A person's pose in space from their joints in the image, by a small network.

The network learned from motion capture how people move. It sees how the joints move in the image
for 1.6 s, and the pose of another estimator if there is one. It works with NumPy alone.
docs/lifter.md tells how exact it is, and how it was trained.
"""

from collections.abc import Callable
from functools import cache
from itertools import product
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Joints2D, Joints3D, Pixels, Points3D, Times, Values, Weights
from flowpose.errors import check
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

# The moments at which the network sees the joints, s from the frame whose pose it tells.
MOMENTS_S = np.array([-0.8, -0.4, -0.2, -0.1, 0, 0.1, 0.2, 0.4, 0.8], np.float32)
MIRROR = MIRRORED[:12]
# The bones between the 12 joints add up to this in an average adult, m.
AVERAGE_SIZE_M = 4.55
# The network gets depths in this unit, m. They are then as large as its other numbers.
_DEPTH_UNIT_M = 0.25
# The network gets this many frames at a time, which limits the memory.
_BATCH = 2000
AtMoments = Float[np.ndarray, "frames moments 12"]
WEIGHTS_FILE = Path(__file__).with_suffix(".npz")
# The network does not know neck and head, the last two joints.
_N = 12
# If the network expects this error, m, MediaPipe's joint counts as much as its own. This is more
# than MediaPipe's usual error, because the network has already used MediaPipe's depths.
_ESTIMATE_M = 0.15


def lift(
    rays: Points3D,
    confidence: Float[np.ndarray, "T 12"],
    time: Times,
    estimate: Points3D | None = None,
    network: File = WEIGHTS_FILE,
) -> tuple[Points3D, Float[np.ndarray, "T 12"]]:
    """The joints around their middle, and the errors that the network expects, m.

    `rays` lead from the camera to the joints. The person has the size of `estimate`, or of an
    average adult. Its inputs may have gaps, but not in all frames. See `lift_pose` for the rest.
    """
    found = is_finite(rays)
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
        # The mean over the joints and their mirror image, with the given depths and without. Their
        # errors differ, so the mean is nearer to the truth than each.
        for (order, side), depths in product([(range(_N), 1), (MIRROR, -1)], [z, np.nan * z]):
            x = features(xy[:, :, order] * [side, 1], sure[:, :, order], depths[:, :, order])
            pose, expected = _network(x, network)
            joints[part] += pose[:, order] * [side, 1, 1] / 4
            error[part] += expected[:, order] / 4
    return size / AVERAGE_SIZE_M * joints, size / AVERAGE_SIZE_M * error


def body_size(joints: Float[np.ndarray, "*batch 12 3"]) -> Float[np.ndarray, "*batch"]:
    """The sum of the lengths of the bones between the joints."""
    return bone_lengths(joints, [bone for bone in LENGTH_BONES if max(bone) < _N]).sum(-1)


def in_pointing_camera(
    rays: Float[np.ndarray, "*batch 12 3"], seen: Float[np.ndarray, "*batch 12"]
) -> tuple[Float[np.ndarray, "*batch 12 2"], Float[np.ndarray, "*batch 3 3"]]:
    """Joints in a camera with a focal length of 1 that points at their middle; and its axes."""
    turn = look_at_rotation((seen[..., None] * rays).sum(-2) + np.array([0, 0, 1e-6], rays.dtype))
    turned = rays @ turn.mT
    return turned[..., :2] / np.maximum(turned[..., 2:], 1e-3), turn


def features(points: Pixels, seen: AtMoments, depths: AtMoments) -> Float[np.ndarray, "n features"]:
    """The network's input, from `in_pointing_camera`, confidences, and another estimator's depths.

    The depths are in m for a person of average size, or NaN.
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
    time: Times, known: Values, values: Samples, weights: Float[np.ndarray, "n 12"]
) -> tuple[Float[np.ndarray, "T moments 12 k"], AtMoments]:
    """Values around each frame, and their weights, interpolated between those at known times."""
    moments, weights = time[:, None] + MOMENTS_S, weights[..., None]
    total, weight = (
        resample_linear(of, known, moments.ravel()) for of in (weights * values, weights)
    )
    mean = (total / np.maximum(weight, 1e-6)).reshape(*moments.shape, _N, -1)
    return mean, weight.reshape(*moments.shape, _N)


@cache
def _layers(file: File) -> list[Callable[..., np.ndarray]]:
    """The linear layers of the network."""
    arrays = list(read_npz(file).values())
    fits = len(arrays) >= 4 and arrays[0].shape[1:] == (len(MOMENTS_S) * len(MIRROR) * 4,)
    check(fits, file, "not the weights of this network", "training/train_lifter.py writes them")
    arrays = [array.astype(np.float32) for array in arrays]
    pairs = zip(arrays[::2], arrays[1::2], strict=True)
    return [lambda x, weight=weight, bias=bias: x @ weight.T + bias for weight, bias in pairs]


def _network(
    x: Float[np.ndarray, "n features"], file: File = WEIGHTS_FILE
) -> tuple[Float[np.ndarray, "n 12 3"], Float[np.ndarray, "n 12"]]:
    """Joints and their expected errors, m. `Network` in training/train_lifter.py is the same."""
    first, *inner, last = _layers(file)
    x = _gelu(first(x))
    for one, two in zip(inner[::2], inner[1::2], strict=True):
        x = x + two(_gelu(one(_normal(x))))
    x = last(_normal(x))
    return x[:, :36].reshape(-1, 12, 3), np.exp(x[:, 36:])


def _normal(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    x = x - x.mean(-1, keepdims=True)
    return x / np.sqrt((x**2).mean(-1, keepdims=True) + 1e-5)


def _gelu(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x * x * x)))


def lift_pose(
    detections: Joints2D,
    weights: Weights,
    camera: PinholeCamera,
    time: Times,
    estimate: Joints3D | None = None,
    network: File = WEIGHTS_FILE,
) -> Joints3D:
    """A person's pose relative to the hips, in the axes of a camera that points at the person.

    An `estimate` in these axes is corrected. Without one, gaps in the detections are interpolated.
    Raises an InputError if the file `network` does not have the weights of this network.
    """
    rays = np.pad(camera.unproject(detections[:, :_N]), ((0, 0), (0, 0), (0, 1)), constant_values=1)
    if estimate is None:
        both = fill_gaps(mask_points(np.dstack([rays, weights[:, :_N]]), weights[:, :_N] > 0), time)
        joints, _ = lift(both[..., :3], both[..., 3], time, None, network)
    else:
        known = estimate[:, :_N] - estimate[:, :_N].mean(1, keepdims=True)
        joints, error = lift(rays, weights[:, :_N], time, estimate[:, :_N], network)
        # Both poses count by how sure they are.
        part = _ESTIMATE_M**2 / (_ESTIMATE_M**2 + error**2)
        joints = known + part[..., None] * (joints - known)
    joints = root_relative(joints)
    neck = joints[:, SHOULDERS].mean(1)
    head = HEAD_ABOVE_NECK * neck if estimate is None else estimate[:, HEAD] - estimate[:, NECK]
    return np.concatenate([joints, neck[:, None], (neck + head)[:, None]], axis=1)
