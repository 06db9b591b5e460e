"""Trading time for memory in a training step (gradient checkpointing: Chen et al., 2016)."""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import torch
from torch import Tensor, nn
from torch.utils.checkpoint import checkpoint

from flowpose._utils.memory import PROCESS_MB, estimate_training_mb

# Of a GPU's free memory, the rest is left for cuDNN's workspaces and for fragmentation.
_USABLE_GPU_FRACTION = 0.8

_log = logging.getLogger(__name__)


def should_recompute(
    device: torch.device, image_shape: tuple[int, int], *, iterations: int, memory_mb: float | None
) -> bool:
    """Decide whether memory is too short to store all activations of a training step.

    Args:
        device: Where RAFT is trained. On a GPU, its free memory decides.
        image_shape: Height and width of the images, px.
        memory_mb: The memory that the process may use on a CPU. None is no limit.
    """
    if device.type == "cuda":
        torch.cuda.empty_cache()
        available_mb = _USABLE_GPU_FRACTION * torch.cuda.mem_get_info(device)[0] / 1e6
    elif memory_mb is not None:
        available_mb = memory_mb - PROCESS_MB
    else:
        return False
    needed_mb = estimate_training_mb(*image_shape, iterations=iterations, recompute=False)
    if needed_mb > available_mb:
        _log.info("using gradient checkpointing: %.0f of %.0f MB are free", available_mb, needed_mb)
    return needed_mb > available_mb


def call(function: Callable[..., Any], *inputs: Tensor, recompute: bool) -> Any:
    """Call a part of a network.

    Args:
        function: A module, or a function without BatchNorm.
        recompute: Whether to compute its activations again in the backward pass, instead of storing
            them. The gradients are the same.
    """
    if not recompute:
        return function(*inputs)
    contexts = nullcontext(), _preserve_buffers(function)
    return checkpoint(function, *inputs, use_reentrant=False, context_fn=lambda: contexts)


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
