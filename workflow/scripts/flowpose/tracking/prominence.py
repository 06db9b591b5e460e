"""Whom a video is about: somebody who is large, is near the middle, and moves."""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size, Values
from flowpose.geometry.vectors import is_finite, norm
from flowpose.tracking.boxes import Boxes, box_centre, box_size

# Below this motion, a person hardly moves. Somebody who walks has about 0.2 sizes/s.
MIN_MOTION = 0.1
# The motion is measured over this time, because keypoints jitter from frame to frame.
_MOTION_S = 0.3
# A joint counts with at most this speed, so that clapping hands make no performer.
_MAX_JOINT_SPEED = 0.5
# The flow has lost a joint if its forward-backward error is above this fraction of the size.
MAX_FB_ERROR = 0.01
# Somebody is small beside another person below this fraction of their size.
SMALL = 0.8
# People point a camera at their subject. So between these distances from the middle, where 1 is the
# left or right edge, a person's weight falls from 1 to the lowest.
_OFFSETS = 0.4, 0.9
_MIN_WEIGHT = 0.25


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


def measure_keypoint_motion(
    keypoints: Float[np.ndarray, "n K 2"], time: Values, boxes: Boxes
) -> Values:
    """Do what `measure_motion` does, for the keypoints (px) of one track at these times (s)."""
    later = np.searchsorted(time, time + _MOTION_S).clip(max=len(time) - 1)
    elapsed_s = np.maximum(time[later] - time, _MOTION_S)[:, None, None]
    return measure_motion((keypoints[later] - keypoints) / elapsed_s, boxes)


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
