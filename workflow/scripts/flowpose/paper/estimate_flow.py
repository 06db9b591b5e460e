"""Estimating the flow with torchvision's own operations, which round like the authors' code."""

from collections.abc import Iterator

import torch
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import Flow, Frames
from flowpose.flow.raft.tensors import as_array, as_images, pad_image, unpad
from flowpose.flow.raft.training import predict_flow


def estimate_flow(model: RAFT, frames: Frames, *, updates: int) -> Iterator[Flow]:
    """Estimate the flow from each frame to the next, without forward-backward errors.

    Args:
        model: RAFT. In training mode, BatchNorm updates its statistics, as in the authors' code
            before a finetuning (docs/paper.md, B9).
        frames: The T frames of the sequence, RGB.
        updates: Number of recurrent updates.

    Yields:
        The T-1 flows, px.
    """
    device = next(model.parameters()).device
    image_shape = frames[0].shape[:2]
    for t in range(len(frames) - 1):
        pair = torch.stack([pad_image(frames[t], device), pad_image(frames[t + 1], device)])
        with torch.no_grad():
            flow = predict_flow(model, as_images(pair), updates=updates)
        yield as_array(unpad(flow, image_shape))
