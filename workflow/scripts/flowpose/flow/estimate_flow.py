"""Estimate the dense optical flow of a whole sequence, with a network or by DIS.

No poses are used here. Later steps improve this initial flow with the help of the people's poses.
"""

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
    """Estimate the dense optical flow from each frame of a sequence to the next frame.

    Args:
        frames: The T RGB frames, each of shape (H, W, 3).
        estimator: A flow network or DIS, ready to run.
        backward: Whether to estimate the backward flow, too. It is used only to compute the
            forward-backward error, which shows where the flow is unreliable.

    Yields:
        For each of the T-1 pairs of frames, the flow (H, W, 2) and its forward-backward error, both
        in pixels. The error is None without `backward`.
    """

    def estimate_pair(_: int, frame: Encoded, next_frame: Encoded) -> tuple[Flow, ...]:
        if backward:
            return estimator.estimate(frame, next_frame)
        return (estimator.estimate_forward(frame, next_frame),)

    def check(flows: tuple[Flow, ...]) -> FlowResult:
        return add_fb_error(*flows) if len(flows) == 2 else FlowResult(*flows)

    # A second thread computes the error, so that a GPU can start on the next pair.
    with closing(estimator.map_pairs(estimate_pair, frames)) as estimates:
        yield from prefetch_map(check, estimates, 1)
