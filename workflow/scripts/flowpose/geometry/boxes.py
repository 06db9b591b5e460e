"""Geometry of the bounding boxes of people.

A box is an array of left, top, right and bottom in px. The size of a box is its longer side.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Size

Boxes = Float[np.ndarray, "*n 4"]
BoundingBox = Float[np.ndarray, "4"]

# A body reaches beyond its keypoints by about this fraction of their size.
_MARGIN = 0.08


def enclose(keypoints: Float[np.ndarray, "*n K 2"], image_size: Size) -> Boxes:
    """Compute a person's bounding box from their keypoints.

    The box has a margin of 8 % of its longer side, because the body extends beyond the keypoints.

    Args:
        keypoints: Positions in px, shape (..., K, 2). Keypoints that are NaN are ignored.
        image_size: The width and height of the image, px. The box is clipped to the image.

    Returns:
        Left, top, right and bottom in px, shape (..., 4); NaN if all keypoints are NaN.
    """
    low, high = np.fmin.reduce(keypoints, -2), np.fmax.reduce(keypoints, -2)
    margin = _MARGIN * (high - low).max(-1, keepdims=True)
    return clip_boxes(np.concatenate([low - margin, high + margin], -1), image_size)


def clip_boxes(boxes: Boxes, image_size: Size) -> Boxes:
    """Clip bounding boxes to the borders of an image.

    Args:
        boxes: Left, top, right and bottom in px, shape (..., 4).
        image_size: The width and height of the image, px.

    Returns:
        The clipped boxes, shape (..., 4).
    """
    return boxes.clip(0, [*image_size, *image_size])


def shift_box(box: BoundingBox, shift: Float[np.ndarray, "2"]) -> BoundingBox:
    """Translate a bounding box.

    Args:
        box: Left, top, right and bottom in px.
        shift: The displacement in x and y, px.

    Returns:
        A translated copy of the box.
    """
    return box + np.concatenate([shift, shift])


def box_centre(boxes: Boxes) -> Float[np.ndarray, "*n 2"]:
    """Compute the centre (x, y) of each bounding box (left, top, right, bottom), in px."""
    return (boxes[..., :2] + boxes[..., 2:]) / 2


def box_size(boxes: Boxes) -> Float[np.ndarray, "*n"]:
    """Compute the length of the longer side of each bounding box in px, but at least 1."""
    return np.asarray((boxes[..., 2:] - boxes[..., :2]).max(-1, initial=1))


def box_iou(first: BoundingBox, second: BoundingBox) -> float:
    """Compute the intersection over union (IoU) of two bounding boxes.

    Args:
        first: Left, top, right and bottom in px.
        second: The other box, in the same format.

    Returns:
        The IoU, from 0 for disjoint boxes to 1 for identical ones.
    """
    low, high = np.maximum(first[:2], second[:2]), np.minimum(first[2:], second[2:])
    intersection = (high - low).clip(0).prod()
    union = (first[2:] - first[:2]).prod() + (second[2:] - second[:2]).prod() - intersection
    return float(intersection / max(union, 1))
