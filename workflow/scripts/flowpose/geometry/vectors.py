"""Small vector operations on joints: lengths, directions, axes, sizes and alignments.

Coordinates are always the last axis of an array, and missing points are NaN.
"""

from collections.abc import Sequence

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Points3D, Transform, Vectors
from flowpose.geometry.skeletons import HIPS, LENGTH_BONES


def norm(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n"]:
    """Compute the Euclidean length of vectors, from shape (..., d) to shape (...)."""
    return np.asarray(np.linalg.norm(vectors, axis=-1))


def normalize(vectors: Float[np.ndarray, "*n d"]) -> Float[np.ndarray, "*n d"]:
    """Scale vectors of shape (..., d) to unit length. A vector of length zero becomes NaN."""
    length = norm(vectors)[..., None]
    return vectors / np.where(length > 0, length, np.nan)


def is_finite(points: Float[np.ndarray, "*n d"]) -> Bool[np.ndarray, "*n"]:
    """Tell which points are valid, meaning that none of their coordinates is NaN or infinite.

    Points of shape (..., d) give a boolean array of shape (...).

    Examples:
        >>> is_finite(np.array([[1.0, 2.0], [np.nan, 2.0]])).tolist()
        [True, False]
    """
    return np.asarray(np.isfinite(points).all(-1))


def mask_points(
    points: Float[np.ndarray, "*n d"], keep: Bool[np.ndarray, "*#n"]
) -> Float[np.ndarray, "*n d"]:
    """Mark points as missing, by setting all their coordinates to NaN.

    Args:
        points: Positions, shape (..., d).
        keep: True for the points to keep. It is broadcast to the shape (...).

    Returns:
        A copy of the points, with NaN where `keep` is false.
    """
    return np.where(keep[..., None], points, np.nan)


def bone_lengths(
    joints: Float[np.ndarray, "*n J 3"], bones: Sequence = LENGTH_BONES
) -> Float[np.ndarray, "*n bone"]:
    """Compute the length of each bone of a 3D pose.

    Args:
        joints: Joint positions, shape (..., J, 3).
        bones: The two joint indices of each bone. The default is 15 body segments of flowpose's
            14-joint skeleton, `METRO_14`.

    Returns:
        The lengths in the unit of the joints, shape (..., len(bones)).
    """
    starts, ends = np.array(bones).T
    return norm(joints[..., starts, :] - joints[..., ends, :])


def left_to_right(joints: Points3D, pair: Sequence[int]) -> Vectors:
    """Compute the vector from a left joint to the matching right joint, such as across the hips.

    Args:
        joints: Joint positions, shape (T, J, 3).
        pair: The index of the right joint and then that of the left joint, as in `HIPS`.

    Returns:
        The vector in each frame, not normalised, shape (T, 3).
    """
    return joints[:, pair[0]] - joints[:, pair[1]]


def orthonormal_axes(first: Vectors, second: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Build a right-handed orthonormal coordinate system from two vectors in each frame.

    Args:
        first: The direction of the x axis, shape (T, 3).
        second: A vector in the xy plane, on the side of positive y, shape (T, 3).

    Returns:
        Matrices whose rows are the x, y and z axes, shape (T, 3, 3). An axis is NaN if the vectors
        do not define it, as when they are parallel.
    """
    x_axis = normalize(first)
    z_axis = normalize(np.cross(first, second))
    return np.stack([x_axis, np.cross(z_axis, x_axis), z_axis], axis=1)


def body_axes(up: Vectors, right: Vectors) -> Float[np.ndarray, "T 3 3"]:
    """Build the anatomical axes of a body segment, with x forward, y up and z to the right.

    This is the convention of the International Society of Biomechanics (Wu et al. 2002).

    Args:
        up: The exact direction of the y axis in each frame, shape (T, 3).
        right: The approximate direction of the z axis, shape (T, 3). It is made perpendicular to
            `up`.

    Returns:
        Matrices whose rows are unit vectors that point forward, up and to the right, shape (T, 3,
        3).
    """
    return np.roll(orthonormal_axes(up, right), 1, axis=1)


def transform_points(
    points: Float[np.ndarray, "*n 3"], transform: Transform
) -> Float[np.ndarray, "*n 3"]:
    """Apply a rigid transform, a rotation followed by a translation, to 3D points.

    Args:
        points: Positions, shape (..., 3).
        transform: A matrix that acts on homogeneous column vectors (x, y, z, 1), shape (4, 4).

    Returns:
        The transformed positions, shape (..., 3).
    """
    return points @ transform[:3, :3].T + transform[:3, 3]


def is_root_relative(joints: Points3D) -> bool:
    """Tell whether the origin of 3D joints lies near the hips in every frame.

    Skeletons put their pelvis up to 10 cm from the midpoint of the hips. So "near" means a third
    of the distance of the farthest joint from the hips, whatever the unit.

    Args:
        joints: The joints of `METRO_14`, shape (T, 14, 3); NaN where missing.

    Returns:
        False also if no frame has both hips.
    """
    offsets = norm(joints[:, HIPS].mean(1))
    if not np.isfinite(offsets).any():
        return False
    return bool(np.nanmax(offsets) < np.nanmax(norm(root_relative(joints))) / 3)


def root_relative(joints: Float[np.ndarray, "*T J 3"]) -> Float[np.ndarray, "*T J 3"]:
    """Translate 3D poses so that the midpoint of the hips is at the origin in every frame.

    Args:
        joints: The 14 body joints in the order of `METRO_14`, optionally followed by foot joints,
            shape (..., J, 3).

    Returns:
        The centred joints, in the same shape and unit.
    """
    return joints - joints[..., HIPS, :].mean(-2, keepdims=True)


def person_height(joints: Float[np.ndarray, "T K 2"]) -> float:
    """Estimate how tall a person appears in the image, as one number for a whole sequence.

    This is the median over the frames of the longer side of the joints' bounding box. So a person
    who stoops now and then still gets their standing height.

    Args:
        joints: Positions in pixels, shape (T, K, 2). NaN joints are ignored.

    Returns:
        The height in pixels. It is NaN if no joint is valid, or if the joints coincide.
    """
    valid = is_finite(joints)
    points = mask_points(joints, valid)[valid.any(1)]
    if not len(points):
        return float("nan")
    height = float(np.median((np.nanmax(points, axis=1) - np.nanmin(points, axis=1)).max(1)))
    return height if height > 0 else float("nan")


def subtract_mean(values: Float[np.ndarray, "*n"], axis: int) -> Float[np.ndarray, "*n"]:
    """Subtract the mean along one axis of an array, ignoring NaN values.

    Args:
        values: An array of any shape, with NaN for missing values.
        axis: The axis along which the mean is taken.

    Returns:
        The centred values, in the same shape. NaN values stay NaN.
    """
    n_valid = np.isfinite(values).sum(axis, keepdims=True)
    return values - np.nansum(values, axis, keepdims=True) / np.maximum(n_valid, 1)


def measure_person_size(points: Float[np.ndarray, "*n J 2"]) -> Float[np.ndarray, "*n"]:
    """Measure a person's size in each image, as the diagonal of their joints' bounding box.

    Args:
        points: Joint positions in pixels, shape (..., J, 2). NaN joints are ignored.

    Returns:
        The length of the diagonal in pixels, shape (...).
    """
    return norm(np.nanmax(points, axis=-2) - np.nanmin(points, axis=-2))


def fit_similarity(
    source: Float[np.ndarray, "*batch n 3"], target: Float[np.ndarray, "*batch n 3"]
) -> Float[np.ndarray, "*batch 3 3"]:
    """Find the rotation and scale that best map one set of 3D points onto another (Procrustes).

    This is the least-squares solution of Umeyama (PAMI 1991), without reflections. No translation
    is fitted, so centre both sets first.

    Args:
        source: The points to be mapped, shape (..., n, 3). They must be finite. To exclude a point
            from the fit, set it to zero.
        target: The corresponding points to map them to, shape (..., n, 3).

    Returns:
        Scaled rotation matrices M, shape (..., 3, 3), for which `source @ M` is closest to
        `target`.
    """
    u, singular_values, vt = np.linalg.svd(source.mT @ target)
    # Flip the last axis where the best orthogonal matrix would be a reflection.
    signs = np.where(np.linalg.det(u @ vt)[..., None] < 0, [1, 1, -1], 1)
    squared_norm = (source**2).sum((-2, -1))
    scale = (singular_values * signs).sum(-1) / np.where(squared_norm > 0, squared_norm, 1)
    return np.asarray(scale[..., None, None] * (u * signs[..., None, :]) @ vt)
