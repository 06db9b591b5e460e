"""Conversions between NumPy images or flows and the PyTorch tensors that flow networks take.

Arrays have their channels last, and tensors have them first.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

import numpy as np
import torch
from jaxtyping import Float, Shaped, UInt8
from torch import Tensor, nn

from flowpose.flow.networks.padding import pad


def pad_image(image: Shaped[np.ndarray, "H W c"], device: torch.device) -> Shaped[Tensor, "c h w"]:
    """Pad an image or a flow field for RAFT, and copy it to a device with channels first.

    The border pixels are repeated until both sides are multiples of 8 pixels, and at least 128
    pixels long.

    Args:
        image: An RGB frame or a flow field, shape (H, W, channels).
        device: The device of the network.

    Returns:
        The padded tensor with the dtype of `image`, shape (channels, padded height, padded width).
    """
    return upload(pad(image), device).permute(2, 0, 1)


def upload(array: Shaped[np.ndarray, "*n"], device: torch.device) -> Shaped[Tensor, "*n"]:
    """Copy a NumPy array to a PyTorch device, without waiting for a GPU to finish its work.

    Args:
        array: An array of any shape.
        device: The CPU or GPU to copy to.

    Returns:
        A tensor of the same shape and dtype. On the CPU, it shares its memory with the array.
    """
    tensor = torch.as_tensor(array)
    if device.type == "cuda":
        pinned = torch.empty(tensor.shape, dtype=tensor.dtype, pin_memory=True)
        # NumPy copies, because PyTorch would start more threads if this runs in the background.
        np.copyto(pinned.numpy(), array)
        tensor = pinned
    return tensor.to(device, non_blocking=True)


def as_images(frames: UInt8[Tensor, "b 3 h w"]) -> Float[Tensor, "b 3 h w"]:
    """Normalise a batch of 8-bit RGB frames to RAFT's input range: float32 from -1 to 1."""
    return 2 * (frames.float() / 255.0) - 1.0


def as_array(flow: Float[Tensor, "1 c H W"]) -> Float[np.ndarray, "H W c"]:
    """Convert a flow tensor of shape (1, c, H, W) to a NumPy array of shape (H, W, c).

    If the tensor is on a GPU, this waits until the GPU has computed it.
    """
    return flow[0].permute(1, 2, 0).cpu().numpy()


@contextmanager
def preserve_buffers(module: object) -> Iterator[None]:
    """Restore a module's buffers to their earlier values when the `with` block ends.

    A forward pass that is no training step would otherwise update BatchNorm's running statistics.
    For an object that is not a PyTorch module, nothing is done.
    """
    buffers = list(module.buffers()) if isinstance(module, nn.Module) else []
    values = [buffer.clone() for buffer in buffers]
    try:
        yield
    finally:
        for buffer, value in zip(buffers, values, strict=True):
            buffer.data.copy_(value)


@contextmanager
def freeze(parameters: Iterable[Tensor]) -> Iterator[None]:
    """Give some weights no gradient from what is computed inside the `with` block."""
    weights = [weight for weight in parameters if weight.requires_grad]
    for weight in weights:
        weight.requires_grad_(False)
    try:
        yield
    finally:
        for weight in weights:
            weight.requires_grad_()
