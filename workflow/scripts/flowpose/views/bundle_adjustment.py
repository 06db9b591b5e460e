"""The cameras and their offsets in time, by a robust bundle adjustment of the keypoints.

Each keypoint is a ray, and the view's own pose says where on it the joint is. For given cameras,
`triangulate` gives the joints. So only the cameras are unknowns (variable projection).

A person fills a small part of the image, so rays alone hardly show the angle between two cameras.
The depths in the poses, and limbs of constant length, settle it.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import maximum_filter1d
from scipy.optimize import least_squares
from scipy.spatial.transform import Rotation

from flowpose.arrays import Times, Transform, Values
from flowpose.geometry.camera import look_at_rotation
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import LIMBS
from flowpose.geometry.vectors import norm
from flowpose.views.synchronisation import MIN_OVERLAP_S
from flowpose.views.triangulation import (
    SIGMA_ACROSS_M,
    SIGMA_ALONG_M,
    SIGMA_DISTANCE_M,
    Triangulation,
    ViewPoints,
    ViewWeights,
    triangulate,
)
from flowpose.views.view_pose import ViewPose

# The errors of neighbouring frames are nearly the same, so more frames than these add little.
_MAX_FRAMES = 60
# The standard deviation of a bone's length, as a fraction of it.
_SIGMA_BONE = 0.04
# This fraction of a joint's mean depth error is a bias of its view, and is not penalised.
_DEPTH_BIAS = 0.6
# The standard deviation of the logarithm of a guessed focal length. It is wider than the spread of
# real lenses, because each frame repeats this prior.
_SIGMA_ZOOM = 0.5
# That of the logarithm of the ratio of the person's sizes in two views.
_SIGMA_SCALE = 0.05
# That of the person's mean distance. Without it, the scene would shrink, and all residuals with it.
_SIGMA_MEAN_DISTANCE_M = 0.05
# That of the offset from its start. It matters only if the person hardly moves.
_SIGMA_OFFSET_S = 0.1
# Velocities are differences over this time. Without the noise of single frames, the offset is not
# drawn to the middle between two frames, where the interpolation is smoothest.
_VELOCITY_INTERVAL_S = 0.1
# The keypoints are moved along these velocities, which holds only for a short time.
_MAX_OFFSET_CHANGE_S = 0.1
# A frame is left out if the views differ this many times as much in it as in most frames.
_BAD_FRAME_FACTOR = 2.5
_MAX_EVALUATIONS = 20
_RELATIVE_TOLERANCE = 1e-4

# The parameters of a camera are changes of its `Alignment`. The last two are logarithms.
_ROTATION, _TRANSLATION, _OFFSET, _ZOOM, _SCALE = slice(0, 3), slice(3, 6), 6, 7, 8
_Parameters = Float[np.ndarray, "V 9"]


@dataclass(frozen=True)
class Alignment:
    """Where a view is in time and in space, relative to the first view.

    Attributes:
        offset: The time in the first video at which this one begins, s.
        extrinsics: The rigid transform from the axes of the first camera to those of this one.
        zoom: The focal length, as a multiple of that of the `ViewPose`.
        scale: The factor for the person's size in the `ViewPose`.
    """

    offset: float = 0.0
    extrinsics: Transform = field(default_factory=lambda: np.eye(4))
    zoom: float = 1.0
    scale: float = 1.0

    def apply(self, view: ViewPose, time: Times) -> ViewPose:
        """Correct a view, and resample it at the times of the first view's frames in s.

        It stays in its own axes, and its camera gets the extrinsics.
        """
        view = view.resample(time - self.offset).zoom(self.zoom).scale(self.scale)
        observations = replace(view.observations, time=time)
        calibration = replace(view.calibration, extrinsics=self.extrinsics)
        return replace(view, observations=observations, calibration=calibration)


def adjust_bundle(views: Sequence[ViewPose], start: Sequence[Alignment]) -> list[Alignment]:
    """Improve the alignments of views.

    Args:
        views: The same person in V views. Each `shares_enough` with the first one.
        start: The initial alignments. The offsets have to be right to about a frame.

    Returns:
        The alignments. The first view keeps its axes and its time. Of calibrated views, only the
        offsets and the sizes change.
    """
    is_calibrated = views[0].is_calibrated
    free = np.ones((len(views), _SCALE + 1), bool)
    free[:, :_OFFSET] = not is_calibrated
    free[:, _ZOOM] = [not view.is_focal_length_known for view in views]
    free[0, :_ZOOM] = False
    # Without a calibration, the person in the first view gives the scene its size.
    free[0, _SCALE] = is_calibrated
    bundle = _Bundle(views, start, free, _select_times(views, start))
    limits = np.full(free.shape, np.inf)
    limits[:, _OFFSET] = _MAX_OFFSET_CHANGE_S
    solution = least_squares(
        bundle.compute_residuals,
        np.zeros(free.sum()),
        bounds=(-limits[free], limits[free]),
        loss="soft_l1",
        max_nfev=_MAX_EVALUATIONS,
        ftol=_RELATIVE_TOLERANCE,
        x_scale=0.1,
    )
    # If the person is seen only now and then, even a small change can lose the shared frames.
    return [
        new if shares_enough(views[0], view, new.offset) else replace(new, offset=old.offset)
        for view, old, new in zip(views, start, bundle.align(solution.x)[0], strict=True)
    ]


def triangulate_keypoints(
    views: Sequence[ViewPose], alignments: Sequence[Alignment], time: Times
) -> tuple[Triangulation, ViewWeights]:
    """Triangulate the keypoints of one person at some times in the first video, s.

    Returns:
        The triangulation in the axes of the first camera, and the weight of each keypoint.
    """
    bundle = _Bundle(views, alignments, np.zeros((len(views), _SCALE + 1), bool), time)
    return bundle.triangulate(np.zeros(0))[1], bundle.weights


def find_shared_times(first: ViewPose, other: ViewPose, offset: float) -> Values:
    """Find the times in s of the first view's frames in which both views see the person.

    `offset` is the time in the first video at which the other one begins, s.
    """
    return first.time[first.estimated & other.sees_person(first.time - offset)]


def shares_enough(first: ViewPose, other: ViewPose, offset: float) -> bool:
    """Tell whether two views share MIN_OVERLAP_S at an offset in s. Each end may lose a frame."""
    n_frames = len(find_shared_times(first, other, offset))
    return n_frames > 1 and (n_frames + 2) * first.frame_interval >= MIN_OVERLAP_S


class _Bundle:
    """The keypoints of some frames, and their residuals as a function of the free parameters."""

    def __init__(
        self,
        views: Sequence[ViewPose],
        start: Sequence[Alignment],
        free: Bool[np.ndarray, "V 9"],
        time: Times,
    ) -> None:
        self._start, self._free = start, free
        points, velocities, weights = [], [], []
        for view, alignment in zip(views, start, strict=True):
            own_time = time - alignment.offset
            before, now, after = (
                resample_linear(
                    view.keypoints_3d, view.time, own_time + step * _VELOCITY_INTERVAL_S
                )
                for step in (-0.5, 0, 0.5)
            )
            points.append(now)
            velocities.append((after - before) / _VELOCITY_INTERVAL_S)
            is_seen = view.sees_person(own_time)[:, None]
            weights.append(is_seen * resample_linear(view.weights, view.time, own_time))
        self._points, self._velocities = np.array(points), np.array(velocities)
        self.weights = np.array(weights)
        # A joint tells something about the cameras only if two of them see it.
        self._shared_weights = np.sort(self.weights, axis=0)[-2]
        self._centres = self._correct(np.zeros(free.shape), start)[1]
        self._initial_precision = self._measure_precision(self.triangulate(np.zeros(free.sum()))[1])

    def align(self, values: Values) -> tuple[list[Alignment], ViewPoints]:
        """Return the alignments for values of the free parameters, and the corrected keypoints."""
        parameters = np.zeros(self._free.shape)
        parameters[self._free] = values
        alignments = [
            replace(
                start,
                offset=start.offset + float(change[_OFFSET]),
                zoom=start.zoom * float(np.exp(change[_ZOOM])),
                scale=start.scale * float(np.exp(change[_SCALE])),
            )
            for start, change in zip(self._start, parameters, strict=True)
        ]
        points, centres = self._correct(parameters, alignments)
        # A camera turns about the person, and keeps them in place when it zooms. Otherwise, the
        # parameters would depend on each other so much that the solver crawls.
        for v in np.flatnonzero(self._free[:, 0]).tolist():
            old, new = self._start[v].extrinsics, np.eye(4)
            new[:3, :3] = Rotation.from_rotvec(parameters[v, _ROTATION]).as_matrix() @ old[:3, :3]
            gap = old[:3, :3] @ self._centres[0] + old[:3, 3] - self._centres[v]
            new[:3, 3] = centres[v] + gap + parameters[v, _TRANSLATION] - new[:3, :3] @ centres[0]
            alignments[v] = replace(alignments[v], extrinsics=new)
        return alignments, points

    def triangulate(self, values: Values) -> tuple[list[Alignment], Triangulation]:
        """Return the alignments and the joints for values of the free parameters."""
        alignments, points = self.align(values)
        extrinsics = np.array([alignment.extrinsics for alignment in alignments])
        return alignments, triangulate(points, self.weights, extrinsics)

    def compute_residuals(self, values: Values) -> Float[np.ndarray, "residuals"]:
        """Return the residuals for values of the free parameters, each divided by its sigma."""
        alignments, result = self.triangulate(values)
        # Cameras at a right angle can explain away more of their depth errors. Least squares would
        # pull them toward that angle. The determinant in the likelihood counteracts this.
        normaliser = np.exp(self._measure_precision(result) - self._initial_precision)
        factors, n_frames = normaliser * np.sqrt(self.weights), len(result.joints)
        bias = _DEPTH_BIAS * _average(result.along, self.weights, axis=1)
        mean_shifts = _average(result.shifts, self.weights.sum(2), axis=1)
        priors = [
            [
                np.log(new.zoom) / _SIGMA_ZOOM,
                np.log(new.scale / alignments[0].scale) / _SIGMA_SCALE,
                (new.offset - old.offset) / _SIGMA_OFFSET_S,
            ]
            for new, old in zip(alignments, self._start, strict=True)
        ]
        residuals = [
            factors[..., None] * result.across / SIGMA_ACROSS_M,
            factors * (result.along - bias) / SIGMA_ALONG_M,
            result.shifts / SIGMA_DISTANCE_M,
            np.tile(mean_shifts / _SIGMA_MEAN_DISTANCE_M, n_frames),
            normaliser * self._compute_bone_residuals(result),
            # The frames share most of their errors, so each has the priors.
            np.tile(priors, n_frames),
        ]
        return np.concatenate(residuals, axis=None)

    def _measure_precision(self, result: Triangulation) -> float:
        """Return the mean of -log(det(covariance)) / 2 per degree of freedom of the residuals."""
        log_determinants = np.linalg.slogdet(result.covariance).logabsdet
        mean = _average(log_determinants, self._shared_weights, axis=(0, 1)).item()
        return -mean / (2 * 3 * (len(self.weights) - 1))

    def _compute_bone_residuals(self, result: Triangulation) -> Float[np.ndarray, "T 2 2 2"]:
        """Compare each bone of the limbs with its mean length over time and over both sides."""
        lengths = norm(np.diff(result.joints[:, LIMBS], axis=2))
        weights = self._shared_weights[:, LIMBS]
        weights = np.minimum(weights[:, :, 1:], weights[:, :, :-1])
        ratios = lengths / _average(np.nan_to_num(lengths), weights, axis=(0, 3)).clip(min=1e-3)
        return np.nan_to_num(np.sqrt(weights) * (ratios - 1) / _SIGMA_BONE)

    def _correct(
        self, parameters: _Parameters, alignments: Sequence[Alignment]
    ) -> tuple[ViewPoints, Float[np.ndarray, "V 3"]]:
        """Return the keypoints with other offsets, zooms and scales, and each view's mean."""
        points = self._points - parameters[:, _OFFSET, None, None, None] * self._velocities
        zoom, scale = np.transpose([[a.zoom, a.scale] for a in alignments])[..., None, None, None]
        # As in `ViewPose.zoom`, but the points stay on their rays.
        old_root = np.nanmean(points, axis=2, keepdims=True)
        root = old_root * zoom ** np.array([0, 0, 1])
        turn = look_at_rotation(old_root[:, :, 0]).mT @ look_at_rotation(root[:, :, 0])
        depth = ((points - old_root) @ turn + root)[..., 2:]
        points = scale * depth * points / points[..., 2:] / zoom ** np.array([1, 1, 0])
        return points, np.nanmean(points, axis=(1, 2))


