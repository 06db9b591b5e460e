"""Paint over people in an image, so that a network finds another person behind or beside them.

A person's mask is a stick figure with a filled trunk, about as thick as a real body.
"""

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from flowpose.arrays import RgbImage
from flowpose.estimates.tracking.mediapipe_pose import LANDMARK_INPUT_PX
from flowpose.geometry.skeletons import FLOW_BONES, HEAD, HIPS, SHOULDERS

# The sizes of the stick figure's limbs and head, in radii of the person's region of interest.
_MASK_LIMB_WIDTH_RADII = 0.14
_MASK_HEAD_RADIUS_RADII = 0.16

PersonMask = UInt8[np.ndarray, "h w"]  # 255 on masked people, 0 elsewhere


def draw_person(mask: PersonMask, main_joints: Float[np.ndarray, "14 2"], radius: float) -> None:
    """Draw a person's trunk, limbs and head into a binary mask, in place.

    Args:
        mask: The mask, shape (h, w). The person's pixels are set to 255.
        main_joints: The 14 joints of the METRO_14 skeleton in px of the mask, shape (14, 2).
        radius: The distance from the hips to just above the head, px of the mask. It sets the
            thickness of the limbs and the size of the head.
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
    """Fill the masked pixels of an image with the image's mean colour, in place.

    Args:
        image: The RGB image, shape (h, w, 3).
        mask: Nonzero at the pixels to fill, shape (h, w).
    """
    if mask.any():
        image[mask > 0] = cv2.mean(image)[:3]


def is_unmasked(mask: PersonMask, points: Float[np.ndarray, "n 2"]) -> Bool[np.ndarray, "n"]:
    """Check which points are not covered by a mask of people.

    The mask marks the people who were painted over in the input image of MediaPipe's pose network.

    Args:
        mask: Nonzero on the people who were painted over, shape (256, 256).
        points: Positions in px of the mask, shape (n, 2). For a point beyond the mask's edge, the
            nearest pixel of the mask is used.

    Returns:
        True for each point at which the mask is 0, shape (n,).
    """
    column, row = np.clip(points.round().astype(int), 0, LANDMARK_INPUT_PX - 1).T
    return np.asarray(mask[row, column] == 0)
