"""The evidence that two views show the same motion at an offset.

Two views of one motion differ only by the errors of the estimator. Their keypoints lie on each
other's epipolar lines, and their postures are the same but for a rotation. Each measure is a mean
of logarithms, so that a few bad frames or joints hardly change it.
"""

from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
from jaxtyping import Float
from scipy.linalg import eigh

from flowpose.arrays import Values
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite, norm, normalize, subtract_mean
from flowpose.views.bundle_adjustment import find_shared_times
from flowpose.views.synchronisation import MIN_SEPARATION_S
from flowpose.views.triangulation import SIGMA_ACROSS_M, SIGMA_ALONG_M
from flowpose.views.view_pose import ViewPose

MODEL_FILE = Path(__file__).with_suffix(".npz")

# The errors of neighbouring frames are nearly the same, so more frames than these add little.
_MAX_FRAMES = 120
# The changes of an offset that are tried.
_SHIFTS_S = np.linspace(-MIN_SEPARATION_S, MIN_SEPARATION_S, 25)
# If these change the logarithms of the errors by less, the motion does not show the time.
_MIN_SHARPNESS = 0.15
# Smaller errors mean nothing, and would have too much weight in a mean of logarithms.
_FLOOR_M = 0.002
_FLOOR_SIGMAS = 0.1
# A residual of this many times the median has half of its weight in a fit (Cauchy).
_OUTLIER_FACTOR = 3.0
_REWEIGHTING_STEPS = 3
_TINY = 1e-9

_Joints = Float[np.ndarray, "T J 3"]
_Points = Float[np.ndarray, "*shifts T J 3"]
_PerJoint = Float[np.ndarray, "*shifts T J"]


class Features(NamedTuple):
    """The logarithms on which the decision is based. Errors are without each joint's bias.

    Attributes:
        epipolar_error: The distance of the keypoints from their epipolar lines, m.
        posture_error: The difference of the postures, in sigmas.
        bone_noise: That of the views, m. Exact estimates have to agree better than rough ones.
        motion: How far the joints move about their mean posture, m.
        sharpness: How much the two errors change with the offset.
        overlap: How long both views see the person, s. Short pieces often agree by chance.
    """

    epipolar_error: float
    posture_error: float
    bone_noise: float
    motion: float
    sharpness: float
    overlap: float


class Model(NamedTuple):
    """A logistic regression on `Features`, and its limits in log odds (training/train_pairs.py).

    Attributes:
        refuse_below: Views with less are refused.
        warn_below: Views with less are fused with a warning.
    """

    coefficients: Values
    intercept: float
    refuse_below: float
    warn_below: float

    def compute_log_odds(self, features: Features) -> float:
        """Compute the log odds that two views show the same motion."""
        return float(self.coefficients @ features + self.intercept)


@cache
def read_model() -> Model:
    """Read the model that comes with flowpose."""
    with np.load(MODEL_FILE) as file:
        return Model(**{name: file[name][()] for name in Model._fields})


@dataclass(frozen=True)
class Evidence:
    """How well two views fit each other.

    Attributes:
        offset: The time in the first video at which the other one begins, s.
        rotation: From the axes of the first camera to those of the other one, shape (3, 3).
        shows_time: Whether the views fit clearly worse at offsets nearby.
    """

    offset: float
    rotation: Float[np.ndarray, "3 3"]
    features: Features
    shows_time: bool


def measure_evidence(first: ViewPose, other: ViewPose, offset: float) -> Evidence:
    """Improve an offset by up to MIN_SEPARATION_S, and measure how well two views fit there.

    Args:
        first: A view, with left and right corrected.
        other: Another one with the same size. The two share some frames and some joints.
        offset: The time in the first video at which the other one begins, s.
    """
    shared = find_shared_times(first, other, offset)
    time = shared[:: int(np.ceil(len(shared) / _MAX_FRAMES))]
    joints = np.all(is_finite(first.keypoints_3d), 0) & np.all(is_finite(other.keypoints_3d), 0)
    weights = np.minimum(
        resample_linear(first.weights[:, joints], first.time, time),
        resample_linear(other.weights[:, joints], other.time, time - offset),
    )
    a = resample_linear(first.keypoints_3d[:, joints], first.time, time)
    own_times = (time - offset - _SHIFTS_S[:, None]).ravel()
    shifted = resample_linear(other.keypoints_3d[:, joints], other.time, own_times)
    shifted = shifted.reshape(-1, *a.shape)

    middle = len(_SHIFTS_S) // 2
    costs = _Geometry(a, shifted[middle], weights).measure_errors(shifted).sum(0)
    shows_time = bool(np.ptp(costs) >= _MIN_SHARPNESS)
    best = int(costs.argmin()) if shows_time else middle

    b = shifted[best]
    geometry = _Geometry(a, b, weights)
    epipolar_error, posture_error = geometry.measure_errors(b)
    bone_noise = np.nan_to_num(np.hypot(first.bone_noise, other.bone_noise) / np.sqrt(2))
    motion = norm(subtract_mean(subtract_mean(np.array([a, b]), 2), 1)).sum(0)
    features = Features(
        epipolar_error=float(epipolar_error),
        posture_error=float(posture_error),
        bone_noise=np.log(np.hypot(bone_noise, _FLOOR_M)),
        motion=float(_average_log(motion, weights, _FLOOR_M)),
        sharpness=np.log(np.hypot(np.ptp(costs), _MIN_SHARPNESS)),
        overlap=np.log(len(shared) * first.frame_interval),
    )
    return Evidence(offset + float(_SHIFTS_S[best]), geometry.rotation, features, shows_time)


