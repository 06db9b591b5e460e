"""Placing estimated joints in front of the camera: their axes and their root translation."""

import logging

import numpy as np

from flowpose.arrays import (
    FrameMask,
    Joints2D,
    Joints3D,
    Vectors,
    Weights,
)
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.pose.assembly.plausibility import format_frames

# With at least this many keypoints, a frame is bad if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# Poses in camera coordinates may be rotated by up to 20 degrees against their keypoints. A larger
# rotation than this means that they have other axes.
_MAX_CAMERA_ROTATION_DEG = 30

_log = logging.getLogger(__name__)


def rotate_to_camera_axes(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, where: str
) -> Joints3D:
    """Rotate joints (m) with other axes, such as z up, so that they project to `joints_2d` (px)."""
    # This import takes longer than all the rest for MediaPipe's poses, which do not need it.
    from flowpose.geometry.orientation import solve_rotation

    rotation = solve_rotation(joints_3d, joints_2d, camera)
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
