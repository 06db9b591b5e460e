"""A flow with what is known about it."""

from typing import NamedTuple

from flowpose.arrays import FbErrorMap, Flow

FlowWithError = tuple[Flow, FbErrorMap]


class FlowResult(NamedTuple):
    """What flow_k.h5 stores for a pair of frames."""

    flow: Flow
    fb_error: FbErrorMap | None = None
    network_flow: Flow | None = None  # the finetuned network's own flow, before it is fused
