"""Compute a mask of the person's limbs and trunk.

After a finetuning in the fast mode, RAFT updates the earlier flow only inside this mask. The
training has taught it nothing about the background, where its changes are errors.
"""

import cv2
import numpy as np

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Mask, Pixels
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, SHOULDERS
from flowpose.geometry.vectors import is_finite, person_height
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.initial_estimate import InitialEstimate

# The margin around the bones, as a fraction of the person's height. That is about 8 cm, which
# covers a limb and the usual error of the estimate.
_MARGIN_HEIGHTS = 0.05
# RAFT computes one vector for 8 x 8 pixels, so it cannot draw a thinner limb.
_MIN_MARGIN_PX = 4
_PARTS = [*map(list, FLOW_BONES), [*HIPS, *SHOULDERS]]


def mask_near_person(initial: InitialEstimate) -> Stream[Mask]:
    """Compute a mask of the pixels on the person's limbs and trunk in each frame.

    A mask covers the bones and the trunk of the projected pose, with a margin of 5 % of the
    person's height.

    Args:
        initial: The initial estimate of one person in T frames.

    Returns:
        T boolean masks of shape (H, W), each drawn when it is accessed. The mask of a frame without
        any joints is all False.
    """
    joints = choose_starting_pose(initial.pose, initial.header.time).joints_2d
    margin_px = np.fmax(_MARGIN_HEIGHTS * person_height(joints), _MIN_MARGIN_PX)
    width, height = initial.header.crop.size

    def draw(points: Pixels) -> Mask:
        mask = np.zeros((height, width), np.uint8)
        for part in _PARTS:
            corners = points[part][is_finite(points[part])]
            if len(corners):
                # OpenCV's coordinates would overflow for a joint that is very far outside.
                hull = cv2.convexHull(np.rint(corners.clip(-(2**14), 2**14)).astype(np.int32))
                cv2.fillConvexPoly(mask, hull, 1)
                cv2.polylines(mask, [hull], isClosed=True, color=1, thickness=2 * round(margin_px))
        return mask > 0

    return LazyStream(lambda t: draw(joints[t]), range(len(joints)))
