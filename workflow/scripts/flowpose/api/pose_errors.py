"""The public `mpjpe` and `pa_mpjpe`, which check their arguments before the metrics get them."""

from collections.abc import Callable

import numpy as np
from jaxtyping import Float
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.arrays import Points3D
from flowpose.errors import check
from flowpose.evaluation.metrics import pose as metrics
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.io.npz import as_float_array

# If neighbouring joints are mostly farther apart, they are not in metres.
_MAX_SPACING_M = 5


def mpjpe(predicted: ArrayLike, true: ArrayLike) -> Float[np.ndarray, "*frames 14"]:
    """Compute the per-joint position errors of a 3D pose, whose mean is the MPJPE.

    The mean per-joint position error (MPJPE) is protocol 1 of Human3.6M (Ionescu et al., PAMI
    2014). In each frame, both poses are first translated so that the midpoint of their hips is at
    the origin. The error of a joint is then its Euclidean distance from the true joint.

    Args:
        predicted: The estimated joints in m as an array or a tensor, shape (..., 14, 3), in the
            order of a `Pose`; NaN or masked where a joint is missing.
        true: The ground-truth joints, with the same unit, shape and order.

    Returns:
        The errors in mm, shape (..., 14); NaN for missing joints, and in frames that lack a hip.
        Their `np.nanmean` is the MPJPE.

    Raises:
        InputError: A shape or the unit is wrong. `evaluate` takes other skeletons.

    Examples:
        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> predicted = true + [0, 0, 2]  # moving the whole body causes no error
        >>> predicted[:, 13, 0] += 0.07  # moving only the head by 7 cm does
        >>> errors = mpjpe(predicted, true)
        >>> print(errors.shape, errors[0, 13].round(1), errors.mean().round(1))
        (5, 14) 70.0 5.0
    """
    joints = _parse_joints(predicted, "predicted")
    problem = f"expected the 14 joints of a Pose, found the shape {joints.shape}"
    remedy = "flowpose.evaluate finds the hips in other skeletons"
    check(joints.shape[-2] == len(METRO_14), "predicted", problem, remedy)
    return _compare(metrics.mpjpe, joints, true)


def pa_mpjpe(predicted: ArrayLike, true: ArrayLike) -> Float[np.ndarray, "*frames J"]:
    """Compute the per-joint errors after Procrustes alignment, whose mean is the PA-MPJPE.

    In each frame, the estimate is rotated, scaled and translated to fit the ground truth in the
    least-squares sense (Umeyama, PAMI 1991). So only errors in the shape of the pose remain.
    PA-MPJPE is protocol 2 of Human3.6M.

    Args:
        predicted: The estimated joints of any skeleton in m as an array or a tensor, shape (..., J,
            3); NaN or masked where a joint is missing.
        true: The ground-truth joints, with the same unit, shape and order.

    Returns:
        The errors in mm, shape (..., J); NaN for missing joints, and in frames in which fewer than
        three joints are known in both poses. Their `np.nanmean` is the PA-MPJPE.

    Raises:
        InputError: A shape or the unit is wrong.

    Examples:
        A pose that is only scaled, rotated and moved has no error:

        >>> true = np.random.default_rng(0).normal(size=(5, 14, 3))
        >>> rotation = np.array([[0, 0, 1], [0, 1, 0], [-1, 0, 0]])
        >>> errors = pa_mpjpe(1.2 * true @ rotation + [0, 0, 2], true)
        >>> print(errors.shape, errors.mean().round(1))
        (5, 14) 0.0
    """
    return _compare(metrics.pa_mpjpe, _parse_joints(predicted, "predicted"), true)


def _parse_joints(value: ArrayLike, name: str) -> Float[np.ndarray, "*frames J 3"]:
    """Convert a user's 3D joints to an array, and check their shape and their unit."""
    values = to_numpy(value, name)
    values = as_float_array(values, name, *values.shape[:-2], "J", 3).astype(float)
    values = mask_points(values, is_finite(values))
    spacing = norm(np.diff(values, axis=-2))
    is_large = np.sum(spacing > _MAX_SPACING_M) > np.sum(spacing <= _MAX_SPACING_M)
    check(not is_large, name, f"most joints are over {_MAX_SPACING_M} m apart", "are they in m?")
    return values


def _compare(
    metric: Callable[[Points3D, Points3D], metrics.Errors],
    predicted: Float[np.ndarray, "*frames J 3"],
    true: ArrayLike,
) -> Float[np.ndarray, "*frames J"]:
    """Apply a metric to each frame, however many axes count the frames."""
    labels, shape = _parse_joints(true, "true"), predicted.shape
    problem = f"expected the shape {shape} of `predicted`, found {labels.shape}"
    check(labels.shape == shape, "true", problem)
    errors = metric(predicted.reshape(-1, *shape[-2:]), labels.reshape(-1, *shape[-2:]))
    return errors.reshape(shape[:-1])
