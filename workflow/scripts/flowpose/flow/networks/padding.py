"""Padding images to a size that a network accepts, and windows of padded images."""

import math

import numpy as np
from jaxtyping import Bool, Shaped

# RAFT works at 1/8 of the resolution. A pixel of that resolution is called a cell.
CELL_PX = 8
# RAFT's correlation pyramid needs 16 x 16 cells. With fewer, the flow is wrong without an error.
_MIN_SIDE_PX = 128

Window = tuple[slice, slice]  # rows and columns, in cells


def pad(image: Shaped[np.ndarray, "H W c"], stride: int = CELL_PX) -> Shaped[np.ndarray, "h w c"]:
    """Pad a frame or a flow on all sides, by repeating its border.

    Its sides become multiples of `stride` px, and at least 128 px.
    """
    rows, columns = (_compute_padding(side, stride) for side in image.shape[:2])
    return np.pad(image, (rows, columns, (0, 0)), mode="edge")


def locate_image(shape: tuple[int, int], stride: int = CELL_PX) -> tuple[slice, slice]:
    """Find the rows and columns of an image in the result of `pad`. Its shape is (H, W), px."""
    (top, _), (left, _) = (_compute_padding(side, stride) for side in shape)
    return slice(top, top + shape[0]), slice(left, left + shape[1])


def find_window(mask: Bool[np.ndarray, "h w"], margin_cells: int = 0) -> Window:
    """Find the cells around the pixels of a padded mask. It must have at least one."""
    rows, columns = (
        slice(
            max(0, int(pixels.min()) // CELL_PX - margin_cells),
            min(side // CELL_PX, int(pixels.max()) // CELL_PX + 1 + margin_cells),
        )
        for pixels, side in zip(np.nonzero(mask), mask.shape, strict=True)
    )
    return rows, columns


def in_px(window: Window) -> tuple[slice, slice]:
    """Convert a window to the rows and columns of its pixels."""
    rows, columns = (slice(CELL_PX * cells.start, CELL_PX * cells.stop) for cells in window)
    return rows, columns


def _compute_padding(side: int, stride: int) -> tuple[int, int]:
    """Compute how many px to add before and after a side of an image."""
    total = stride * math.ceil(max(side, _MIN_SIDE_PX) / stride) - side
    return total // 2, total - total // 2