class _Geometry:
    """The fundamental matrix and the rotation between two views, fitted to their keypoints."""

    def __init__(self, first: _Joints, other: _Joints, weights: _PerJoint) -> None:
        self._first, self._other, self._weights = first, other, weights
        x, y = _to_image(first, first), _to_image(other, other)
        line_weights = posture_weights = weights[..., None]
        for _ in range(_REWEIGHTING_STEPS):
            self._fundamental = _fit_fundamental_matrix(x, y, line_weights)
            self.rotation = _fit_rotation(first, other, posture_weights)
            line_weights, posture_weights = (
                (weights * _weigh_by_size(norm(each)))[..., None] for each in self._compare(other)
            )

    def measure_errors(self, other: _Points) -> Float[np.ndarray, "2 *shifts"]:
        """Return the first two `Features` for keypoints of the other view."""
        errors = []
        for residuals, floor in zip(self._compare(other), (_FLOOR_M, _FLOOR_SIGMAS), strict=True):
            bias = np.median(residuals, axis=-3, keepdims=True)
            errors.append(_average_log(norm(residuals - bias), self._weights, floor))
        return np.array(errors)

    def _compare(self, other: _Points) -> tuple[Float[np.ndarray, "*shifts T J 1"], _Points]:
        """Return the Sampson distances in m, and the differences of the postures in sigmas."""
        x, y = _to_image(self._first, self._first), _to_image(other, self._other)
        x_lines, y_lines = x @ self._fundamental.T, y @ self._fundamental
        gradients = np.hypot(norm(x_lines[..., :2]), norm(y_lines[..., :2]))
        distances = np.vecdot(x_lines, y) / (gradients + _TINY)

        rays = normalize(np.stack([self._first.mean(1), self._other.mean(1) @ self.rotation], 1))
        covariance = 2 * SIGMA_ACROSS_M**2 * np.eye(3)
        covariance = covariance + (SIGMA_ALONG_M**2 - SIGMA_ACROSS_M**2) * rays.mT @ rays
        differences = subtract_mean(self._first - other @ self.rotation, -2)
        return distances[..., None], differences @ np.linalg.cholesky(np.linalg.inv(covariance))


def _to_image(points: _Points, usual: _Joints) -> _Points:
    """Project points to homogeneous coordinates in m, at the median place of the usual points."""
    centre = np.median(usual, axis=(0, 1))
    return points / points[..., 2:] * [centre[2], centre[2], 1] - centre * [1, 1, 0]


def _fit_fundamental_matrix(x: _Joints, y: _Joints, weights: np.ndarray) -> np.ndarray:
    """Fit F in y' F x = 0 by Taubin's method. It needs neither focal lengths nor a start."""

    def moments(values: np.ndarray) -> np.ndarray:
        return np.tensordot(weights * values, values, axes=((0, 1), (0, 1)))

    products = (y[..., :, None] * x[..., None, :]).reshape(*x.shape[:2], 9)
    plane = np.diag([1.0, 1, 0])
    gradients = np.kron(plane, moments(x)) + np.kron(moments(y), plane)
    return eigh(gradients, moments(products) + _TINY * np.eye(9))[1][:, -1].reshape(3, 3)


def _fit_rotation(first: _Joints, other: _Joints, weights: np.ndarray) -> np.ndarray:
    """Fit the rotation that turns the postures of the first view into the other's (Kabsch)."""
    a, b = (subtract_mean(each, 1).reshape(-1, 3) for each in (first, other))
    u, _, vt = np.linalg.svd(b.T @ (weights.reshape(-1, 1) * a))
    u[:, 2] *= np.linalg.det(u @ vt)
    return u @ vt


def _weigh_by_size(residuals: _PerJoint) -> _PerJoint:
    """Give less weight to residuals that are much larger than most."""
    return 1 / (1 + (residuals / (_OUTLIER_FACTOR * np.median(residuals) + _TINY)) ** 2)


def _average_log(values: _PerJoint, weights: Float[np.ndarray, "T J"], floor: float) -> np.ndarray:
    """Average the logarithms of values over the frames and the joints."""
    return np.asarray(np.average(np.log(np.hypot(values, floor)), (-2, -1), weights))
