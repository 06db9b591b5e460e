"""The paper's stage that estimates the flow with a network."""

from collections.abc import Iterator

import torch

from flowpose._utils.streams import slice_stream
from flowpose.arrays import Flow, Frames
from flowpose.flow.network import Network
from flowpose.paper.compact_flow import round_far_from_person
from flowpose.settings import FinetuningMode
from flowpose.types.first_estimate import FirstEstimate


def paper_estimate_flow(
    frames: Frames,
    network: Network,
    mode: FinetuningMode,
    first: FirstEstimate | None = None,
    pairs: range | None = None,
) -> Iterator[Flow]:
    """Estimate the flow from each frame to the next.

    Args:
        frames: The T frames of the sequence, RGB.
        mode: "exact" rounds like the authors' code. "fast" is the same up to rounding.
        first: Says where the person is. Far from them, the flow is rounded to 1/32 px. None keeps
            all digits, for a sequence in which every pixel is scored.
        pairs: The consecutive pairs to compute; see `select_pairs`. None is all T-1.

    Returns:
        The flows, px, without forward-backward errors. They are computed while they are read.
    """
    pairs = range(len(frames) - 1) if pairs is None else pairs
    if mode == "exact":
        flows = network.make_forward_pass(frames, mode).prepare(pairs)
    else:
        estimator = network.make_estimator(torch.get_num_threads())
        images = slice_stream(frames, range(pairs.start, pairs.stop + 1))
        flows = estimator.map_pairs(lambda _, *pair: estimator.estimate_forward(*pair), images)
    return flows if first is None else round_far_from_person(flows, first, pairs.start)
