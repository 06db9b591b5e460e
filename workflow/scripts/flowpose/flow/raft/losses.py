"""The two terms of the loss with which RAFT is finetuned."""

import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import grid_sample, smooth_l1_loss

# The smooth L1 loss is quadratic up to this residual, then linear.
FLOW_BETA_PX = 0.3
PHOTOMETRIC_BETA_GREY_LEVELS = 1.0


def distillation_loss(
    flow: Float[Tensor, "2 H W"], teacher: Float[Tensor, "2 H W"], weight: Float[Tensor, "H W"]
) -> Float[Tensor, ""]:
    """Compute how far a flow is from its teacher.

    Args:
        flow: The network's flow, px.
        teacher: The flow that it should have, px.
        weight: The confidence in the teacher, 0 to 1.

    Returns:
        The weighted smooth L1 distance, px, as the mean over all pixels and both axes.
    """
    return (weight * smooth_l1_loss(flow, teacher, reduction="none", beta=FLOW_BETA_PX)).mean()


def photometric_loss(
    flow: Float[Tensor, "2 H W"], images: Float[Tensor, "2 3 H W"], weight: Float[Tensor, "H W"]
) -> Float[Tensor, ""]:
    """Compute how badly a flow explains two images (Yu et al., ECCV Workshops 2016).

    Args:
        flow: From the first image to the second, px.
        images: Both images, RGB from 0 to 255.
        weight: 0 to 1. It should be 0 at pixels that the second image does not show.

    Returns:
        The weighted smooth L1 distance between the first image and the warped second one, in grey
        levels, as the mean over all pixels and colours.
    """
    height, width = weight.shape
    x = torch.arange(width, device=flow.device) + flow[0]
    y = torch.arange(height, device=flow.device)[:, None] + flow[1]
    grid = torch.stack([2 * x / (width - 1) - 1, 2 * y / (height - 1) - 1], dim=-1)
    warped = grid_sample(images[1:], grid[None], padding_mode="border", align_corners=True)[0]
    error = smooth_l1_loss(warped, images[0], reduction="none", beta=PHOTOMETRIC_BETA_GREY_LEVELS)
    return (weight * error).mean()
