"""Placing estimated joints in front of the camera: their axes and their root translation."""

import logging

import numpy as np
from jaxtyping import Float

from flowpose.arrays import (
    FrameMask,
    Joints2D,
    Joints3D,
    Values,
    Vectors,
    Weights,
)
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite
from flowpose.pose.plausibility import format_frames

# With at least this many keypoints, a frame is bad if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# Poses in camera coordinates may be rotated by up to 20 degrees against their keypoints. A larger
# rotation than this means that they have other axes.
_MAX_CAMERA_ROTATION_DEG = 30
# This many evenly spaced frames are enough to fit that rotation.
_ROTATION_FIT_FRAMES = 60
# The typical error of a keypoint, as a fraction of the standard deviation of all keypoints.
_KEYPOINT_SIGMA_FRACTION = 0.05

_log = logging.getLogger(__name__)


def rotate_to_camera_axes(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, where: str
) -> Joints3D:
    """Rotate joints (m) with other axes, such as z up, so that they project to `joints_2d` (px)."""
    # This import takes longer than all the rest for MediaPipe's poses, which do not need it.
    from scipy.optimize import least_squares
    from scipy.spatial.transform import Rotation

    frames = np.unique(np.linspace(0, len(joints_3d) - 1, _ROTATION_FIT_FRAMES).astype(int))
    joints = joints_3d[frames]
    targets = joints_2d[frames]
    camera = camera.select_frames(frames)
    valid = is_finite(targets) & is_finite(joints)
    target_rays = camera.unproject(targets)

    def compute_residuals(rotvec: Float[np.ndarray, "3"], initial: Rotation) -> Values:
        """Compute the reprojection errors, in normalised image coordinates."""
        rotated = joints @ (Rotation.from_rotvec(rotvec) * initial).as_matrix().T
        translation = solve_translation(rotated, targets, valid, camera)
        # A pose that fits only behind the camera gets no translation, and so large errors.
        rays = camera.unproject(camera.project(rotated + np.nan_to_num(translation)[:, None]))
        return np.where(valid[..., None], rays - target_rays, 0).ravel()

    def compute_median_error(rotation: Rotation) -> float:
        """Sum the errors of each frame that has keypoints, and take the median."""
        errors = np.abs(compute_residuals(np.zeros(3), rotation)).reshape(len(frames), -1).sum(1)
        return float(np.median(errors[valid.any(1)])) if valid.any() else 0.0

    # Start from the best of the 24 rotations that permute or invert axes: the octahedral group.
    initial = min(Rotation.create_group("O"), key=compute_median_error)
    # The robust loss ignores wrong frames, but not those that fit only behind the camera.
    translation = solve_translation(joints @ initial.as_matrix().T, targets, valid, camera)
    valid &= is_finite(translation)[:, None]
    sigma = _KEYPOINT_SIGMA_FRACTION * np.nanstd(target_rays)
    fit = least_squares(
        compute_residuals, np.zeros(3), loss="soft_l1", f_scale=sigma, args=[initial]
    )
    rotation = Rotation.from_rotvec(fit.x) * initial
    angle = np.degrees(rotation.magnitude())
    if angle < _MAX_CAMERA_ROTATION_DEG:
        return joints_3d
    _log.warning("%s: the axes differ from the camera's, rotated by %.0f degrees", where, angle)
    return joints_3d @ rotation.as_matrix().T


def fit_root_translation(
    joints_3d: Joints3D,
    joints_2d: Joints2D,
    weights: Weights,
    camera: PinholeCamera,
    header: FramesHeader,
    *,
    where: str,
    strict: bool,
) -> tuple[Vectors, FrameMask]:
    """Solve for the root translation, and interpolate it where that fails.

    Returns:
        The translation in m, and the frames in which none fits although there are enough keypoints.

    Raises:
        InputError: None fits any frame, or with `strict`, most of the frames.
    """
    translation = solve_translation(joints_3d, joints_2d, weights, camera)
    solved = np.isfinite(translation).all(1)
    failed = ~solved & ((weights > 0).sum(1) >= _MIN_KEYPOINTS_FOR_TRANSLATION)
    problem = "no position in front of the camera projects the pose onto its keypoints"
    if failed.any():
        problem += f" in {failed.sum()} frames, first in frame {header.index[failed][0]}"
    is_usable = solved.sum() > (failed.sum() if strict else 0)
    check(is_usable, where, problem, "are they of the same person?")
    if not solved.all():
        message = "%s: the position is interpolated, as none fits the keypoints, in frames: %s"
        _log.warning(message, where, format_frames(header.index, ~solved))
    return resample_linear(translation[solved], header.time[solved], header.time), failed
