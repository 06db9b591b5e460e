"""Convert optical flow between different crops of the same two video frames.

For example, a flow of the whole image can be converted to a zoomed crop around a person. The first
and the second frame of a pair may be cropped differently.
"""

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Size
from flowpose.geometry.frames import CropTransform, warp_affine
from flowpose.geometry.warping import pixel_grid

# The crops of the first and of the second frame of a pair.
TransformPair = tuple[CropTransform, CropTransform]


def convert_flow(
    flow: Float[np.ndarray, "h w 2"], source: TransformPair, target: TransformPair
) -> Flow:
    """Convert an optical flow from one crop of two video frames to another crop of the same frames.

    The field is resampled bilinearly, and the vectors are corrected for the scale and the movement
    of the crops. Where the target reaches beyond the source, the border of the flow is replicated.

    Args:
        flow: The flow in pixels of the source crops, shape (h, w, 2).
        source: The crops of the first and the second frame in which `flow` is given.
        target: The crops of the first and the second frame in which the result is wanted.

    Returns:
        The flow in pixels of the target crops, with the size of the first one, shape (H, W, 2).
    """
    starts = pixel_grid(target[0].size[::-1])
    ends = cv2.transform(starts, affine_map(target[0], source[0]))
    ends += warp_affine(flow, affine_map(target[0], source[0]), target[0].size)
    return cv2.transform(ends, affine_map(source[1], target[1])) - starts


def uncrop_flow(flow: Float[np.ndarray, "h w 2"], crops: TransformPair, size: Size) -> Flow:
    """Convert the optical flow of a crop to the whole image, in pixels of the original video.

    Args:
        flow: The flow in pixels of the crops, shape (h, w, 2).
        crops: The crops of the first and the second frame.
        size: The width W and the height H of the video.

    Returns:
        The motion in the video, shape (H, W, 2). It is NaN outside the first crop.
    """
    x, y, width, height = crops[0].box
    unscaled, whole = CropTransform(crops[0].box), np.full((*size[::-1], 2), np.nan, np.float32)
    if crops != (unscaled, unscaled):
        flow = convert_flow(flow, crops, (unscaled, unscaled))
    whole[y : y + height, x : x + width] = flow
    return whole


def compute_still_flow(crops: TransformPair) -> Flow:
    """Compute the apparent flow that a moving crop causes when nothing moves in the video.

    Args:
        crops: The transforms from the original video to the crops of the first and the second
            frame.

    Returns:
        The flow from the first crop to the second in their pixels, shape (H, W, 2). It is zero if
        the two crops are equal.
    """
    grid = pixel_grid(crops[0].size[::-1])
    return cv2.transform(grid, affine_map(*crops) - np.eye(2, 3))


def affine_map(source: CropTransform, target: CropTransform) -> Float[np.ndarray, "2 3"]:
    """Compute the affine transform between the pixel coordinates of two crops of the same video.

    Args:
        source: The crop in whose pixels points are given.
        target: The crop in whose pixels the points are wanted.

    Returns:
        The matrix M of shape (2, 3) for which `M @ (x, y, 1)` is the position in the target.
    """
    origin, unit = target.to_frame(source.to_video(np.array([[0.0, 0.0], [1.0, 1.0]])))
    return np.column_stack([np.diag(unit - origin), origin])
