"""Optical flow together with its forward-backward error."""

from typing import NamedTuple

from flowpose.arrays import FbErrorMap, Flow

FlowWithError = tuple[Flow, FbErrorMap]


class FlowResult(NamedTuple):
    """The result of estimating the flow between two frames.

    Attributes:
        flow: The flow from the first frame to the second in px, shape (H, W, 2).
        fb_error: Its forward-backward error in px, on a coarser grid. None if not computed.
        network_flow: The finetuned network's own flow, before fusion. None without finetuning.
    """

    flow: Flow
    fb_error: FbErrorMap | None = None
    network_flow: Flow | None = None
