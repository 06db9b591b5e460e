"""The stage that estimates the dense flow, with a network or by dense inverse search."""

from collections.abc import Iterator
from contextlib import closing

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow, Frames
from flowpose.flow.consistency import add_fb_error
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.types.flow import FlowResult


def estimate_flow(
    frames: Frames, estimator: Estimator, *, backward: bool = True
) -> Iterator[FlowResult]:
    """Estimate the flow from each frame to the next.

    Args:
        frames: The T frames of the sequence, RGB.
        backward: Whether to estimate the backward flow, too, for the forward-backward error.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px.
    """

    def estimate_pair(_: int, frame: Encoded, next_frame: Encoded) -> tuple[Flow, ...]:
        if backward:
            return estimator.estimate(frame, next_frame)
        return (estimator.estimate_forward(frame, next_frame),)

    def check_and_round(flows: tuple[Flow, ...]) -> FlowResult:
        return (add_fb_error(*flows) if len(flows) == 2 else FlowResult(*flows)).round()

    # Another thread finishes each pair, so that a GPU need not wait for that.
    with closing(estimator.map_pairs(estimate_pair, frames)) as estimates:
        yield from prefetch_map(check_and_round, estimates, 1)
