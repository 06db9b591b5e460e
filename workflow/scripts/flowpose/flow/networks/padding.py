"""Padding of images to sizes that a flow network accepts, and windows in padded images.

RAFT works at 1/8 of the image resolution. One pixel of that coarse grid, which covers 8 x 8 image
pixels, is called a cell. This module does not need PyTorch.
"""

import math

import numpy as np
from jaxtyping import Bool, Shaped

# RAFT works at 1/8 of the resolution. A pixel of that resolution is called a cell.
CELL_PX = 8
# RAFT's correlation pyramid needs 16 x 16 cells. With fewer, the flow is wrong without an error.
_MIN_SIDE_PX = 128

Window = tuple[slice, slice]  # rows and columns, in cells


def pad(image: Shaped[np.ndarray, "H W c"], stride: int = CELL_PX) -> Shaped[np.ndarray, "h w c"]:
    """Pad an image or a flow field to a size that a flow network accepts.

    The border pixels are repeated evenly on all sides, until the height and the width are multiples
    of `stride` and at least 128 pixels.

    Args:
        image: An RGB frame, a flow field or a mask, shape (H, W, channels).
        stride: The number of pixels of which both sides become multiples.

    Returns:
        The padded copy, with the original in its centre.
    """
    rows, columns = (_compute_padding(side, stride) for side in image.shape[:2])
    return np.pad(image, (rows, columns, (0, 0)), mode="edge")


def locate_image(shape: tuple[int, int], stride: int = CELL_PX) -> tuple[slice, slice]:
    """Compute the slices that cut the original image out of its padded version.

    Args:
        shape: The height and width of the image before `pad` was applied, in pixels.
        stride: The stride that was given to `pad`, in pixels.

    Returns:
        The slice of rows and the slice of columns.
    """
    (top, _), (left, _) = (_compute_padding(side, stride) for side in shape)
    return slice(top, top + shape[0]), slice(left, left + shape[1])


def find_window(mask: Bool[np.ndarray, "h w"], margin_cells: int) -> Window:
    """Find the bounding box of a mask on RAFT's coarse grid, whose cells are 8 x 8 pixels.

    Args:
        mask: A boolean mask of a padded image, with at least one pixel set.
        margin_cells: The number of cells to add on each side, as far as the image reaches.

    Returns:
        The slice of rows and the slice of columns, in cells.
    """
    rows, columns = (
        slice(
            max(0, int(pixels.min()) // CELL_PX - margin_cells),
            min(side // CELL_PX, int(pixels.max()) // CELL_PX + 1 + margin_cells),
        )
        for pixels, side in zip(np.nonzero(mask), mask.shape, strict=True)
    )
    return rows, columns


def in_px(window: Window) -> tuple[slice, slice]:
    """Convert row and column slices from RAFT's cells of 8 x 8 pixels to image pixels."""
    rows, columns = (slice(CELL_PX * cells.start, CELL_PX * cells.stop) for cells in window)
    return rows, columns


def _compute_padding(side: int, stride: int) -> tuple[int, int]:
    """Compute how many pixels to add before and after an image axis of length `side`.

    The padded length is the smallest multiple of `stride` that is at least `side` and at least 128.
    """
    total = stride * math.ceil(max(side, _MIN_SIDE_PX) / stride) - side
    return total // 2, total - total // 2
