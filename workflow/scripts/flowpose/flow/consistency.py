"""Forward-backward consistency of optical flow, which shows where a flow is unreliable.

A pixel that follows a correct forward flow and then the backward flow returns to where it started.
Where it does not, the flow is wrong or the pixel is occluded in the second image.
"""

import cv2
import numpy as np

from flowpose.arrays import Flow, Mask
from flowpose.geometry.warping import forward_backward_error, pixel_grid, warp
from flowpose.types.flow import FlowResult

# Forward-backward errors are averaged over square cells of this side, the resolution of RAFT.
_CELL_PX = 8
# The thresholds of the occlusion test of Sundaram et al., "Dense Point Trajectories", ECCV 2010.
_RELATIVE_ERROR, _SQUARED_ERROR_PX2 = 0.01, 0.5


def add_fb_error(forward: Flow, backward: Flow) -> FlowResult:
    """Compute the forward-backward error of a flow, and return it together with the flow.

    Args:
        forward: The flow from the first image to the second in pixels, shape (H, W, 2).
        backward: The flow from the second image to the first in pixels, shape (H, W, 2).

    Returns:
        The forward flow, and its error in pixels, averaged over cells of about 8 x 8 pixels, shape
        (H // 8, W // 8).
    """
    height, width = forward.shape[:2]
    size = max(width // _CELL_PX, 1), max(height // _CELL_PX, 1)
    error = forward_backward_error(forward, backward)
    return FlowResult(forward, cv2.resize(error, size, interpolation=cv2.INTER_AREA))


def find_occlusions(forward: Flow, backward: Flow) -> Mask:
    """Find the pixels of the first image of a pair that are not visible in the second image.

    A pixel counts as occluded if the forward flow moves it out of the image, or if the backward
    flow does not bring it back. The tolerance grows with the length of the motion (Sundaram et al.,
    ECCV 2010). Pixels with a wrong flow usually fail this test, too.

    Args:
        forward: The flow from the first image to the second in pixels, shape (H, W, 2).
        backward: The flow from the second image to the first in pixels, shape (H, W, 2).

    Returns:
        A mask that is true for the occluded pixels, shape (H, W).
    """
    returned, (height, width) = warp(backward, forward), forward.shape[:2]
    excess = (forward + returned) ** 2 - _RELATIVE_ERROR * (forward**2 + returned**2)
    x, y = cv2.split(pixel_grid((height, width)) + forward + 0.5)
    leaves = (x < 0) | (x > width) | (y < 0) | (y > height)
    return np.asarray(leaves | (excess[..., 0] + excess[..., 1] > _SQUARED_ERROR_PX2))
