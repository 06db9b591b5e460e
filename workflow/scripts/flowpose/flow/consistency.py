"""Where a flow cannot be trusted: its forward-backward error, and occlusions."""

import cv2
import numpy as np

from flowpose.arrays import Flow, Mask
from flowpose.geometry.warping import forward_backward_error, pixel_grid, warp
from flowpose.types.flow import FlowResult

# Forward-backward errors are means over cells of this size, like those of RAFT.
_CELL_PX = 8
# The constants of Sundaram et al., "Dense Point Trajectories", ECCV 2010.
_RELATIVE_ERROR, _SQUARED_ERROR_PX2 = 0.01, 0.5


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
