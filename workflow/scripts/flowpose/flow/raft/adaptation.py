"""Adapting RAFT's flow to a pose.

RAFT estimates the flow again on zoomed crops of the person, starting from the motion of the pose.
The result is fused with that motion.
"""

from collections.abc import Iterator

from torchvision.models.optical_flow import RAFT

from flowpose._utils.devices import Precision
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow
from flowpose.flow.guidance import GuidedPair, PoseGuide
from flowpose.flow.raft.estimation import BACKWARD_UPDATES
from flowpose.flow.raft.inference import Encoded, apply_heads, map_pairs, run_updates
from flowpose.flow.raft.padding import as_array, pad_image, unpad
from flowpose.types.flow import FlowResult


def adapt_raft_flow(
    model: RAFT, guide: PoseGuide, *, updates: int, precision: Precision = "exact"
) -> Iterator[FlowResult]:
    """Estimate the person's flow again, guided by the pose. RAFT is not changed.

    Args:
        model: RAFT.
        guide: The pose, the crops of the person, and the flows to improve.
        updates: Number of recurrent updates.
        precision: Of RAFT's computations.

    Returns:
        The adapted flow of each pair, in px of the frames.
    """
    device, shape = next(model.parameters()).device, guide.crops[0].shape[:2]

    def run_raft(crop: Encoded, next_crop: Encoded, start: Flow, updates: int) -> Flow:
        initial_flow = pad_image(start, device)[None]
        state = run_updates(model, crop, next_crop, updates, precision, initial_flow)
        return as_array(unpad(apply_heads(model, *state, precision), shape))

    def estimate(t: int, crop: Encoded, next_crop: Encoded) -> tuple[GuidedPair, Flow, Flow]:
        pair = guide[t]
        forward = run_raft(crop, next_crop, pair.propose(), updates)
        return pair, forward, run_raft(next_crop, crop, pair.invert(forward), BACKWARD_UPDATES)

    def fuse_and_paste(estimated: tuple[GuidedPair, Flow, Flow]) -> FlowResult:
        pair, forward, backward = estimated
        return pair.paste_result(pair.fuse(forward, backward))

    return prefetch_map(
        fuse_and_paste, map_pairs(estimate, model, guide.crops, precision), threads=1
    )
