"""Estimating the optical flow of a video with RAFT."""

from collections.abc import Iterator

import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT

from flowpose._utils.devices import Precision
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Frames
from flowpose.flow.consistency import add_fb_error
from flowpose.flow.raft.inference import Encoded, apply_heads, map_pairs, run_updates
from flowpose.flow.raft.padding import as_array, unpad
from flowpose.types.flow import FlowWithError

# The backward flow starts from the negative forward flow. More updates do not improve poses.
BACKWARD_UPDATES = 2


def estimate_raft_flow(
    model: RAFT, frames: Frames, *, updates: int, precision: Precision = "exact"
) -> Iterator[FlowWithError]:
    """Estimate the flow from each frame to the next with RAFT (Teed and Deng, ECCV 2020).

    Args:
        model: RAFT in evaluation mode, on any device.
        frames: The T frames of the sequence, RGB.
        updates: Number of recurrent updates of the forward flow.
        precision: "exact" is float32, and "fast" is bfloat16.

    Yields:
        For each of the T-1 pairs, the flow and its forward-backward error, px. The error has 1/8 of
        the resolution.
    """
    image_shape = frames[0].shape[:2]

    def estimate_pair(_: int, frame: Encoded, next_frame: Encoded) -> Float[Tensor, "1 4 H W"]:
        state = run_updates(model, frame, next_frame, updates, precision)
        forward = apply_heads(model, *state, precision)
        state = run_updates(model, next_frame, frame, BACKWARD_UPDATES, precision, -forward)
        backward = apply_heads(model, *state, precision)
        return unpad(torch.cat([forward, backward], 1), image_shape)

    # Another thread waits for the copy from a GPU, so that the GPU always has the next pair to do.
    on_device = map_pairs(estimate_pair, model, frames, precision)
    for flows in prefetch_map(as_array, on_device, threads=1):
        yield add_fb_error(forward=flows[..., :2], backward=flows[..., 2:])
