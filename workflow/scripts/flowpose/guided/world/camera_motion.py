"""Estimating the camera's rotation and focal length from the optical flow of the background.

flowpose does this before it refines a pose, so that a pan is not mistaken for motion of the person
(docs/explanations/method.md). A camera that rotates by the small angles w moves the image point (x,
y), measured in focal lengths from the principal point, by

    u = -w_x x y      + w_y (1 + x²) - w_z y
    v = -w_x (1 + y²) + w_y x y      + w_z x

whatever its depth (Longuet-Higgins and Prazdny 1980). The quadratic terms reveal the focal length.
Flow that no rotation explains means that the camera translates or zooms. Such motion is not
estimated, but it is detected, so that it is not mistaken for a rotation.
"""

import logging
from itertools import accumulate, product

import numpy as np
from jaxtyping import Bool, Float
from scipy.spatial.transform import Rotation

from flowpose._utils.batches import in_batches
from flowpose.arrays import FrameMask, Values
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.vectors import is_finite, norm
from flowpose.geometry.warping import apply_homography
from flowpose.types.flow import BackgroundFlow
from flowpose.types.pose import CameraEstimate, Rotations

# The candidate focal lengths, as multiples of the default: from 11 to 140 mm, in steps of 2.5 %.
_ZOOMS = np.exp(np.arange(-1.05, 1.55, 0.025))
# The scale of the prior of log(zoom). Most videos come from the main camera of a phone.
_PRIOR_SCALE = 0.22
# The prior is Student's t distribution with these degrees of freedom. Its heavy tails allow for
# other lenses.
_STUDENT_DOF = 4
# An estimate of log(zoom) with a larger standard deviation is hardly better than the default.
_MAX_ERROR = 0.2

# The flow is sampled at these nine points, after they are shifted and scaled to the mean and the
# standard deviation of the tracked background points. The grid's own are 0 and 1.
_GRID = 1.5**0.5 * np.array(list(product((-1, 0, 1), repeat=2)), np.float32)
# The camera counts as static if the background never shifts by more than this fraction of the
# image's longer side. That is about 1 cm at the person.
_MAX_REST_SHIFT = 0.002
# Gaps in the flow up to this duration, as motion blur causes them, are interpolated.
_MAX_GAP_S = 0.5
# The flow is summed over windows of about this length, in which noise and tremor cancel.
_WINDOW_S = 1.5
# The camera translates if a rotation leaves more flow than this unexplained, in image sides per
# second. A hand that sways by 2 cm in a room causes about half as much.
_MAX_MISFIT_PER_S = 0.003
# Lens distortion and a rolling shutter leave about this fraction of the flow unexplained, too.
_MISFIT_PER_FLOW = 0.015
# The error that the summed flow is assumed to have even if it fits perfectly, in image sides.
_MIN_FLOW_ERROR = 0.0003
# The errors that the lens and the hand cause repeat in each window. So the whole video counts as
# only five independent measurements: the parameters that a homography has beyond a rotation.
_DEGREES_OF_FREEDOM = 5

_Field = Float[np.ndarray, "n 9 2"]  # 9 points or their flow, in each frame or time window
_Angles = Float[np.ndarray, "n 3"]  # the rotation angles w about x, y and z, in radians

_log = logging.getLogger(__name__)


def estimate_camera(background: BackgroundFlow | None, header: FramesHeader) -> CameraEstimate:
    """Estimate the camera's rotation, and if possible its focal length, from the background's flow.

    The focal length is estimated only if the user has given neither it nor the intrinsics, and if
    the camera pans far enough to reveal it. Translation and zoom are not estimated. If the camera
    seems to do either, a warning is logged.

    Args:
        background: The homography of the background from the previous frame into each of the T
            frames. If None, the camera is taken to be static.
        header: The description of these frames, with their timestamps, the size of the video and
            any known intrinsics.

    Returns:
        The rotation from the axes of each frame's camera to those of the first frame's, and the
        focal length in pixels of the original video. The focal length is None unless it was
        estimated, and both are None if the background does not move. The result also marks the
        frames in which the camera translates or zooms.
    """
    motion = background and _CameraMotion(background, header)
    if not (motion and motion.moves):
        return CameraEstimate()
    video, zoom, focal_px = header.video, 1.0, None
    if not (video.focal_length or video.intrinsics) and (found := motion.estimate_zoom()):
        zoom, focal_px = found, found * float(get_focal_length(video).max())
    travels = motion.find_travelling_frames(zoom)
    if travels.any():
        _log.warning(
            "the camera seems to move or to zoom, which flowpose cannot compensate for, so the "
            "person's trajectory is relative to the camera and not to the ground (to measure "
            "distances and speeds, film from a fixed position and do not zoom)"
        )
    rotation = motion.estimate_rotation(zoom)
    return CameraEstimate(rotation, focal_px, travels if travels.any() else None)


