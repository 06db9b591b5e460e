"""RAFT's flow by torchvision's own operations, which round like the reference."""

from collections.abc import Iterator

import torch
from torchvision.models.optical_flow import RAFT

from flowpose._utils.devices import Precision
from flowpose.arrays import Flow, Frames
from flowpose.flow.raft.padding import as_array, as_images, pad_image, unpad
from flowpose.flow.raft.training import predict_flow


def estimate_flow(
    model: RAFT, frames: Frames, *, updates: int, precision: Precision = "exact"
) -> Iterator[Flow]:
    """Flow of each frame to the next, in px, without forward-backward errors.

    If the model is in training mode, BatchNorm updates its statistics, as in the reference before
    the finetuning (docs/paper.md, B9).
    """
    assert precision == "exact"
    device, size = next(model.parameters()).device, frames[0].shape[:2]
    for t in range(len(frames) - 1):
        images = as_images(
            torch.stack([pad_image(frames[t], device), pad_image(frames[t + 1], device)])
        )
        with torch.no_grad():
            flow = predict_flow(model, images, updates=updates)
        yield as_array(unpad(flow, size))
