"""The stage that estimates the dense flow, with a network or by dense inverse search."""

from collections.abc import Iterator
from functools import partial

from flowpose._utils.streams import prefetch_map, slice_stream
from flowpose.arrays import Flow, Flows, Frames
from flowpose.flow.consistency import add_fb_error
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.types.flow import FlowResult


def estimate_flow(
    frames: Frames,
    estimator: Estimator,
    pairs: range,
    *,
    backward: bool = True,
    earlier_flows: Flows | None = None,
) -> Iterator[FlowResult]:
    """Estimate the flow from a frame to the next, for some pairs of frames.

    Args:
        frames: The T frames of the sequence, RGB.
        pairs: The pairs to compute. Pair t is the frames t and t+1.
        backward: Whether to estimate the backward flow, too, for the forward-backward error.
        earlier_flows: The T-1 flows from which the paper's fast finetuning has started, px. They
            are continued. There is no backward flow in this case.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px.
    """

    def estimate_pair(first: int, n: int, frame: Encoded, next_frame: Encoded) -> tuple[Flow, ...]:
        if earlier_flows is not None:
            return (estimator.continue_flow(frame, next_frame, earlier_flows[first + n]),)
        if backward:
            return estimator.estimate(frame, next_frame)
        return (estimator.estimate_forward(frame, next_frame),)

    def check_and_round(flows: tuple[Flow, ...]) -> FlowResult:
        return (add_fb_error(*flows) if len(flows) == 2 else FlowResult(*flows)).round()

    # Consecutive pairs share a frame, which is encoded only once.
    runs = [pairs] if pairs.step == 1 else [range(t, t + 1) for t in pairs]
    for run in runs:
        images = slice_stream(frames, range(run.start, run.stop + 1))
        flows = estimator.map_pairs(partial(estimate_pair, run.start), images)
        # Another thread finishes each pair, so that a GPU need not wait for that.
        yield from prefetch_map(check_and_round, flows, 1)
