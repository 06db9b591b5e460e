"""Find a 3D pose's position relative to the camera, and check its coordinate system.

Most pose estimators give the joints relative to the body's root. This module finds the root's
position by fitting the projected pose to the 2D joints. It also checks that the pose really is in
the coordinate system that the user has declared with the setting `axes`.
"""

from typing import NamedTuple

import numpy as np

from flowpose.arrays import FrameMask, Joints2D, Joints3D, Times, Vectors
from flowpose.doubts import judge, report_doubt
from flowpose.errors import check, format_count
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
from flowpose.io.joints.plausibility import check_shape, format_frames
from flowpose.types.flow import BackgroundFlow
from flowpose.types.people import People
from flowpose.types.pose import Keypoints

# With at least this many keypoints, a frame is bad if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# A pose that is rotated by more than this against its 2D joints probably has wrong axes. The guided
# method undoes such a rotation, which would then look like a gain of the method. In eight real
# estimates of three tools, the rotation was at most 6 degrees.
_DOUBTFUL_ROTATION_DEG = 8
# No estimator errs by this much throughout a video.
_MAX_ROTATION_DEG = 45


class Placement(NamedTuple):
    """The position of a 3D pose in front of the camera, as fitted to 2D joints in T frames.

    Attributes:
        translation: The position of the pose's root in camera coordinates, m, shape (T, 3). It is
            interpolated in frames without a solution, and NaN if no frame has one.
        targets: The 2D joints to which the pose was fitted, in px of the frames.
        is_solved: The mask of the frames in which a position was found, shape (T,).
        source: The names of the files or models that the pose and the 2D joints came from, for
            error messages.
    """

    translation: Vectors
    targets: Keypoints
    is_solved: FrameMask
    source: str

    @property
    def is_failed(self) -> FrameMask:
        """The mask of the frames in which no position of the 3D pose fits its 2D joints.

        Frames with fewer than seven detected 2D joints do not count as failures.
        """
        n_keypoints = (self.targets.confidence > 0).sum(1)
        return np.asarray(~self.is_solved & (n_keypoints >= _MIN_KEYPOINTS_FOR_TRANSLATION))


def turn_from_crop_camera(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, time: Times
) -> Joints3D:
    """Rotate a 3D pose from the axes of a virtual camera aimed at the person to the real camera's.

    A network that sees only a crop around a person estimates the pose as if the camera looked
    straight at them. Here, that viewing direction is the mean of the rays through the 2D joints.

    Args:
        joints_3d: The joints in the axes of the virtual camera, m, shape (T, 14, 3).
        joints_2d: The joints in px of the frames, shape (T, 14, 2). Gaps (NaN) are interpolated.
        camera: The real camera of the frames.
        time: The time of each frame in s, shape (T,).

    Returns:
        The joints in the axes of the real camera, m, shape (T, 14, 3).
    """
    rays = camera.unproject(fill_gaps(joints_2d, time))
    centres = np.ma.masked_invalid(rays).mean(1).filled(0)
    return rotate_from_crop_camera(joints_3d, np.column_stack([centres, np.ones(len(centres))]))


def check_axes(joints_3d: Joints3D, pixels: Joints2D, header: FramesHeader, poses: People) -> None:
    """Check that a 3D pose is not mirrored, and is in the coordinate system the user has declared.

    One rotation is fitted for all frames, so that the rotated pose projects onto its 2D joints. A
    pose in camera coordinates should need almost no rotation, so more than 8 degrees give a
    warning. A pose in world coordinates (setting `axes: world`) may need any rotation.

    Args:
        joints_3d: The 14 joints in metres, in the coordinate system in which the pose estimator
            gave them, shape (T, 14, 3).
        pixels: The 2D joints in px of the frames, shape (T, 14, 2); NaN where undetected.
        header: The metadata of the processed frames, with the camera's intrinsics.
        poses: The estimator's output. `poses.axes` is the declared coordinate system, and
            `poses.source` is the name to show in messages.

    Raises:
        InputError: The pose is mirrored, or it is declared to be in camera coordinates but needs a
            rotation of 45 degrees or more.
    """
    # This import is slow, and the poses of flowpose's tracker do not need it.
    from flowpose.geometry.orientation import solve_rotation

    camera, where = PinholeCamera.from_header(header), poses.source
    axes = "camera" if poses.axes == "unstated" else poses.axes
    if axes == "crop":
        joints_3d = turn_from_crop_camera(joints_3d, pixels, camera, header.time)
    rotation = solve_rotation(joints_3d, pixels, camera)
    # A mirrored pose also needs a large rotation, but the message about mirroring helps more.
    check_shape(joints_3d @ rotation.as_matrix().T, pixels, header, where)
    if axes == "world":
        return
    angle_deg = np.degrees(rotation.magnitude())
    problem = f"the pose is turned by {angle_deg:.0f} degrees from its 2D joints"
    remedy = (
        "do the 3D and the 2D joints have the same order, the same frames and the same person? "
        f"The pose was read with axes: {axes}. If it has the axes of the room, such as y along "
        "gravity, set axes: world. Otherwise, check focal_length"
    )
    judge(angle_deg < _MAX_ROTATION_DEG, where, problem, remedy)
    if angle_deg > _DOUBTFUL_ROTATION_DEG:
        message = "%s: %s. Undoing this rotation may make a refinement look better than it is (%s)"
        report_doubt("estimate", message, where, problem, remedy)


