"""Whom a video is about: somebody who is large, is near the middle, and moves."""

from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size, Times, Values
from flowpose.geometry.vectors import is_finite, norm
from flowpose.geometry.warping import apply_homography
from flowpose.tracking.boxes import Boxes, box_centre, box_size

# Below this motion, a person hardly moves. Somebody who walks has about 0.2 sizes/s.
MIN_MOTION = 0.1
# The motion is measured over this time, because keypoints jitter from frame to frame.
_MOTION_S = 0.3
# A joint counts with at most this speed, so that clapping hands make no performer.
_MAX_JOINT_SPEED = 0.5
# Somebody who passes the background faster than this, in sizes/s, moves even if their limbs rest.
# That is about 0.3 m/s. The limit is above MIN_MOTION, because the parallax of a hand-held camera
# also shifts people against the background.
_MIN_TRAVEL = 0.2
# The flow has lost a joint if its forward-backward error is above this fraction of the size.
MAX_FB_ERROR = 0.01
# Somebody is small beside another person below this fraction of their size.
SMALL = 0.8
# People point a camera at their subject. So between these distances from the middle, where 1 is the
# left or right edge, a person's weight falls from 1 to the lowest.
_OFFSETS = 0.4, 0.9
_MIN_WEIGHT = 0.25


class CameraMotion(NamedTuple):
    """How the background of a shot moves in the image.

    Attributes:
        time: The times of the frames that are used, s, shape (T,).
        homography: Maps the background from frame t-1 to frame t, px; NaN where it is not known.
    """

    time: Times
    homography: Float[np.ndarray, "T 3 3"]


def measure_motion(
    velocities: Float[np.ndarray, "*n K 2"], boxes: Boxes
) -> Float[np.ndarray, "*n"]:
    """Measure how fast the joints move against each other. A pan does not change that.

    Args:
        velocities: Those of the joints, px/s; NaN where unknown.
        boxes: The person's box, px.

    Returns:
        The mean speed in sizes of the box per second. It is 0 if no velocity is known.
    """
    is_known = is_finite(velocities)
    velocities = np.where(np.expand_dims(is_known.any(-1), (-1, -2)), velocities, 0)
    relative = velocities - np.nanmedian(velocities, axis=-2, keepdims=True)
    speeds = np.minimum(norm(relative) / box_size(boxes)[..., None], _MAX_JOINT_SPEED)
    return np.asarray(np.nanmean(speeds, axis=-1))


def measure_travel(
    steps: Float[np.ndarray, "steps K 2"], time: Values, boxes: Boxes, camera: CameraMotion
) -> Values:
    """Measure how fast a whole person moves past the background, as in a wheelchair or on skis.

    A spectator whom a pan sweeps through the picture does not travel. A rider whom the camera keeps
    in the middle does. Where the background's motion is not known, nobody travels.

    Args:
        steps: How far each joint moves from each of a track's n frames to the next, px, shape
            (n-1, K, 2); NaN where unknown.
        time: The times of these frames, s, shape (n,).
        boxes: The person's boxes in these frames, px, shape (n, 4).

    Returns:
        A motion on the scale of `measure_motion`, shape (n,). It is 0 or above `MIN_MOTION`.
    """
    centres, elapsed_s = box_centre(boxes)[:-1, None], np.diff(time)[:, None]
    into = np.searchsorted(camera.time, time[:-1], "right").clip(1, len(camera.time) - 1)
    shifts = (apply_homography(camera.homography[into], centres) - centres)[:, 0]
    background = shifts * elapsed_s / np.diff(camera.time)[into - 1, None]
    own = np.ma.median(np.ma.masked_invalid(steps), axis=1).filled(np.nan)
    # The background's velocity at the start of a long gap does not hold for all of it.
    is_gap = elapsed_s > _MOTION_S + np.diff(camera.time).max()
    path = np.vstack([[0, 0], np.nan_to_num(own - background) * ~is_gap]).cumsum(0)
    speed = norm(measure_velocity(path[:, None], time))[:, 0] / box_size(boxes)
    return np.where(speed > _MIN_TRAVEL, speed * MIN_MOTION / _MIN_TRAVEL, 0)


def measure_velocity(
    points: Float[np.ndarray, "n K 2"], time: Values
) -> Float[np.ndarray, "n K 2"]:
    """Measure the mean velocity of points (px) in the `_MOTION_S` after each time (s), px/s."""
    later = np.searchsorted(time, time + _MOTION_S).clip(max=len(time) - 1)
    elapsed_s = np.maximum(time[later] - time, _MOTION_S)[:, None, None]
    return np.asarray((points[later] - points) / elapsed_s)


def measure_prominence(
    boxes: Boxes, motion: Float[np.ndarray, "*n"] | float, image_size: Size
) -> Float[np.ndarray, "*n"]:
    """Measure the size of a person in px, with less weight if they rest or are at the edge.

    Args:
        boxes: The person's box, px.
        motion: The result of `measure_motion`.
        image_size: Width and height, px.
    """
    offset = np.abs(2 * box_centre(boxes)[..., 0] / image_size[0] - 1)
    is_central = np.interp(offset, _OFFSETS, [1, _MIN_WEIGHT])
    moves = np.interp(motion, [0, 2 * MIN_MOTION], [_MIN_WEIGHT, 1])
    return np.asarray(box_size(boxes) * is_central * moves)
