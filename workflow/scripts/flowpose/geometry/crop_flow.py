"""Converting a flow between two different crops of the same pair of frames."""

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow
from flowpose.geometry.frames import CropTransform, warp_affine
from flowpose.geometry.warping import pixel_grid

TransformPair = tuple[CropTransform, CropTransform]


def convert_flow(
    flow: Float[np.ndarray, "h w 2"], source: TransformPair, target: TransformPair
) -> Flow:
    """Convert a flow from px of the source to px of the target, two crops of the same frames.

    Each pair has the crop of the first frame, and that of the second.
    """
    starts = pixel_grid(target[0].size[::-1])
    ends = cv2.transform(starts, affine_map(target[0], source[0]))
    ends += warp_affine(flow, affine_map(target[0], source[0]), target[0].size)
    return cv2.transform(ends, affine_map(source[1], target[1])) - starts


def compute_still_flow(crops: TransformPair) -> Flow:
    """Compute the flow between two crops if nothing moves in the video, in their px."""
    grid = pixel_grid(crops[0].size[::-1])
    return cv2.transform(grid, affine_map(*crops) - np.eye(2, 3))


def affine_map(source: CropTransform, target: CropTransform) -> Float[np.ndarray, "2 3"]:
    """Compute the matrix that takes px of one crop to px of another one."""
    origin, unit = target.to_frame(source.to_video(np.array([[0.0, 0.0], [1.0, 1.0]])))
    return np.column_stack([np.diag(unit - origin), origin])
