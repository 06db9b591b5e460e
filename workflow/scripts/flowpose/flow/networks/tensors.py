"""Copying frames to a network's device, padded and with channels first."""

import numpy as np
import torch
from jaxtyping import Float, Shaped, UInt8
from torch import Tensor

from flowpose.flow.networks.padding import pad


def pad_image(image: Shaped[np.ndarray, "H W c"], device: torch.device) -> Shaped[Tensor, "c h w"]:
    """Pad a frame or a flow for a network, and copy it to a device with channels first.

    Its border is repeated until its sides are multiples of 8 px, and at least 128 px.
    """
    return upload(pad(image), device).permute(2, 0, 1)


def upload(array: Shaped[np.ndarray, "*n"], device: torch.device) -> Shaped[Tensor, "*n"]:
    """Copy an array to a device, without waiting for a GPU. On the CPU, both share their memory."""
    tensor = torch.as_tensor(array)
    if device.type == "cuda":
        pinned = torch.empty(tensor.shape, dtype=tensor.dtype, pin_memory=True)
        # NumPy copies, because PyTorch would start more threads if this runs in the background.
        np.copyto(pinned.numpy(), array)
        tensor = pinned
    return tensor.to(device, non_blocking=True)


def as_images(frames: UInt8[Tensor, "b 3 h w"]) -> Float[Tensor, "b 3 h w"]:
    """Scale RGB values from 0 to 255 to the range that RAFT needs: -1 to 1, in float32."""
    return 2 * (frames.float() / 255.0) - 1.0


def as_array(flow: Float[Tensor, "1 c H W"]) -> Float[np.ndarray, "H W c"]:
    """Convert a batch of one flow to NumPy, with channels last. This waits for a GPU."""
    return flow[0].permute(1, 2, 0).cpu().numpy()
