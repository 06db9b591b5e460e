"""The rotation and the focal length of the camera, from the background's flow (docs/method.md).

A camera that turns by the small angles w moves the image point (x, y), in focal lengths from the
principal point, by

    u = -w_x x y      + w_y (1 + x²) - w_z y
    v = -w_x (1 + y²) + w_y x y      + w_z x

whatever its depth (Longuet-Higgins and Prazdny 1980). The quadratic terms show the focal length.
Flow that no rotation explains shows that the camera travels or zooms. That is not estimated, but it
must not be taken for a rotation.
"""

import logging
from itertools import accumulate, product

import numpy as np
from jaxtyping import Bool, Float
from scipy.spatial.transform import Rotation

from flowpose._utils.batches import in_batches
from flowpose.arrays import Values
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.vectors import is_finite, norm
from flowpose.geometry.warping import apply_homography
from flowpose.types.camera import CameraEstimate, Rotations
from flowpose.types.flow import BackgroundFlow

# The candidate focal lengths, as multiples of the default: from 11 to 140 mm, in steps of 2.5 %.
_ZOOMS = np.exp(np.arange(-1.05, 1.55, 0.025))
# The scale of the prior of log(zoom). Most videos come from the main camera of a phone.
_PRIOR_SCALE = 0.22
# The degrees of freedom of Student's t, whose tails allow for other lenses.
_STUDENT_DOF = 4
# An estimate of log(zoom) with a larger standard deviation is hardly better than the default.
_MAX_ERROR = 0.2

# The flow is sampled at these nine points, which have the mean 0 and the standard deviation 1.
_GRID = 1.5**0.5 * np.array(list(product((-1, 0, 1), repeat=2)), np.float32)
# A camera rests if the background stays within this fraction of the image: 1 cm at a person.
_MAX_REST_SHIFT = 0.002
# A shorter gap in the flow, as from motion blur, is bridged by interpolation.
_MAX_GAP_S = 0.5
# The flow is summed over windows of about this length, in which noise and tremor cancel.
_WINDOW_S = 1.5
# The camera travels if more flow than this is not explained, in image sides per s. A hand that
# sways by 2 cm in a room causes about half as much.
_MAX_MISFIT_PER_S = 0.003
# Lens distortion and a rolling shutter add about this fraction of the flow to the misfit.
_MISFIT_PER_FLOW = 0.015
# The error of the summed flow, as a fraction of the image, even if it fits perfectly.
_MIN_FLOW_ERROR = 0.0003
# Errors of lens and hand repeat in each window. So the whole video counts only as the five
# parameters that a homography has beyond a rotation.
_DEGREES_OF_FREEDOM = 5

_Field = Float[np.ndarray, "n 9 2"]  # points or their flow, for each frame or window
_Angles = Float[np.ndarray, "n 3"]  # w, rad

_log = logging.getLogger(__name__)


def estimate_camera(background: BackgroundFlow | None, header: FramesHeader) -> CameraEstimate:
    """Estimate how the camera turns, and its focal length if a pan shows it and it was not given.

    Args:
        background: The flow into each of the header's T frames. If None, the camera is at rest.

    Returns:
        The estimate. It is empty if the background is not seen to move.
    """
    motion = background and _CameraMotion(background, header)
    if not (motion and motion.moves):
        return CameraEstimate()
    video, zoom, focal_px = header.video, 1.0, None
    if not (video.focal_length or video.intrinsics) and (found := motion.estimate_zoom()):
        zoom, focal_px = found, found * float(get_focal_length(video).max())
    if motion.travels(zoom).any():
        _log.warning(
            "the camera seems to change its place or to zoom, so the path is relative to it"
        )
    return CameraEstimate(motion.estimate_rotation(zoom), focal_px)


