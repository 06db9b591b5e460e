"""The stage that estimates the dense flow, with RAFT or by dense inverse search."""

from collections.abc import Iterator

from flowpose._utils.streams import slice_stream
from flowpose.arrays import Frames
from flowpose.flow.estimator import Estimator
from flowpose.types.flow import FlowResult, FlowWithError


def estimate_flow(frames: Frames, estimator: Estimator, pairs: range) -> Iterator[FlowResult]:
    """Estimate the flow from a frame to the next, for some pairs of frames.

    Args:
        frames: The T frames of the sequence, RGB.
        estimator: RAFT, or dense inverse search.
        pairs: The pairs to compute; see `select_pairs`.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px.
    """
    # Consecutive pairs share a frame, which RAFT encodes only once.
    runs = [pairs] if pairs.step == 1 else [range(t, t + 1) for t in pairs]
    for run in filter(None, runs):
        for result in _estimate(slice_stream(frames, range(run.start, run.stop + 1)), estimator):
            yield FlowResult(*result).round()


def _estimate(frames: Frames, estimator: Estimator) -> Iterator[FlowWithError]:
    """Run the estimator on consecutive frames. The code of the other one is not imported."""
    if estimator.raft is None:
        from flowpose.flow.dis import estimate_dis_flow

        return estimate_dis_flow(frames, estimator.threads)
    from flowpose.flow.raft.estimation import estimate_raft_flow

    return estimate_raft_flow(
        estimator.raft, frames, updates=estimator.updates, precision=estimator.precision
    )
