"""The term `photometric`, which compares a frame with the next frame, warped by the flow."""

from collections.abc import Sequence

import torch
from jaxtyping import Bool, Float
from torch import Tensor
from torch.nn.functional import avg_pool2d, grid_sample

Image = Float[Tensor, "1 3 h w"]  # RGB from 0 to 1
Ends = Float[Tensor, "1 h w 2"]  # the x and y in the next frame to which each pixel moves, px

# The residual's unit is 10 grey levels, so smooth L1 turns linear above the usual noise.
_UNIT = 10 / 255
# Of the pixels that move to one place, those within a grey level of the best match are visible.
_OCCLUSION_MARGIN = 0.1


def follow_flow(flow: Float[Tensor, "1 2 h w"], origin: tuple[int, int]) -> Ends:
    """Move the pixels of a window by its flow. `origin` is the x and y of its first pixel."""
    x, y = (
        torch.arange(start, start + side, device=flow.device)
        for start, side in zip(origin, flow.shape[:1:-1], strict=True)
    )
    return torch.stack(torch.meshgrid(x, y, indexing="xy"), -1) + flow.permute(0, 2, 3, 1)


def warp(next_frame: Float[Tensor, "1 3 H W"], ends: Ends) -> Image:
    """Sample the next frame bilinearly. Beyond the frame, its border is repeated."""
    height, width = next_frame.shape[2:]
    x, y = ends.unbind(-1)
    grid = torch.stack([(2 * x + 1) / width - 1, (2 * y + 1) / height - 1], -1)
    return grid_sample(next_frame, grid, padding_mode="border", align_corners=False)


def compute_residual(frame: Image, warped: Image, ends: Ends, shape: Sequence[int]) -> Image:
    """Compute the difference of the colours, which is 0 where a pixel is hidden in the next frame.

    `shape` is the height and the width of the whole next frame.
    """
    difference = (warped - frame) / _UNIT
    return difference * _find_visible(difference.detach(), ends.detach(), *shape)


def _find_visible(difference: Image, ends: Ends, height: int, width: int) -> Bool[Tensor, "1 h w"]:
    """Find the pixels that stay in the frame, and that no better match covers there."""
    errors = avg_pool2d(difference.abs().mean(1), 3, 1, 1, count_include_pad=False)
    x, y = ends.round().long().unbind(-1)
    is_inside = (x >= 0) & (x < width) & (y >= 0) & (y < height)
    places = torch.where(is_inside, y * width + x, height * width)
    best = errors.new_full([height * width + 1], torch.inf)
    best.scatter_reduce_(0, places.flatten(), errors.flatten(), "amin")
    return is_inside & (errors <= best[places] + _OCCLUSION_MARGIN)
