"""Estimating the optical flow of a video with RAFT."""

from collections.abc import Iterator

import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import Frames
from flowpose.flow.field_file import CheckedFlow, check_flow
from flowpose.raft.inference import Encoded, map_pairs, read_out, run_updates
from flowpose.raft.padding import as_array, unpadded
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import worked_behind

# The backward flow starts from the negative forward flow. More updates do not improve poses.
BACKWARD_UPDATES = 2


def estimate_flow(
    model: RAFT, frames: Frames, *, updates: int, precision: Precision = "exact"
) -> Iterator[CheckedFlow]:
    """Estimate the flow from each frame to the next, px, and its forward-backward error."""
    size = frames[0].shape[:2]

    def both_ways(_: int, frame: Encoded, next_frame: Encoded) -> Float[Tensor, "1 4 H W"]:
        state = run_updates(model, frame, next_frame, updates, precision)
        flow = read_out(model, *state, precision)
        state = run_updates(model, next_frame, frame, BACKWARD_UPDATES, precision, start=-flow)
        return unpadded(torch.cat([flow, read_out(model, *state, precision)], 1), size)

    # Another thread waits for the copy from a GPU, which so always has the next pair to do.
    for flows in worked_behind(as_array, map_pairs(both_ways, model, frames, precision), threads=1):
        yield check_flow(flows[..., :2], flows[..., 2:])
