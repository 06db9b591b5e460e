"""Lengths, directions and axes in a pose."""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Points3D, Vectors
from flowpose.geometry.skeletons import HIPS, LENGTH_BONES


def norm(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n"]:
    """The lengths of vectors."""
    return np.asarray(np.linalg.norm(vectors, axis=-1))


def normalize(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n d"]:
    """Vectors of length 1; NaN where they have no length."""
    length = norm(vectors)[..., None]
    return vectors / np.where(length > 0, length, np.nan)


def is_finite(points: Float[np.ndarray, "*n d"]) -> Bool[np.ndarray, "*n"]:
    """Which points are finite."""
    return np.asarray(np.isfinite(points).all(-1))


def mask_points(
    points: Float[np.ndarray, "*n d"], kept: Bool[np.ndarray, "*#n"]
) -> Float[np.ndarray, "*n d"]:
    """Some points, with NaN in place of the others."""
    return np.where(kept[..., None], points, np.nan)


def bone_lengths(
    joints: Float[np.ndarray, "*n J 3"], bones: Sequence = LENGTH_BONES
) -> Float[np.ndarray, "*n bone"]:
    """The distances between pairs of joints."""
    starts, ends = np.array(bones).T
    return norm(joints[..., starts, :] - joints[..., ends, :])


def left_to_right(joints: Points3D, pair: Sequence[int]) -> Vectors:
    """The line from the left joint of a pair, such as HIPS, to the right one."""
    return joints[:, pair[0]] - joints[:, pair[1]]


def orthonormal_axes(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Right-handed axes as rows: along the first vector, toward the second, and across both."""
    along, across = normalize(first), normalize(np.cross(first, second))
    return np.stack([along, np.cross(across, along), across], axis=1)


def body_axes(up: Vectors, right: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """ISB's axes of a part of the body, as rows: forward, exactly along `up`, and to the right."""
    return np.roll(orthonormal_axes(up, right), 1, axis=1)


def root_relative(joints: Float[np.ndarray, "*T J 3"]) -> Float[np.ndarray, "*T J 3"]:
    """METRO_14 joints relative to the middle of the hips."""
    return joints - joints[..., HIPS, :].mean(-2, keepdims=True)


def person_height(joints: Float[np.ndarray, "T K 2"]) -> float:
    """The height of a person, px: the median over frames of the longer side of the joints' box.

    With the median, a person who sometimes stoops has the height of one who stands. Unknown joints
    (NaN) are ignored. The result is NaN if no joint is known, or all are at one point.
    """
    sides = [np.ptp(of[is_finite(of)], axis=0).max() for of in joints if is_finite(of).any()]
    height = float(np.median(sides)) if sides else 0.0
    return height if height > 0 else float("nan")


def subtract_mean(values: Float[np.ndarray, "*n"], axis: int) -> Float[np.ndarray, "*n"]:
    """Values minus the mean of the known ones along an axis."""
    count = np.isfinite(values).sum(axis, keepdims=True)
    return values - np.nansum(values, axis, keepdims=True) / np.maximum(count, 1)
