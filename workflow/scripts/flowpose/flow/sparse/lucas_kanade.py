"""Sparse optical flow at the joints, by the pyramidal method of Lucas and Kanade (1981).

It is as exact there as dense inverse search, and takes a tenth of the time.
"""

import cv2
import numpy as np
from jaxtyping import Float, UInt8

from flowpose.arrays import RgbImage

# People are tracked at the level of the pyramid in which they have this size, or up to twice that.
_MIN_PERSON_PX = 160
# The side of the window around a point, as a fraction of the person's size: about a limb's width.
_WINDOW_FRACTION = 0.07
_MIN_WINDOW_PX = 7
# The search begins this many levels higher. It then finds motions of a third of the person's size.
_SEARCH_LEVELS = 3
# Only this margin around the points is searched, as a fraction of the person's size.
_MARGIN_FRACTION = 0.35
# The search at each level ends after 10 iterations, or at a step of 0.03 px.
_CRITERIA = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 10, 0.03)

# A grey image, and copies of it that have half the size of the one before.
Pyramid = list[UInt8[np.ndarray, "_ _"]]


def build_image_pyramid(image: RgbImage) -> Pyramid:
    """Convert an RGB image to grey, and halve it until no person is too large for tracking.

    The image has the shape (h, w, 3). The first level has its full size.
    """
    levels = [cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)]
    while max(levels[-1].shape) >= 2 * _MIN_PERSON_PX and min(levels[-1].shape) > 1:
        height, width = (side // 2 for side in levels[-1].shape)
        even = levels[-1][: 2 * height, : 2 * width]
        levels.append(cv2.resize(even, (width, height), interpolation=cv2.INTER_AREA))
    return levels


def drop_fine_levels(pyramid: Pyramid, size: float) -> Pyramid:
    """Empty the levels that are too fine for a person of this size in px, to save memory."""
    level = _choose_level(pyramid, size)
    return [np.empty((0, 0), np.uint8)] * level + pyramid[level:]


def _choose_level(pyramid: Pyramid, size: float) -> int:
    """Choose the level for a person of this size in px, or the next one that is not empty."""
    level = min(int(np.log2(max(size / _MIN_PERSON_PX, 1))), len(pyramid) - 1)
    return max(level, sum(not image.size for image in pyramid))


def track_points(
    pyramid: Pyramid, next_pyramid: Pyramid, points: Float[np.ndarray, "*n 2"], size: float
) -> Float[np.ndarray, "*n 2"]:
    """Follow points on a person from one image to another.

    Args:
        points: Positions in the first image, px, shape (..., 2). They may be NaN.
        size: The height of the person, px.

    Returns:
        The positions in the second image, px; NaN for points that are outside the first or lost.
    """
    level = max(_choose_level(pyramid, size), _choose_level(next_pyramid, size))
    scale = 0.5**level
    scaled = (points + 0.5) * scale - 0.5
    is_inside = ((scaled >= 0) & (scaled <= np.array(pyramid[level].shape[::-1]) - 1)).all(-1)
    moved = np.full(points.shape, np.nan)
    if not is_inside.any():
        return moved

    starts = scaled[is_inside]
    window = max(round(_WINDOW_FRACTION * size * scale), _MIN_WINDOW_PX)
    margin = _MARGIN_FRACTION * size * scale + window
    left, top = corner = np.maximum(starts.min(0) - margin, 0).astype(int)
    right, bottom = (starts.max(0) + margin).astype(int)
    ends, status, _ = cv2.calcOpticalFlowPyrLK(
        pyramid[level][top:bottom, left:right],
        next_pyramid[level][top:bottom, left:right],
        (starts - corner).astype(np.float32),
        None,
        winSize=(window, window),
        maxLevel=_SEARCH_LEVELS,
        criteria=_CRITERIA,
    )
    ends = ends.reshape(-1, 2) + corner
    moved[is_inside] = np.where(status.reshape(-1, 1), (ends + 0.5) / scale - 0.5, np.nan)
    return moved
