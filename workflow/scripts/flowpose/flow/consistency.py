"""The forward-backward check of a flow."""

import cv2

from flowpose.arrays import Flow
from flowpose.geometry.warping import forward_backward_error
from flowpose.types.flow import FlowResult

# Forward-backward errors are means over cells of this size, like those of RAFT.
_CELL_PX = 8


def add_fb_error(forward: Flow, backward: Flow) -> FlowResult:
    """Add the forward-backward error to a flow in px, as its mean in cells of 8 x 8 px."""
    height, width = forward.shape[:2]
    size = max(width // _CELL_PX, 1), max(height // _CELL_PX, 1)
    error = forward_backward_error(forward, backward)
    return FlowResult(forward, cv2.resize(error, size, interpolation=cv2.INTER_AREA))
