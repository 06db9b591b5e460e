"""Copying frames to RAFT's device, padded and with channels first."""

import numpy as np
import torch
from jaxtyping import Float, Shaped, UInt8
from torch import Tensor

# RAFT works at 1/8 of the resolution, and its correlation pyramid needs 16 x 16 cells.
CELL_PX = 8
_MIN_SIDE = 128


def _margins(side: int) -> tuple[int, int]:
    """The px that RAFT needs before and after a side of an image."""
    extra = max(_MIN_SIDE - side, -side % CELL_PX)
    return extra // 2, extra - extra // 2


def pad_image(image: Shaped[np.ndarray, "H W c"], device: torch.device) -> Shaped[Tensor, "c h w"]:
    """A frame or a flow on a device, padded with copies of its border."""
    margins = _margins(image.shape[0]), _margins(image.shape[1]), (0, 0)
    return upload(np.pad(image, margins, mode="edge"), device).permute(2, 0, 1)


def unpad(flow: Float[Tensor, "b c h w"], size: tuple[int, int]) -> Float[Tensor, "b c H W"]:
    """A flow cut to the height and width of the frames."""
    height, width = size
    top, left = _margins(height)[0], _margins(width)[0]
    return flow[..., top : top + height, left : left + width]


def upload(array: Shaped[np.ndarray, "*n"], device: torch.device) -> Shaped[Tensor, "*n"]:
    """Copy an array to a device, without waiting for a GPU."""
    tensor = torch.as_tensor(array)
    if device.type == "cuda":
        pinned = torch.empty(tensor.shape, dtype=tensor.dtype, pin_memory=True)
        # Not by torch, which starts more threads if it is called in the background.
        np.copyto(pinned.numpy(), array)
        tensor = pinned
    return tensor.to(device, non_blocking=True)


def as_images(frames: UInt8[Tensor, "b 3 h w"]) -> Float[Tensor, "b 3 h w"]:
    """Frames with values from -1 to 1."""
    return 2 * (frames.float() / 255.0) - 1.0


def as_array(flow: Float[Tensor, "1 c H W"]) -> Float[np.ndarray, "H W c"]:
    """A flow on the CPU, with channels last."""
    return flow[0].permute(1, 2, 0).cpu().numpy()
