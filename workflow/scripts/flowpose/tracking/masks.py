"""Masking people: painting over them, so that a network sees the person behind them.

A mask is a stick figure with a trunk, about as thick as a real body.
"""

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from flowpose.arrays import RgbImage
from flowpose.geometry.skeletons import FLOW_BONES, HEAD, HIPS, SHOULDERS
from flowpose.tracking.mediapipe_pose import LANDMARK_INPUT_PX

# The sizes of its parts, in radii of the person's ROI.
_MASK_LIMB_WIDTH_RADII = 0.14
_MASK_HEAD_RADIUS_RADII = 0.16

PersonMask = UInt8[np.ndarray, "h w"]  # 255 on masked people, 0 elsewhere


def draw_person(mask: PersonMask, main_joints: Float[np.ndarray, "14 2"], radius: float) -> None:
    """Draw trunk, limbs and head into a mask, in place.

    Args:
        main_joints: The joints of METRO_14, px of the mask.
        radius: The radius of the person's ROI, px of the mask.
    """
    # Points that are far outside would overflow OpenCV's integers.
    limit = 10 * LANDMARK_INPUT_PX
    points = np.clip(main_joints, -limit, limit).round().astype(np.int32)
    limb_width = max(1, round(_MASK_LIMB_WIDTH_RADII * radius))
    head_radius = max(1, round(_MASK_HEAD_RADIUS_RADII * radius))
    cv2.fillConvexPoly(mask, cv2.convexHull(points[SHOULDERS + HIPS]), 255)
    cv2.polylines(mask, list(points[np.array(FLOW_BONES)]), False, 255, limb_width)
    cv2.circle(mask, points[HEAD].tolist(), head_radius, 255, cv2.FILLED)


def paint_over(image: RgbImage, mask: PersonMask) -> None:
    """Fill the masked pixels with the mean colour of the image, in place."""
    if mask.any():
        image[mask > 0] = cv2.mean(image)[:3]


def is_unmasked(mask: PersonMask, points: Float[np.ndarray, "n 2"]) -> Bool[np.ndarray, "n"]:
    """Tell which points (px of the landmark network's input) do not lie on a masked person."""
    column, row = np.clip(points.round().astype(int), 0, LANDMARK_INPUT_PX - 1).T
    return np.asarray(mask[row, column] == 0)
