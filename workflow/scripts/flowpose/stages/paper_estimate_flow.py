"""The stage that estimates the flow of the exact mode, with the rounding of the authors' code."""

from collections.abc import Iterator

from flowpose.arrays import Flow, Frames
from flowpose.flow.network import Network
from flowpose.paper.compact_flow import round_far_from_person
from flowpose.types.first_estimate import FirstEstimate


def paper_estimate_flow(
    frames: Frames, network: Network, first: FirstEstimate | None = None
) -> Iterator[Flow]:
    """Estimate the flow from each frame to the next.

    Args:
        frames: The T frames of the sequence, RGB.
        first: Says where the person is. Far from them, the flow is rounded to 1/32 px. None keeps
            all digits, for a sequence in which every pixel is scored.

    Returns:
        The flows, px, without forward-backward errors. They are computed while they are read.
    """
    flows = network.make_exact_pass(frames).estimate(range(len(frames) - 1))
    return flows if first is None else round_far_from_person(flows, first)