def _select_times(views: Sequence[ViewPose], alignments: Sequence[Alignment]) -> Values:
    """Select times of the first view that are spread over its overlap with each of the others."""
    first, selected = views[0], []
    for view, alignment in zip(views[1:], alignments[1:], strict=True):
        shared = _find_good_times([first, view], [alignments[0], alignment])
        selected.append(shared[:: int(np.ceil(len(shared) * (len(views) - 1) / _MAX_FRAMES))])
    return np.unique(np.concatenate(selected))


def _find_good_times(views: Sequence[ViewPose], alignments: Sequence[Alignment]) -> Values:
    """Find the shared times of two views, but for those in and next to bad frames.

    Where a track begins, the estimator may be far off. The jump from there looks like a fast
    motion, which would decide the offset alone.
    """
    time = find_shared_times(views[0], views[1], alignments[1].offset)
    result, weights = triangulate_keypoints(views, alignments, time)
    deviations = _average(result.deviations, weights, axis=(0, 2)).ravel()
    is_bad = deviations > _BAD_FRAME_FACTOR * np.median(deviations)
    reach = round(_VELOCITY_INTERVAL_S / views[0].frame_interval)
    good = time[~maximum_filter1d(is_bad, 2 * reach + 1)]
    return good if len(good) > len(time) / 3 else time


def _average(values: np.ndarray, weights: np.ndarray, axis: int | tuple[int, ...]) -> np.ndarray:
    """Compute a weighted mean that keeps its axes. It is 0 without weights."""
    total = weights.sum(axis, keepdims=True)
    return (weights * values).sum(axis, keepdims=True) / np.where(total > 0, total, 1)
