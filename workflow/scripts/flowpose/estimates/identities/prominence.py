"""Measure the motion and the prominence of tracked people, to find the main subject of a video.

A person is prominent if they are large, are near the middle of the image, and move. Speeds are in
box sizes per second, where a box size is the longer side of the person's bounding box.
"""

from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size, Times, Values
from flowpose.geometry.boxes import Boxes, box_centre, box_size
from flowpose.geometry.vectors import is_finite, norm
from flowpose.geometry.warping import apply_homography

# Below this motion, a person hardly moves. A walking person has about 0.2 box sizes/s.
MIN_MOTION = 0.1
# The motion is measured over this time, because keypoints jitter from frame to frame.
_MOTION_S = 0.3
# A joint counts with at most this speed, so that a clapping spectator stays a spectator.
_MAX_JOINT_SPEED = 0.5
# A person who passes the background faster than this (box sizes/s) moves, even with still limbs.
# That is about 0.3 m/s. The limit is above MIN_MOTION, because the parallax of a hand-held camera
# also shifts people against the background.
_MIN_TRAVEL = 0.2
# The flow has lost a joint if its forward-backward error is above this many box sizes.
MAX_FB_ERROR = 0.01
# A person counts as small if their size is below this fraction of another person's size.
SMALL = 0.8
# People point a camera at their subject. So between these distances from the middle, where 1 is the
# left or right edge, a person's weight falls from 1 to _MIN_WEIGHT.
_OFFSETS = 0.4, 0.9
_MIN_WEIGHT = 0.25


class CameraMotion(NamedTuple):
    """The motion of the background in the images of a shot, which the camera's motion causes.

    Attributes:
        time: The timestamps of the frames selected for processing, s, shape (T,).
        homography: For each frame t, the homography that maps background pixels from frame t-1 to
            frame t, shape (T, 3, 3); NaN where unknown.
    """

    time: Times
    homography: Float[np.ndarray, "T 3 3"]


def measure_motion(
    velocities: Float[np.ndarray, "*n K 2"], boxes: Boxes
) -> Float[np.ndarray, "*n"]:
    """Measure how fast a person's joints move relative to each other.

    The median velocity of the joints is subtracted, so a camera pan does not count as motion. Each
    joint's speed is capped at 0.5 box sizes per second.

    Args:
        velocities: The velocities of K joints, px/s, shape (..., K, 2); NaN where unknown.
        boxes: The person's bounding boxes, px, shape (..., 4).

    Returns:
        The mean speed of the joints in box sizes (the box's longer side) per second, shape (...).
        The speed is 0 if no velocity is known.
    """
    is_known = is_finite(velocities)
    velocities = np.where(np.expand_dims(is_known.any(-1), (-1, -2)), velocities, 0)
    relative = velocities - np.nanmedian(velocities, axis=-2, keepdims=True)
    speeds = np.minimum(norm(relative) / box_size(boxes)[..., None], _MAX_JOINT_SPEED)
    return np.asarray(np.nanmean(speeds, axis=-1))


def measure_travel(
    steps: Float[np.ndarray, "steps K 2"], time: Values, boxes: Boxes, camera: CameraMotion
) -> Values:
    """Measure how fast a whole person moves relative to the background.

    This detects people who move although their limbs are still, as in a wheelchair or on skis. The
    camera's motion is subtracted. So a standing spectator has the speed 0 even while the camera
    pans, and a skier has a high speed even if the camera follows them.

    Args:
        steps: The displacement of each joint from each of a track's n frames to the next, px, shape
            (n-1, K, 2); NaN where unknown.
        time: The timestamps of the track's frames, s, shape (n,).
        boxes: The person's bounding boxes in these frames, px, shape (n, 4).
        camera: The homographies of the background from frame to frame.

    Returns:
        A motion score for each frame, shape (n,). It is half of the speed in box sizes (the box's
        longer side) per second, which puts it on the same scale as `measure_motion`. The score is 0
        for speeds of up to 0.2 box sizes per second, and where the background's motion is unknown.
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
    """Measure the velocity of points, averaged over the following 0.3 s to suppress jitter.

    Args:
        points: The positions of K points in n frames, px, shape (n, K, 2).
        time: The timestamps of the frames, s, shape (n,).

    Returns:
        Velocities in px/s, shape (n, K, 2). The points are assumed to stand still after the last
        frame, so the velocities fall to 0 during the last 0.3 s.
    """
    later = np.searchsorted(time, time + _MOTION_S).clip(max=len(time) - 1)
    elapsed_s = np.maximum(time[later] - time, _MOTION_S)[:, None, None]
    return np.asarray((points[later] - points) / elapsed_s)


def measure_prominence(
    boxes: Boxes, motion: Float[np.ndarray, "*n"] | float, image_size: Size
) -> Float[np.ndarray, "*n"]:
    """Measure how likely a person is the subject of the video, from size, position and motion.

    Args:
        boxes: The person's bounding boxes, px, shape (..., 4).
        motion: The person's motion from `measure_motion`, shape (...). The unit is box sizes (the
            box's longer side) per second.
        image_size: The width and height of the image, px.

    Returns:
        A score for each box, shape (...); higher means more likely. The score is the box's longer
        side in px, multiplied by two weights from 0.25 to 1. One weight is low near the left and
        right edges of the image. The other is low if the person hardly moves.
    """
    offset = np.abs(2 * box_centre(boxes)[..., 0] / image_size[0] - 1)
    is_central = np.interp(offset, _OFFSETS, [1, _MIN_WEIGHT])
    moves = np.interp(motion, [0, 2 * MIN_MOTION], [_MIN_WEIGHT, 1])
    return np.asarray(box_size(boxes) * is_central * moves)
