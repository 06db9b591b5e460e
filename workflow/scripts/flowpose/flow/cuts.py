"""Pairs of frames that span a cut, and so have no true flow."""

import cv2
import numpy as np

from flowpose.arrays import RgbImage
from flowpose.flow.dis import search_flow
from flowpose.geometry.warping import warp

# Two images are of one shot if their details correlate at least this much, at this size.
_MIN_CORRELATION, _THUMBNAIL_PX = 0.4, (128, 96)
# A cut changes the blurred image by at least this many grey levels on average.
_MIN_CHANGE = 3


def is_cut(image: RgbImage, next_image: RgbImage) -> bool:
    """Tell whether no motion turns an RGB image into the next. Their brightness does not matter."""
    first, second = (
        cv2.resize(item, _THUMBNAIL_PX, interpolation=cv2.INTER_AREA)
        for item in (image, next_image)
    )
    # The noise on a plain wall does not correlate either.
    if cv2.absdiff(cv2.blur(first, (7, 7)), cv2.blur(second, (7, 7))).mean() < _MIN_CHANGE:
        return False
    aligned = first, warp(second, search_flow(first, second))
    a, b = (item.astype(np.float32) - cv2.blur(item, (7, 7)) for item in aligned)
    # With one grey level more, two blank images agree.
    correlation = (np.mean(a * b) + 1) / np.sqrt((np.mean(a * a) + 1) * (np.mean(b * b) + 1))
    return bool(correlation < _MIN_CORRELATION)
