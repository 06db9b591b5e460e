"""RAFT's upsampling of the coarse flow, for which torchvision has no public function."""

from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import interpolate, unfold

from flowpose.flow.networks.padding import CELL_PX


def upsample_flow(
    flow: Float[Tensor, "b 2 rows columns"], mask: Float[Tensor, "b 576 rows columns"] | None
) -> Float[Tensor, "b 2 h w"]:
    """Upsample a flow by a factor of 8, as in section 3.3 of RAFT's paper.

    Args:
        flow: The coarse flow, in cells.
        mask: For each pixel of a cell, the logits of the weights with which the 3 x 3 surrounding
            cells are averaged. None interpolates bilinearly, as the small RAFT does.

    Returns:
        The flow in pixels.
    """
    if mask is None:
        return CELL_PX * interpolate(
            flow, scale_factor=CELL_PX, mode="bilinear", align_corners=True
        )
    rows, columns = flow.shape[-2:]
    weights = mask.view(-1, 1, 9, CELL_PX, CELL_PX, rows, columns).softmax(2)
    neighbours = unfold(CELL_PX * flow, 3, padding=1).view(-1, 2, 9, 1, 1, rows, columns)
    cells = (weights * neighbours).sum(2)
    # pixel_shuffle would round the gradient otherwise than the authors' code does.
    return cells.movedim((2, 3), (3, 5)).flatten(4).flatten(2, 3)
