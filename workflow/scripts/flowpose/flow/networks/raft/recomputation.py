"""Gradient checkpointing for the training of RAFT (Chen et al., 2016).

When memory is short, activations are recomputed in the backward pass instead of being stored. That
takes more time, but gives the same gradients.
"""

import logging
from collections.abc import Callable
from contextlib import nullcontext
from typing import Any

import torch
from torch import Tensor
from torch.utils.checkpoint import checkpoint

from flowpose._utils.memory import PROCESS_MB, estimate_training_mb
from flowpose.flow.networks.tensors import preserve_buffers

# Tensors may fill this fraction of the free memory. The rest is left for the convolutions'
# workspaces, and for fragmentation, which is largest in the second step.
_USABLE_FRACTION = 0.8

_log = logging.getLogger(__name__)


def should_recompute(
    device: torch.device, image_shape: tuple[int, int], *, iterations: int, memory_mb: float | None
) -> bool:
    """Decide whether training RAFT needs gradient checkpointing to fit into memory.

    Args:
        device: The device on which RAFT is trained. On a GPU, its free memory is the limit.
        image_shape: The height and width of the frames in pixels.
        iterations: The number of RAFT's iterations in a training step.
        memory_mb: The memory that the process may use on a CPU, in MB. None means no limit.

    Returns:
        True if storing all activations of a training step is expected to exceed the limit.
    """
    if device.type == "cuda":
        torch.cuda.empty_cache()
        free_mb = torch.cuda.mem_get_info(device)[0] / 1e6
    elif memory_mb is not None:
        free_mb = memory_mb - PROCESS_MB
    else:
        return False
    needed_mb = estimate_training_mb(*image_shape, iterations=iterations) / _USABLE_FRACTION
    if needed_mb > free_mb:
        _log.info(
            "gradient checkpointing, which is slower but gives the same weights: storing all "
            "activations would take %.0f MB, and %s leaves %.0f MB",
            needed_mb,
            "the GPU" if device.type == "cuda" else "this job's allowance (the resource mem_mb)",
            free_mb,
        )
    return needed_mb > free_mb


def call(function: Callable[..., Any], *inputs: Tensor, recompute: bool) -> Any:
    """Call a sub-network, optionally with gradient checkpointing.

    Args:
        function: A PyTorch module or a plain function. A plain function must not use BatchNorm,
            because the recomputation would update the running statistics twice. For a module, this
            is prevented.
        *inputs: The tensors to pass to `function`.
        recompute: Whether to recompute the activations in the backward pass instead of storing
            them. The gradients are the same either way.

    Returns:
        The result of `function(*inputs)`.
    """
    if not recompute:
        return function(*inputs)
    contexts = nullcontext(), preserve_buffers(function)
    return checkpoint(function, *inputs, use_reentrant=False, context_fn=lambda: contexts)
