"""Detect a video that is rotated by 90 or 180 degrees, from the way a person moves in it.

The posture alone is not enough: in a video that is rotated by 90°, a standing person looks as if
they were lying down. So a rotation by 90° is reported only if the person also walks or jumps.
"""

from dataclasses import replace

import numpy as np

from flowpose.arrays import Joints3D
from flowpose.doubts import report_doubt
from flowpose.errors import advise_key
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import body_axes, left_to_right, normalize, root_relative
from flowpose.geometry.warping import apply_homography
from flowpose.types.initial_estimate import InitialEstimate

# Where a standing person's head points in the camera's axes, by the clockwise rotation that the
# video needs. x is right, and y is down.
_UP = {90: (-1, 0, 0), 180: (0, 1, 0), 270: (1, 0, 0)}
# A person may be standing if the line from ankles to neck is within this angle of that direction,
_MAX_TILT_DEG = 45
# in at least this fraction of the frames. A cartwheel or a fall has other frames, too.
_MIN_FRACTION = 0.9
# A standing person's upper arms point toward the feet within this angle, in at least this fraction
# of the frames. In a plank or a handstand, the arms always reach for the floor instead.
_MAX_ARM_ANGLE_DEG, _MIN_HANGING = 45, 0.25
# A sideways person is on their legs if hips and neck travel the first distance along the image's x
# axis, as in a squat or a jump, or the second distance along its y axis. The second is more than
# the arms can lift a horizontal body.
_MIN_TRAVEL_M = np.array([0.25, 0.75])
# In walking and running, each ankle gets this far both before and behind the line of the trunk.
# A lying person cannot do that, because the floor is on one side.
_MIN_SWING_M = 0.1
# These quantiles replace the minimum and the maximum, so that a few wrong frames do not count.
_ENDS = (0.05, 0.95)


def warn_of_sideways_video(estimate: InitialEstimate, rotate: int) -> None:
    """Warn if a video seems to be rotated by 90° or 180°, judging by the person in it.

    The warning suggests the value of the config key `rotate` that makes the video upright.

    Args:
        estimate: The person's initial 3D pose, with the motion of the background.
        rotate: The clockwise rotation that has already been applied to the video, in degrees.
    """
    if missing := find_rotation(estimate):
        message = (
            "person %d: this person seems to stand %s throughout. If the video is rotated, the "
            "vertical, the ground and the lean angles are wrong (to rotate the video, %s)"
        )
        posture = "upside down" if missing == 180 else "sideways"
        advice = advise_key("rotate", (rotate + missing) % 360)
        report_doubt("sideways", message, estimate.track.person, posture, advice)


def find_rotation(estimate: InitialEstimate) -> int:
    """Find the rotation of the video that would make a standing person upright.

    A rotation is proposed if the body is horizontal or upside down in nearly all frames, and the
    arms often hang toward the feet. A horizontal person might really be lying down. So for 90° and
    270°, the person must also take steps or move through the scene.

    Args:
        estimate: The person's initial 3D pose, with the motion of the background.

    Returns:
        The clockwise rotation in degrees: 90, 180 or 270. The result is 0 if the person is upright,
        or may really be lying down or doing a handstand.
    """
    joints = root_relative(estimate.pose.joints_3d[estimate.pose.estimated])
    body = normalize(joints[:, NECK] - joints[:, ANKLES].mean(1))
    # Both arms are averaged, so that spreading them for balance cancels out.
    upper_arms = normalize((joints[:, SHOULDERS] - joints[:, METRO_14.sides("elbow")]).mean(1))
    for degrees, up in _UP.items():
        if np.mean(body @ up > np.cos(np.radians(_MAX_TILT_DEG))) >= _MIN_FRACTION:
            arms_hang = upper_arms @ up > np.cos(np.radians(_MAX_ARM_ANGLE_DEG))
            # A lying person never looks upside down, so that case needs no evidence from motion.
            is_on_legs = degrees == 180 or _takes_steps(joints) or _travels(estimate)
            return degrees if arms_hang.mean() > _MIN_HANGING and is_on_legs else 0
    return 0


def _takes_steps(joints: Joints3D) -> bool:
    """Tell whether a person walks or runs: each ankle swings in front of and behind the trunk.

    The joints are in m, relative to the midpoint of the hips, with the shape (T, 14, 3).
    """
    forward = body_axes(joints[:, NECK], left_to_right(joints, HIPS))[:, 0]
    behind, before = np.quantile(np.vecdot(joints[:, ANKLES], forward[:, None]), _ENDS, axis=0)
    return bool(behind.max() < -_MIN_SWING_M and before.min() > _MIN_SWING_M)


def _travels(estimate: InitialEstimate) -> bool:
    """Tell whether a person who appears horizontal in the image moves too far to be lying down.

    A person who travels far is probably on their feet, in a video that is rotated by 90°. The
    result is True if both hips and the neck move more than 0.25 m along the image's x axis, or more
    than 0.75 m along its y axis. The camera's motion is subtracted first.
    """
    pose = replace(estimate.pose, joints_2d=estimate.header.crop.to_video(estimate.pose.joints_2d))
    points = pose.joints_2d[:, [*HIPS, NECK]]
    # Where the camera's motion alone takes these points in the next frame.
    expected = points[:-1]
    if estimate.background is not None:
        moved = apply_homography(estimate.background.homography[1:], expected)
        expected = np.where(np.isnan(moved), expected, moved)
    low, high = np.quantile(np.cumsum(points[1:] - expected, axis=0), _ENDS, axis=0)
    return bool(np.any((high - low).min(0) > _MIN_TRAVEL_M * np.median(pose.px_per_m)))
