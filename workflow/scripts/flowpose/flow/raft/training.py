"""RAFT's forward pass for training, which can trade time for memory."""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from copy import copy
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor, nn
from torch.utils.checkpoint import checkpoint
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import make_coords_grid, upsample_flow

from flowpose._utils.memory import PROCESS_MB, estimate_training_mb

# Of a GPU's free memory, the rest is left for cuDNN's workspaces and for fragmentation.
_USABLE_GPU_FRACTION = 0.8


def should_recompute(
    device: torch.device, image_shape: tuple[int, int], *, updates: int, memory_mb: float | None
) -> bool:
    """Decide whether memory is too short to store all activations of a training step.

    Args:
        device: Where RAFT is trained. On a GPU, its free memory decides.
        image_shape: Height and width of the images, px.
        updates: Number of recurrent updates.
        memory_mb: The memory that the process may use on a CPU. None is no limit.

    Returns:
        The value of `recompute` for `predict_flow`.
    """
    if device.type == "cuda":
        torch.cuda.empty_cache()
        available_mb = _USABLE_GPU_FRACTION * torch.cuda.mem_get_info(device)[0] / 1e6
    elif memory_mb is not None:
        available_mb = memory_mb - PROCESS_MB
    else:
        return False
    needed_mb = estimate_training_mb(*image_shape, updates=updates, recompute=False)
    if needed_mb > available_mb:
        logging.info("recomputes activations: %.0f of %.0f MB are free", available_mb, needed_mb)
    return needed_mb > available_mb


def predict_flow(
    model: RAFT, images: Float[Tensor, "2 3 h w"], *, updates: int, recompute: bool = False
) -> Float[Tensor, "1 2 h w"]:
    """Predict the flow between two images, with gradients through all updates.

    The operations are those of torchvision's `RAFT.forward`, in the same order, because finetuning
    amplifies rounding errors. But only the flow of the last update is upsampled.

    Args:
        model: RAFT, in training or evaluation mode.
        images: Two padded images with values from -1 to 1.
        updates: Number of recurrent updates.
        recompute: Whether to compute activations again in the backward pass, instead of storing
            them (gradient checkpointing: Chen et al., 2016). The gradients are the same.

    Returns:
        The flow from the first image to the second, px.
    """

    def run(function: Callable[..., Any], *inputs: Tensor) -> Any:
        if not recompute:
            return function(*inputs)
        contexts = nullcontext(), _preserve_buffers(function)
        return checkpoint(function, *inputs, use_reentrant=False, context_fn=lambda: contexts)

    features = run(model.feature_encoder, images)
    # A copy, so that the model does not keep the correlation pyramid after the step.
    corr_block = copy(model.corr_block)
    corr_block.build_pyramid(features[:1], features[1:])
    context = run(model.context_encoder, images[:1])
    hidden_size = model.update_block.hidden_state_size
    hidden_state, context = context[:, :hidden_size].tanh(), context[:, hidden_size:].relu()
    coords0 = coords1 = make_coords_grid(1, *context.shape[-2:], context.device)

    def update(hidden_state: Tensor, coords1: Tensor) -> tuple[Tensor, Tensor]:
        corr_features = corr_block.index_pyramid(centroids_coords=coords1)
        return model.update_block(hidden_state, context, corr_features, coords1 - coords0)

    for _ in range(updates):
        coords1 = coords1.detach()
        hidden_state, delta_flow = run(update, hidden_state, coords1)
        coords1 = coords1 + delta_flow
    mask = None if model.mask_predictor is None else model.mask_predictor(hidden_state)
    return upsample_flow(coords1 - coords0, up_mask=mask)


@contextmanager
def _preserve_buffers(module: object) -> Iterator[None]:
    """Keep BatchNorm from counting an image twice when its activations are recomputed."""
    buffers = list(module.buffers()) if isinstance(module, nn.Module) else []
    values = [buffer.clone() for buffer in buffers]
    try:
        yield
    finally:
        for buffer, value in zip(buffers, values, strict=True):
            buffer.data.copy_(value)
