"""Lengths, directions and axes of joints. Missing points are NaN."""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Points3D, Transform, Vectors
from flowpose.geometry.skeletons import HIPS, LENGTH_BONES


def norm(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n"]:
    """Compute the Euclidean norm along the last axis, from shape (..., d) to (...)."""
    return np.asarray(np.linalg.norm(vectors, axis=-1))


def normalize(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n d"]:
    """Scale vectors of shape (..., d) to unit length. Zero vectors become NaN."""
    length = norm(vectors)[..., None]
    return vectors / np.where(length > 0, length, np.nan)


def is_finite(points: Float[np.ndarray, "*n d"]) -> Bool[np.ndarray, "*n"]:
    """Tell which points have only finite coordinates, from shape (..., d) to (...)."""
    return np.asarray(np.isfinite(points).all(-1))


def mask_points(
    points: Float[np.ndarray, "*n d"], keep: Bool[np.ndarray, "*#n"]
) -> Float[np.ndarray, "*n d"]:
    """Copy points of shape (..., d), with NaN where `keep` is false. It is broadcast to (...)."""
    return np.where(keep[..., None], points, np.nan)


def bone_lengths(
    joints: Float[np.ndarray, "*n J 3"], bones: Sequence = LENGTH_BONES
) -> Float[np.ndarray, "*n bone"]:
    """Compute the lengths (..., len(bones)) between pairs of joints (..., J, 3), in their unit."""
    starts, ends = np.array(bones).T
    return norm(joints[..., starts, :] - joints[..., ends, :])


def left_to_right(joints: Points3D, pair: Sequence[int]) -> Vectors:
    """Compute the vector (T, 3) from the left joint of a pair to the right one, not normalized.

    `joints` has the shape (T, J, 3). `pair` has the index of the right joint first, as HIPS does.
    """
    return joints[:, pair[0]] - joints[:, pair[1]]


def orthonormal_axes(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Build a right-handed orthonormal basis from two vectors.

    Args:
        first: The direction of the x axis, shape (T, 3).
        second: A vector in the xy plane, on the side of positive y, shape (T, 3).

    Returns:
        Matrices whose rows are the x, y and z axes, shape (T, 3, 3). Undefined axes are NaN.
    """
    x_axis = normalize(first)
    z_axis = normalize(np.cross(first, second))
    return np.stack([x_axis, np.cross(z_axis, x_axis), z_axis], axis=1)


def body_axes(up: Vectors, right: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Build the axes of a body segment in the convention of the ISB (Wu et al. 2002).

    Args:
        up: The exact direction of the y axis, shape (T, 3).
        right: The approximate direction of the z axis, shape (T, 3).

    Returns:
        Matrices whose rows point forward, up and to the right, shape (T, 3, 3).
    """
    return np.roll(orthonormal_axes(up, right), 1, axis=1)


def transform_points(
    points: Float[np.ndarray, "*n 3"], transform: Transform
) -> Float[np.ndarray, "*n 3"]:
    """Apply a rigid transform (4, 4) for homogeneous column vectors to points of shape (..., 3)."""
    return points @ transform[:3, :3].T + transform[:3, 3]


def root_relative(joints: Float[np.ndarray, "*T J 3"]) -> Float[np.ndarray, "*T J 3"]:
    """Centre poses of METRO_14 or WITH_FEET on the midpoint of the hips, shape (..., J, 3)."""
    return joints - joints[..., HIPS, :].mean(-2, keepdims=True)


def person_height(joints: Float[np.ndarray, "T K 2"]) -> float:
    """Estimate the height of a person in the image.

    This is the median over the frames of the longer side of the joints' bounding box. So a person
    who sometimes stoops has their standing height.

    Args:
        joints: Positions in px, shape (T, K, 2). Missing joints are ignored.

    Returns:
        The height in px. It is NaN if no joint is valid, or if all are at one point.
    """
    valid = is_finite(joints)
    points = mask_points(joints, valid)[valid.any(1)]
    if not len(points):
        return float("nan")
    height = float(np.median((np.nanmax(points, axis=1) - np.nanmin(points, axis=1)).max(1)))
    return height if height > 0 else float("nan")


def subtract_mean(values: Float[np.ndarray, "*n"], axis: int) -> Float[np.ndarray, "*n"]:
    """Centre values on their mean along an axis, ignoring NaN."""
    n_valid = np.isfinite(values).sum(axis, keepdims=True)
    return values - np.nansum(values, axis, keepdims=True) / np.maximum(n_valid, 1)


def measure_person_size(points: Float[np.ndarray, "*n J 2"]) -> Float[np.ndarray, "*n"]:
    """Measure the diagonal of the bounding box of the finite joints, px."""
    return norm(np.nanmax(points, axis=-2) - np.nanmin(points, axis=-2))


def fit_similarity(
    source: Float[np.ndarray, "*batch n 3"], target: Float[np.ndarray, "*batch n 3"]
) -> Float[np.ndarray, "*batch 3 3"]:
    """Fit a scaled rotation about the origin by least squares (Umeyama, PAMI 1991).

    Args:
        source: Finite points, shape (..., n, 3). A point at the origin does not count.
        target: Where they should be, in the same form.

    Returns:
        Matrices M of shape (..., 3, 3), so that `source @ M` is near the target.
    """
    u, singular_values, vt = np.linalg.svd(source.mT @ target)
    # Flip the last axis where the best orthogonal matrix would be a reflection.
    signs = np.where(np.linalg.det(u @ vt)[..., None] < 0, [1, 1, -1], 1)
    squared_norm = (source**2).sum((-2, -1))
    scale = (singular_values * signs).sum(-1) / np.where(squared_norm > 0, squared_norm, 1)
    return np.asarray(scale[..., None, None] * (u * signs[..., None, :]) @ vt)
