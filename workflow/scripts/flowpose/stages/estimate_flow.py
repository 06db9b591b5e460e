"""The stage that estimates the dense flow, with a network or by dense inverse search."""

from collections.abc import Iterator

from flowpose._utils.streams import prefetch_map, slice_stream
from flowpose.arrays import Flow, Frames
from flowpose.flow.consistency import add_fb_error
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.types.flow import FlowResult


def estimate_flow(
    frames: Frames, estimator: Estimator, pairs: range, *, backward: bool = True
) -> Iterator[FlowResult]:
    """Estimate the flow from a frame to the next, for some pairs of frames.

    Args:
        frames: The T frames of the sequence, RGB.
        pairs: The pairs to compute. Pair t is the frames t and t+1.
        backward: Whether to estimate the backward flow, too, for the forward-backward error.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px.
    """

    def estimate_pair(_: int, frame: Encoded, next_frame: Encoded) -> tuple[Flow, ...]:
        if backward:
            return estimator.estimate(frame, next_frame)
        return (estimator.estimate_forward(frame, next_frame),)

    def check_and_round(flows: tuple[Flow, ...]) -> FlowResult:
        return (add_fb_error(*flows) if backward else FlowResult(*flows)).round()

    # Consecutive pairs share a frame, which is encoded only once.
    runs = [pairs] if pairs.step == 1 else [range(t, t + 1) for t in pairs]
    for run in runs:
        images = slice_stream(frames, range(run.start, run.stop + 1))
        # Another thread finishes each pair, so that a GPU need not wait for that.
        yield from prefetch_map(check_and_round, estimator.map_pairs(estimate_pair, images), 1)