def warn_of_turning_camera(
    background: BackgroundFlow | None, header: FramesHeader, where: str
) -> None:
    """Warn if the camera rotates, although the user's 3D pose requires a static camera.

    Call this function only for a pose that the user has given in world coordinates (setting `axes:
    world`). flowpose converts such a pose to camera coordinates with one rotation for the whole
    video. That is wrong if the camera pans or tilts, so a warning is logged beyond 8 degrees.

    Args:
        background: The motion of the image background, from which the camera's rotation is
            estimated. If None, nothing is checked.
        header: The metadata of the processed frames, with the camera's intrinsics.
        where: The name of the file or model that the pose came from, for the warning.
    """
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
            "%s: the pose does not fit the video: `axes: world` needs a camera at rest, but this "
            "one turns by %.0f degrees (give the pose in the axes of each frame's camera)"
        )
        report_doubt("estimate", message, where, angle_deg)


def fit_root_translation(
    joints_3d: Joints3D, targets: Keypoints, header: FramesHeader, source: str
) -> Placement:
    """Find the position of a 3D pose in each frame at which it projects onto its 2D joints.

    Args:
        joints_3d: The METRO_14 joints in the axes of the camera, m, shape (T, 14, 3).
        targets: The 2D joints in px of the frames. Their confidences are the weights of the
            least-squares fit.
        header: The metadata of the T frames, with their timestamps and the camera's intrinsics.
        source: The names of the files or models that the inputs came from. They are stored in the
            result, for use in error messages.

    Returns:
        The position of the pose's root in each frame, and a mask of the frames in which the fit has
        succeeded. The position is interpolated in the other frames.
    """
    camera, time = PinholeCamera.from_header(header), header.time
    found = solve_translation(joints_3d, targets.detected_joints(), targets.confidence, camera)
    is_solved = np.isfinite(found).all(1)
    translation = resample_linear(found[is_solved], time[is_solved], time)
    return Placement(translation, targets, is_solved, source)


def report_placement(placement: Placement, header: FramesHeader, *, strict: bool) -> None:
    """Warn or raise an error if a 3D pose could not be positioned to match its 2D joints.

    `fit_root_translation` looks for the position in each frame. A warning lists the frames in which
    it found none.

    Args:
        placement: The result of `fit_root_translation`.
        header: The metadata of the processed frames, which gives the frame numbers for the
            messages.
        strict: If True, the fit must succeed in more frames than it fails in. If False, one
            successful frame is enough.

    Raises:
        InputError: The fit has succeeded in too few frames.
    """
    solved, failed, where = placement.is_solved, placement.is_failed, placement.source
    problem = "the 3D pose cannot be placed in front of the camera so that it matches its keypoints"
    if failed.any():
        count = format_count(failed.sum(), "frame")
        problem += f" in {count}, first in frame {header.index[failed][0]}"
    is_usable = solved.sum() > (failed.sum() if strict else 0)
    remedy = "are pose and keypoints both of the same person, with the same order of joints?"
    check(is_usable, where, problem, remedy)
    if not solved.all():
        message = "%s: no 3D position fits the keypoints, so it is interpolated in frames %s"
        report_doubt("estimate", message, where, format_frames(header.index, ~solved))