class _CameraMotion:
    """Fits the model of a purely rotating camera to the optical flow of a video's background.

    The flow is sampled at nine points in each frame. To estimate the focal length and to detect a
    translation, the flow is summed over time windows of about 1.5 s, which reduces its noise.

    Many methods take the focal length as a factor `zoom`. It multiplies the focal length that the
    user has given, or else a default focal length.

    Attributes:
        moves: Whether the background moves noticeably. Call the methods only if this is true.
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

        # The windows divide up only the frames with a known flow, so that no window is empty or
        # short.
        interval = np.diff(time, prepend=time[0])[known]
        n_windows = min(max(round(interval.sum() / _WINDOW_S), 1), len(interval))
        self._window = np.arange(len(interval)) * n_windows // max(len(interval), 1)
        self._window_size = np.bincount(self._window)
        self._window_s = self._sum(interval)
        self._window_points = self._sum(self._points) / self._window_size[:, None, None]
        self._window_flow = self._sum(_sample_flow(homography, self._window_points[self._window]))

    def estimate_zoom(self) -> float | None:
        """Estimate the focal length from the perspective distortion of the background during a pan.

        Each candidate focal length is scored by how well a pure rotation then explains the flow,
        and by a prior that favours the default focal length.

        Returns:
            The estimated focal length divided by the default one. It is the posterior mean on a log
            scale. The result is None if the camera rotates too little for a reliable estimate, or
            if it translates during at least half of the video.
        """
        squares = np.array([self._compute_misfit(zoom) for zoom in _ZOOMS]) ** 2
        best = squares.sum(1).argmin()
        turns = ~self.travels(_ZOOMS[best])
        # A translation along a wall looks like a pan with an infinite focal length.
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
        """Estimate the camera's orientation in each frame, by chaining frame-to-frame rotations.

        Where the camera also translates, the apparent rotation that the translation causes is
        subtracted. Gaps in the background's flow of up to 0.5 s are interpolated. During longer
        gaps, the camera is assumed not to rotate.

        Args:
            zoom: The focal length, as a multiple of the nominal one (the user's value, or a
                default).

        Returns:
            The rotations from the axes of each frame's camera to those of the first frame's, shape
            (T, 3, 3).
        """
        angles = self._fit_angles(self._points, self._flow, zoom)
        false_angles = _find_false_rotation(
            *self._normalise(self._window_points, self._window_flow, zoom)
        )
        angles -= (false_angles * (self.travels(zoom) / self._window_size)[:, None])[self._window]
        angles = resample_linear(angles, self._time[self._known], self._time)
        angles[0] = 0
        # Only short gaps stay interpolated. In a long one, the camera is assumed not to rotate.
        for gap in find_runs(~self._known):
            if self._time[gap.stop - 1] - self._time[max(gap.start - 1, 0)] > _MAX_GAP_S:
                angles[gap] = 0
        # The camera turns the other way than the background.
        return np.array(list(accumulate(Rotation.from_rotvec(-angles).as_matrix(), np.matmul)))

    @in_batches
    def _fit_angles(self, points: _Field, flow: _Field, zoom: float) -> _Angles:
        """Fit the camera's three rotation angles (radians) to each frame's background flow.

        `points` are nine positions on the background of each frame, and `flow` is their
        displacement, both in pixels of the video. The assumed focal length is `zoom` times the
        nominal one (the user's value, or a default).
        """
        return _fit_rotation(*self._normalise(points, flow, zoom))[0]

    def _sum(self, values: np.ndarray) -> np.ndarray:
        """Sum per-frame values over each time window of about 1.5 s.

        `values` has one row for each frame whose background flow is known, and the result has one
        row for each window.
        """
        sums = np.zeros((len(self._window_size), *values.shape[1:]))
        np.add.at(sums, self._window, values)
        return sums

    def _normalise(self, points: _Field, flow: _Field, zoom: float) -> tuple[_Field, _Field]:
        """Convert points and their flow from pixels to normalised image coordinates.

        The principal point is subtracted from the points. Points and flow are then divided by the
        focal length. The assumed focal length is `zoom` times the nominal one (the user's value, or
        a default).
        """
        return (points - self._centre) / (zoom * self._focal), flow / (zoom * self._focal)

    def _compute_misfit(self, zoom: float) -> Values:
        """Compute how much of the background's optical flow a pure camera rotation cannot explain.

        The result is the RMS residual in pixels, for each time window of about 1.5 s. The assumed
        focal length is `zoom` times the nominal one (the user's value, or a default).
        """
        _, residuals = _fit_rotation(*self._normalise(self._window_points, self._window_flow, zoom))
        return np.sqrt((norm(residuals * zoom * self._focal) ** 2).mean(1))

    def travels(self, zoom: float) -> Bool[np.ndarray, "windows"]:
        """Detect the time windows of a video in which the camera translates or zooms.

        A pure camera rotation is fitted to the background's optical flow in each window. The window
        is marked if the residual is too large to be due to hand shake or lens distortion.

        Args:
            zoom: The focal length, as a multiple of the nominal one (the user's value, or a
                default).

        Returns:
            A mask with one element for each time window of about 1.5 s.
        """
        allowed = _MAX_MISFIT_PER_S * self._side * self._window_s
        allowed += _MISFIT_PER_FLOW * norm(self._window_flow).mean(1)
        return self._compute_misfit(zoom) > allowed

    def find_travelling_frames(self, zoom: float) -> FrameMask:
        """Mark the frames of the time windows that `travels` detects, shape (T,).

        A frame without background flow belongs to the window of the next frame that has one.
        """
        next_known = np.searchsorted(self._time[self._known], self._time)
        return self.travels(zoom)[self._window.take(next_known, mode="clip")]


@in_batches
def _sample_flow(homography: Float[np.ndarray, "n 3 3"], points: _Field) -> _Field:
    """Compute the displacement in pixels that each frame's homography H causes at the given points.

    The result is the central difference (H(p) - H⁻¹(p)) / 2. It matches the linearised model of a
    camera rotation better than H(p) - p does.
    """
    forward = homography.astype(float)
    ends = (apply_homography(step, points) for step in (forward, np.linalg.inv(forward)))
    return (np.subtract(*ends) / 2).astype(np.float32)


def _fit_rotation(points: _Field, flow: _Field) -> tuple[_Angles, _Field]:
    """Fit the small-angle model of a rotating camera to the flow at nine points, by least squares.

    The points and the flow are in normalised image coordinates: in focal lengths, measured from the
    principal point.

    Returns:
        The rotation angles about x, y and z in radians, and the flow that they leave unexplained.
    """
    x, y = np.moveaxis(points, -1, 0)
    return _fit_fields([(-x * y, -1 - y * y), (1 + x * x, x * y), (-y, x)], flow)


def _find_false_rotation(points: _Field, flow: _Field) -> _Angles:
    """Estimate the apparent camera rotation that is really caused by a camera translation.

    A sideways translation shifts the background much as a pan does. To tell them apart, two models
    are fitted to the background's flow: rotation only, and rotation with translation. The second
    fit is noisy, so each of its angles is clipped to the range from 0 to the first fit's angle.

    `points` and `flow` are in normalised image coordinates. The result is the first fit's rotation
    minus the second fit's, as angles about x, y and z in radians.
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
    """Fit a linear combination of basis flow fields to a measured flow, by least squares.

    The flow is given at nine points of the image's background. A basis field is, for example, the
    flow that a rotation of the camera about one axis causes.

    Returns:
        The coefficient of each basis field, and the flow that remains unexplained.
    """
    design = np.stack([np.stack(field, -1) for field in fields], -1).reshape(len(flow), 18, -1)
    # The small ridge term keeps the equations non-singular if all points lie on a line.
    normal = design.mT @ design + 1e-12 * np.eye(len(fields))
    weights = np.linalg.solve(normal, design.mT @ flow.reshape(-1, 18, 1))
    return weights[..., 0], flow - (design @ weights).reshape(flow.shape)
