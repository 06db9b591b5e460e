"""Adapting a flow to a pose without a network."""

from collections.abc import Iterator

from flowpose._utils.streams import prefetch_map
from flowpose.flow.dis import search_flow
from flowpose.flow.guidance import PoseGuide
from flowpose.types.flow import FlowResult


def adapt_dis_flow(guide: PoseGuide, threads: int = 1) -> Iterator[FlowResult]:
    """Estimate the person's flow again by dense inverse search, guided by the pose.

    Args:
        guide: The pose, the crops of the person, and the flows to improve.
        threads: Number of pairs of frames that are computed at the same time.

    Returns:
        The adapted flow of each pair, in px of the frames.
    """

    def adapt_pair(t: int) -> FlowResult:
        pair = guide[t]
        forward = search_flow(*pair.images, pair.propose())
        backward = search_flow(*pair.images[::-1], pair.invert(forward))
        return pair.paste_result(pair.fuse(forward, backward))

    return prefetch_map(adapt_pair, range(len(guide)), threads)
