"""RAFT's flow by torchvision's own operations, which round like the reference."""

from collections.abc import Iterator

import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import make_coords_grid, upsample_flow

from flowpose.arrays import Flow, Frames
from flowpose.raft.padding import as_array, as_images, padded, unpadded
from flowpose.runtime.devices import Precision


def torchvision_flow(
    model: RAFT, images: Float[Tensor, "n 3 h w"], *, updates: int
) -> Float[Tensor, "n-1 2 h w"]:
    """The flow from each padded image to the next, px, with the gradient of all updates.

    Finetuning amplifies rounding, so the order of operations matters. Unlike torchvision's own
    `forward`, it upsamples only the last update's flow.
    """
    features = model.feature_encoder(images)
    model.corr_block.build_pyramid(features[:-1], features[1:])
    context = model.context_encoder(images[:-1])
    hidden_size = model.update_block.hidden_state_size
    hidden, context = context[:, :hidden_size].tanh(), context[:, hidden_size:].relu()
    origin = make_coords_grid(len(context), *context.shape[-2:], context.device)
    coords = origin
    for _ in range(updates):
        coords = coords.detach()
        correlation = model.corr_block.index_pyramid(centroids_coords=coords)
        hidden, delta = model.update_block(hidden, context, correlation, coords - origin)
        coords = coords + delta
    mask = None if model.mask_predictor is None else model.mask_predictor(hidden)
    return upsample_flow(coords - origin, up_mask=mask)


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
        images = as_images(torch.stack([padded(frames[t], device), padded(frames[t + 1], device)]))
        with torch.no_grad():
            flow = torchvision_flow(model, images, updates=updates)
        yield as_array(unpadded(flow, size))
