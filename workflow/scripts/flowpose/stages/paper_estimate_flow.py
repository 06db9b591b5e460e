"""The paper's stage that estimates the flow with RAFT."""

from collections.abc import Iterator

from flowpose.arrays import Flow, Frames
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.paper.compact_flow import round_far_from_person
from flowpose.paper.estimate_flow import estimate_flow
from flowpose.types.first_estimate import FirstEstimate


def paper_estimate_flow(
    frames: Frames, raft: LoadedRaft, first: FirstEstimate, *, exact_everywhere: bool = False
) -> Iterator[Flow]:
    """Estimate the flow from each frame to the next, as the authors' code does.

    Args:
        frames: The T frames of the sequence, RGB.
        raft: RAFT in float32, before or after a finetuning.
        first: Says where the person is. Far from them, the flow is rounded to 1/32 px.
        exact_everywhere: Whether nothing is rounded, because every pixel will be scored.

    Returns:
        The T-1 flows, px, without forward-backward errors. They are computed while they are read.
    """
    assert raft.precision == "exact"
    flows = estimate_flow(raft.model, frames, updates=raft.updates)
    return flows if exact_everywhere else round_far_from_person(flows, first)
