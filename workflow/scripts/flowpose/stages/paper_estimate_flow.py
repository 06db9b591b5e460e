"""The paper's stage that estimates the flow with RAFT."""

from collections.abc import Iterator

from flowpose.arrays import Flow, Frames
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.paper.estimate_flow import estimate_flow


def paper_estimate_flow(frames: Frames, raft: LoadedRaft) -> Iterator[Flow]:
    """Estimate the flow from each frame to the next, rounding as the authors' code does.

    Args:
        frames: The T frames of the sequence, RGB.
        raft: RAFT in float32, before or after a finetuning.

    Returns:
        The T-1 flows, px, without forward-backward errors. They are computed while they are read.
    """
    assert raft.precision == "exact"
    return estimate_flow(raft.model, frames, updates=raft.updates)
