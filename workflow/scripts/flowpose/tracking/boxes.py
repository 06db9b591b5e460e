"""Bounding boxes of people: left, top, right and bottom in px. Their size is their longer side."""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size

Boxes = Float[np.ndarray, "*n 4"]
BoundingBox = Float[np.ndarray, "4"]

# A body reaches beyond its keypoints by about this fraction of their size.
_MARGIN = 0.08


def enclose(keypoints: Float[np.ndarray, "*n K 2"], image_size: Size) -> Boxes:
    """Compute the box of a body within the image. Some of its keypoints (px) may be NaN."""
    low, high = np.fmin.reduce(keypoints, -2), np.fmax.reduce(keypoints, -2)
    margin = _MARGIN * (high - low).max(-1, keepdims=True)
    return clip_boxes(np.concatenate([low - margin, high + margin], -1), image_size)


def clip_boxes(boxes: Boxes, image_size: Size) -> Boxes:
    """Cut off what is outside an image of this width and height."""
    return boxes.clip(0, [*image_size, *image_size])


def shift_box(box: BoundingBox, shift: Float[np.ndarray, "2"]) -> BoundingBox:
    """Move a box by x and y, px."""
    return box + np.concatenate([shift, shift])


def box_centre(boxes: Boxes) -> Float[np.ndarray, "*n 2"]:
    """Compute x and y of the middle, px."""
    return (boxes[..., :2] + boxes[..., 2:]) / 2


def box_size(boxes: Boxes) -> Float[np.ndarray, "*n"]:
    """Compute the longer side, which is at least 1 px."""
    return np.asarray((boxes[..., 2:] - boxes[..., :2]).max(-1, initial=1))


def box_iou(first: BoundingBox, second: BoundingBox) -> float:
    """Compute the intersection over the union, from 0 to 1."""
    low, high = np.maximum(first[:2], second[:2]), np.minimum(first[2:], second[2:])
    intersection = (high - low).clip(0).prod()
    union = (first[2:] - first[:2]).prod() + (second[2:] - second[:2]).prod() - intersection
    return float(intersection / max(union, 1))
