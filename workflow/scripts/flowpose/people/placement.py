"""Placing estimated joints in front of the camera: their axes and their root translation."""

import logging

import numpy as np

from flowpose.arrays import (
    FrameMask,
    Joints2D,
    Joints3D,
    Times,
    Vectors,
    Weights,
)
from flowpose.errors import DOES_NOT_FIT, check
from flowpose.formats import PoseAxes
from flowpose.geometry.camera import (
    PinholeCamera,
    get_focal_length,
    get_principal_point,
    rotate_from_crop_camera,
    solve_translation,
)
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps, resample_linear
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import apply_homography
from flowpose.people.plausibility import check_shape, format_frames
from flowpose.types.flow import BackgroundFlow
from flowpose.types.people import People

# With at least this many keypoints, a frame is bad if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# The guided method corrects a rotation of the whole pose. From this angle on, that gain is more
# likely due to wrong axes. In eight real estimates of three tools, it was at most 6 degrees.
_DOUBTFUL_ROTATION_DEG = 8
# No estimator errs by this much throughout a video.
_MAX_ROTATION_DEG = 45

_log = logging.getLogger(__name__)


def apply_axes(
    poses: People,
    joints_3d: Joints3D,
    pixels: Joints2D,
    header: FramesHeader,
    camera: PinholeCamera,
) -> Joints3D:
    """Turn a pose (m) in the axes of the world into the camera's. Check any other axes.

    For both, one rotation is fitted for all frames, with which the pose projects to the pixels.
    """
    # This import takes longer than all the rest for MediaPipe's poses, which do not need it.
    from flowpose.geometry.orientation import solve_rotation

    stated = joints_3d
    if poses.axes == "crop":
        stated = turn_from_crop_camera(joints_3d, pixels, camera, header.time)
    rotation = solve_rotation(stated, pixels, camera)
    rotated = stated @ rotation.as_matrix().T
    # A mirrored pose needs a half turn, too. Its message is more useful.
    check_shape(rotated, pixels, header, poses.source)
    if poses.axes == "world":
        return rotated
    _check_stated_axes(float(np.degrees(rotation.magnitude())), poses.axes, poses.source)
    return joints_3d


def turn_from_crop_camera(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, time: Times
) -> Joints3D:
    """Turn a pose (m) from the axes of a camera that looks at `joints_2d` (px) to the real ones."""
    rays = camera.unproject(fill_gaps(joints_2d, time))
    centres = np.ma.masked_invalid(rays).mean(1).filled(0)
    return rotate_from_crop_camera(joints_3d, np.column_stack([centres, np.ones(len(centres))]))


def _check_stated_axes(angle_deg: float, axes: PoseAxes, where: str) -> None:
    """Warn if a pose must be rotated by a large angle to fit its keypoints.

    Raises:
        InputError: The angle is too large for an error of its estimator.
    """
    problem = f"the pose {DOES_NOT_FIT}: with axes: {axes}, it is off by {angle_deg:.0f} degrees"
    remedy = (
        "do the 3D and the 2D joints have the same order, the same frames and the same person? "
        "If the pose has the axes of the room, such as y along gravity, set axes: world. "
        "Otherwise, check focal_length"
    )
    check(angle_deg < _MAX_ROTATION_DEG, where, problem, remedy)
    if angle_deg > _DOUBTFUL_ROTATION_DEG:
        message = "%s: %s. A refinement that turns it may show a gain that is none (%s)"
        _log.warning(message, where, problem, remedy)


def warn_of_turning_camera(
    background: BackgroundFlow | None, header: FramesHeader, where: str
) -> None:
    """Warn that a pose in the axes of the world needs a camera at rest, if this one turns."""
    if background is None:
        return
    homographies = background.homography[1:]
    centres = np.tile(get_principal_point(header.video), (len(homographies), 1, 1))
    shifts_px = apply_homography(homographies, centres) - centres
    # A shift of the image's centre by one focal length is a turn by one radian.
    turns = np.nancumsum(shifts_px, axis=0) / get_focal_length(header.video)
    angle_deg = np.degrees(norm(turns).max())
    if angle_deg > _DOUBTFUL_ROTATION_DEG:
        message = (
            "%s: the pose %s: axes: world needs a camera at rest, but this one turns by %.0f "
            "degrees (give the pose in the axes of each frame's camera)"
        )
        _log.warning(message, where, DOES_NOT_FIT, angle_deg)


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
    check(is_usable, where, problem, "are they of the same person, with the same order of joints?")
    if not solved.all():
        message = "%s: the position is interpolated, as none fits the keypoints, in frames: %s"
        _log.warning(message, where, format_frames(header.index, ~solved))
    return resample_linear(translation[solved], header.time[solved], header.time), failed
