"""Track points on a person with the pyramidal optical flow of Lucas and Kanade (1981).

The resolution and the window size are adapted to the size of the person. At the joints, this is as
accurate as DIS, and takes a tenth of the time.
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
# The search begins this many levels coarser. It then finds motions of a third of the person's size.
_SEARCH_LEVELS = 3
# Only this margin around the points is searched, as a fraction of the person's size.
_MARGIN_FRACTION = 0.35
# The search at each level ends after 10 iterations, or when the point moves by less than 0.03 px.
_CRITERIA = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 10, 0.03)

# A grey image, and copies of it that have half the size of the one before.
Pyramid = list[UInt8[np.ndarray, "_ _"]]


def build_image_pyramid(image: RgbImage) -> Pyramid:
    """Build a pyramid of grey images for tracking, each half the size of the one before.

    Args:
        image: An RGB image, shape (h, w, 3).

    Returns:
        The levels, beginning with the full size. The last level is the first whose longer side is
        below 320 pixels, so that even a person who fills the image is small enough there.
    """
    levels = [cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)]
    while max(levels[-1].shape) >= 2 * _MIN_PERSON_PX and min(levels[-1].shape) > 1:
        height, width = (side // 2 for side in levels[-1].shape)
        even = levels[-1][: 2 * height, : 2 * width]
        levels.append(cv2.resize(even, (width, height), interpolation=cv2.INTER_AREA))
    return levels


def drop_fine_levels(pyramid: Pyramid, size: float) -> Pyramid:
    """Free the high-resolution levels of an image pyramid that tracking a person will not need.

    Large people are tracked at a reduced resolution, so the finer levels only take up memory.

    Args:
        pyramid: Grey images, each half the size of the one before.
        size: The size of the person in pixels of the full-size image.

    Returns:
        A pyramid with the same number of levels, in which the unneeded levels are empty arrays.
    """
    level = _choose_level(pyramid, size)
    return [np.empty((0, 0), np.uint8)] * level + pyramid[level:]


def _choose_level(pyramid: Pyramid, size: float) -> int:
    """Choose the pyramid level at which to track a person who is `size` pixels tall at level 0.

    This is the level at which the person measures 160 to 320 pixels, or level 0 for a smaller
    person. The finest levels may have been emptied to save memory. If the wanted level is empty,
    the finest non-empty level is chosen.
    """
    level = min(int(np.log2(max(size / _MIN_PERSON_PX, 1))), len(pyramid) - 1)
    return max(level, sum(not image.size for image in pyramid))


def track_points(
    pyramid: Pyramid, next_pyramid: Pyramid, points: Float[np.ndarray, "*n 2"], size: float
) -> Float[np.ndarray, "*n 2"]:
    """Track points on a person from one image to another with pyramidal Lucas-Kanade.

    Args:
        pyramid: The grey image pyramid of the first image, from `build_image_pyramid`.
        next_pyramid: The pyramid of the second image.
        points: Positions in pixels of the full-size first image, shape (..., 2). They may be NaN.
        size: The height of the person in pixels, which sets the resolution and the window size.

    Returns:
        The positions in the second image in pixels, shape (..., 2). Points that were NaN, were
        outside the first image or could not be tracked are NaN.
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