class _CameraMotion:
    """The flow of a background, explained by the motion of the camera.

    Focal lengths are given as `zoom`: a multiple of the one that the header has or implies.

    Args:
        background: The flow into each of the header's T frames.

    Attributes:
        moves: Whether the background is seen to move. Call the methods only if it is.
    """

    def __init__(self, background: BackgroundFlow, header: FramesHeader) -> None:
        self._time = time = header.time
        self._focal = get_focal_length(header.video)
        self._centre = get_principal_point(header.video)
        self._side = max(header.video.size)
        self._known = known = is_finite(background.centre) & (time > time[0])
        homography = background.homography[known]
        self._points = background.centre[known, None] + background.spread[known, None] * _GRID
        self._flow = _sample_flow(homography, self._points)
        shifts = norm(self._flow.cumsum(0)).mean(1)
        self.moves = shifts.max(initial=0) > _MAX_REST_SHIFT * self._side

        # Windows count the frames with a flow, so that none is empty or short.
        interval = np.diff(time, prepend=time[0])[known]
        n_windows = min(max(round(interval.sum() / _WINDOW_S), 1), len(interval))
        self._window = np.arange(len(interval)) * n_windows // max(len(interval), 1)
        self._window_size = np.bincount(self._window)
        self._window_s = self._sum(interval)
        self._window_points = self._sum(self._points) / self._window_size[:, None, None]
        self._window_flow = self._sum(_sample_flow(homography, self._window_points[self._window]))

    def estimate_zoom(self) -> float | None:
        """Find the focal length with which a turning camera explains the flow, given a prior.

        Returns:
            The posterior mean. None if the camera does not turn on the spot, or turns too little.
        """
        squares = np.array([self._compute_misfit(zoom) for zoom in _ZOOMS]) ** 2
        best = squares.sum(1).argmin()
        turns = ~self.travels(_ZOOMS[best])
        # Travelling along a wall looks like a pan with an endless focal length.
        if best == len(_ZOOMS) - 1 or turns.mean() <= 0.5:
            return None
        squares = squares[:, turns].mean(1)
        variance = squares.min() + (_MIN_FLOW_ERROR * self._side) ** 2
        log_likelihood = -_DEGREES_OF_FREEDOM / 2 * squares / variance

        log_zooms = np.log(_ZOOMS)
        deviations = log_zooms / _PRIOR_SCALE
        log_prior = -(_STUDENT_DOF + 1) / 2 * np.log1p(deviations**2 / _STUDENT_DOF)
        log_posterior = log_likelihood + log_prior
        posterior = np.exp(log_posterior - log_posterior.max())
        mean = np.average(log_zooms, weights=posterior)
        error = np.sqrt(np.average((log_zooms - mean) ** 2, weights=posterior))
        return float(np.exp(mean)) if error < _MAX_ERROR else None

    def estimate_rotation(self, zoom: float) -> Rotations:
        """Estimate the orientation of the camera in each frame.

        Returns:
            The rotations from the axes of each frame to those of the first one, shape (T, 3, 3).
        """
        angles = self._fit_angles(self._points, self._flow, zoom)
        false_angles = _find_false_rotation(
            *self._normalise(self._window_points, self._window_flow, zoom)
        )
        angles -= (false_angles * (self.travels(zoom) / self._window_size)[:, None])[self._window]
        angles = resample_linear(angles, self._time[self._known], self._time)
        angles[0] = 0
        for gap in find_runs(~self._known):
            if self._time[gap.stop - 1] - self._time[max(gap.start - 1, 0)] > _MAX_GAP_S:
                angles[gap] = 0
        # The camera turns the other way than the background.
        return np.array(list(accumulate(Rotation.from_rotvec(-angles).as_matrix(), np.matmul)))

    @in_batches
    def _fit_angles(self, points: _Field, flow: _Field, zoom: float) -> _Angles:
        """Fit a rotation to the flow (px) of each frame."""
        return _fit_rotation(*self._normalise(points, flow, zoom))[0]

    def _sum(self, values: np.ndarray) -> np.ndarray:
        """Sum the values of the frames with a flow over each window."""
        sums = np.zeros((len(self._window_size), *values.shape[1:]))
        np.add.at(sums, self._window, values)
        return sums

    def _normalise(self, points: _Field, flow: _Field, zoom: float) -> tuple[_Field, _Field]:
        """Convert points and their flow from px to focal lengths."""
        return (points - self._centre) / (zoom * self._focal), flow / (zoom * self._focal)

    def _compute_misfit(self, zoom: float) -> Values:
        """Compute the RMS of the flow that no rotation explains in each window, px."""
        _, residuals = _fit_rotation(*self._normalise(self._window_points, self._window_flow, zoom))
        return np.sqrt((norm(residuals * zoom * self._focal) ** 2).mean(1))

    def travels(self, zoom: float) -> Bool[np.ndarray, "windows"]:
        """Tell in which windows the camera travels or zooms."""
        allowed = _MAX_MISFIT_PER_S * self._side * self._window_s
        allowed += _MISFIT_PER_FLOW * norm(self._window_flow).mean(1)
        return self._compute_misfit(zoom) > allowed


@in_batches
def _sample_flow(homography: Float[np.ndarray, "n 3 3"], points: _Field) -> _Field:
    """Compute the flow at points by central differences, which suit the model of small angles."""
    forward = homography.astype(float)
    ends = (apply_homography(step, points) for step in (forward, np.linalg.inv(forward)))
    return (np.subtract(*ends) / 2).astype(np.float32)


def _fit_rotation(points: _Field, flow: _Field) -> tuple[_Angles, _Field]:
    """Fit the model in the module's docstring. Return the angles and the flow that remains."""
    x, y = np.moveaxis(points, -1, 0)
    return _fit_fields([(-x * y, -1 - y * y), (1 + x * x, x * y), (-y, x)], flow)


def _find_false_rotation(points: _Field, flow: _Field) -> _Angles:
    """Find the part of the fitted rotation (rad) that really is a translation of the camera.

    A level translation past a plane shifts, scales and shears the image, but hardly causes the
    quadratic terms or the term w_z x. They show the true rotation, though with much noise. So it is
    taken to lie between 0 and the rotation that explains the most.
    """
    x, y = np.moveaxis(points, -1, 0)
    zero, one = np.zeros_like(x), np.ones_like(x)
    rotation = [(-x * y, -y * y), (x * x, x * y), (-y, x)]
    translation = [(one, zero), (zero, one), (x, zero), (y, zero), (zero, y)]
    true = _fit_fields(rotation + translation, flow)[0][:, :3]
    fitted, _ = _fit_rotation(points, flow)
    return fitted - true.clip(np.minimum(fitted, 0), np.maximum(fitted, 0))


def _fit_fields(
    fields: list[tuple[np.ndarray, np.ndarray]], flow: _Field
) -> tuple[Float[np.ndarray, "n fields"], _Field]:
    """Fit a weighted sum of fields (u, v) to a flow. Return the weights and the residuals."""
    design = np.stack([np.stack(field, -1) for field in fields], -1).reshape(len(flow), 18, -1)
    # The small ridge keeps the equations regular if all points lie on a line.
    normal = design.mT @ design + 1e-12 * np.eye(len(fields))
    weights = np.linalg.solve(normal, design.mT @ flow.reshape(-1, 18, 1))
    return weights[..., 0], flow - (design @ weights).reshape(flow.shape)
