"""Estimating the optical flow of a video with RAFT."""

from collections.abc import Iterator

import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose._utils.devices import Precision
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Frames
from flowpose.flow.consistency import check_flow
from flowpose.flow.raft.inference import Encoded, apply_heads, map_pairs, run_updates
from flowpose.flow.raft.padding import as_array, unpad
from flowpose.types.flow import FlowWithError

# The backward flow starts from the negative forward flow. More updates do not improve poses.
BACKWARD_UPDATES = 2


def estimate_flow(
    model: RAFT, frames: Frames, *, updates: int, precision: Precision = "exact"
) -> Iterator[FlowWithError]:
    """Estimate the flow from each frame to the next, px, and its forward-backward error."""
    size = frames[0].shape[:2]

    def both_ways(_: int, frame: Encoded, next_frame: Encoded) -> Float[Tensor, "1 4 H W"]:
        state = run_updates(model, frame, next_frame, updates, precision)
        flow = apply_heads(model, *state, precision)
        state = run_updates(model, next_frame, frame, BACKWARD_UPDATES, precision, start=-flow)
        return unpad(torch.cat([flow, apply_heads(model, *state, precision)], 1), size)

    # Another thread waits for the copy from a GPU, which so always has the next pair to do.
    for flows in prefetch_map(as_array, map_pairs(both_ways, model, frames, precision), threads=1):
        yield check_flow(flows[..., :2], flows[..., 2:])
