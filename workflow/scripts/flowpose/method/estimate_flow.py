"""Estimating the optical flow of a video with RAFT."""

from collections.abc import Iterator

import cv2
import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import grid_sample
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import make_coords_grid

from flowpose.arrays import Frames
from flowpose.flow.field_file import CheckedFlow
from flowpose.raft.inference import Encoded, map_pairs, read_out, run_updates
from flowpose.raft.padding import CELL_PX, as_array, unpadded
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import worked_behind

# The backward flow starts from the negative forward flow. More updates do not improve poses.
_UPDATES_BACK = 2


def estimate_flow(
    model: RAFT, frames: Frames, *, updates: int, precision: Precision = "exact"
) -> Iterator[CheckedFlow]:
    """Estimate the flow from each frame to the next, px, and its forward-backward error."""
    height, width = frames[0].shape[:2]
    cells = max(width // CELL_PX, 1), max(height // CELL_PX, 1)

    def flow_and_miss(_: int, frame: Encoded, next_frame: Encoded) -> Float[Tensor, "1 3 H W"]:
        state = run_updates(model, frame, next_frame, updates, precision)
        flow = read_out(model, *state, precision)
        state = run_updates(model, next_frame, frame, _UPDATES_BACK, precision, start=-flow)
        miss = _miss(flow, read_out(model, *state, precision))
        return unpadded(torch.cat([flow, miss], 1), (height, width))

    fields = map_pairs(flow_and_miss, model, frames, precision)
    # Another thread waits for the copy from a GPU, which so always has the next pair to do.
    for field in worked_behind(as_array, fields, threads=1):
        yield field[..., :2], cv2.resize(field[..., 2], cells, interpolation=cv2.INTER_AREA)


def _miss(
    flow: Float[Tensor, "1 2 h w"], back: Float[Tensor, "1 2 h w"]
) -> Float[Tensor, "1 1 h w"]:
    """The distance of each point from where it ends after the forward and the backward flow, px.

    It is large where one of both flows is wrong, or the point is occluded in the other frame.
    """
    height, width = flow.shape[-2:]
    ends = (make_coords_grid(1, height, width, flow.device) + flow).permute(0, 2, 3, 1)
    grid = (2 * ends + 1) / torch.tensor([width, height], device=flow.device) - 1
    back = grid_sample(back, grid, padding_mode="border", align_corners=False)
    return (flow + back).norm(dim=1, keepdim=True)
