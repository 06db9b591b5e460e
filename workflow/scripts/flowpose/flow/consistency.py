"""Where a flow cannot be trusted: its forward-backward error, occlusions, and cuts."""

import cv2
import numpy as np

from flowpose.arrays import Flow, Mask, RgbImage
from flowpose.flow.dis import search_flow
from flowpose.geometry.warping import forward_backward_error, pixel_grid, warp
from flowpose.types.flow import FlowResult

# Forward-backward errors are means over cells of this size, like those of RAFT.
_CELL_PX = 8
# The constants of Sundaram et al., "Dense Point Trajectories", ECCV 2010.
_RELATIVE_ERROR, _SQUARED_ERROR_PX2 = 0.01, 0.5
# Two images are of one shot if their details correlate at least this much, at this size.
_MIN_CORRELATION, _THUMBNAIL_PX = 0.4, (128, 96)


def add_fb_error(forward: Flow, backward: Flow) -> FlowResult:
    """Add the forward-backward error to a flow in px, as its mean in cells of 8 x 8 px."""
    height, width = forward.shape[:2]
    size = max(width // _CELL_PX, 1), max(height // _CELL_PX, 1)
    error = forward_backward_error(forward, backward)
    return FlowResult(forward, cv2.resize(error, size, interpolation=cv2.INTER_AREA))


def find_occlusions(forward: Flow, backward: Flow) -> Mask:
    """Find the pixels that leave the image, or that the backward flow does not bring back, px."""
    returned, (height, width) = warp(backward, forward), forward.shape[:2]
    excess = (forward + returned) ** 2 - _RELATIVE_ERROR * (forward**2 + returned**2)
    x, y = cv2.split(pixel_grid((height, width)) + forward + 0.5)
    leaves = (x < 0) | (x > width) | (y < 0) | (y > height)
    return np.asarray(leaves | (excess[..., 0] + excess[..., 1] > _SQUARED_ERROR_PX2))


def is_cut(image: RgbImage, next_image: RgbImage) -> bool:
    """Tell whether no motion turns an RGB image into the next. Their brightness does not matter."""
    first, second = (
        cv2.resize(item, _THUMBNAIL_PX, interpolation=cv2.INTER_AREA)
        for item in (image, next_image)
    )
    aligned = first, warp(second, search_flow(first, second))
    a, b = (item.astype(np.float32) - cv2.blur(item, (7, 7)) for item in aligned)
    # With one grey level more, two blank images agree.
    correlation = (np.mean(a * b) + 1) / np.sqrt((np.mean(a * a) + 1) * (np.mean(b * b) + 1))
    return bool(correlation < _MIN_CORRELATION)
