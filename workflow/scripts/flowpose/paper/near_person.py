"""Compute a mask of the image region around the person.

After a finetuning in the fast mode, RAFT updates the earlier flow only inside this mask.
"""

import cv2
import numpy as np

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Mask
from flowpose.geometry.vectors import is_finite, person_height
from flowpose.types.initial_estimate import InitialEstimate

# The margin around the joints, as a fraction of the person's height. That is about 17 cm, which
# covers the hands, the feet and the errors of the estimate.
_MARGIN_HEIGHTS = 0.1
# In small frames, the refinement can move a joint by more than a tenth of the person's height.
_MIN_MARGIN_PX = 24


def mask_near_person(initial: InitialEstimate) -> Stream[Mask]:
    """Compute a mask of the pixels on and around the person in each frame.

    A mask covers the convex hull of the projected joints and the detected keypoints. It is widened
    by a tenth of the person's height, but by at least 24 pixels.

    Args:
        initial: The initial pose and 2D keypoints of one person in T frames.

    Returns:
        T boolean masks of shape (H, W), each drawn when it is accessed. The mask of a frame without
        any joints is all False.
    """
    joints = np.hstack([initial.pose.joints_2d, initial.keypoints.detected_joints()])
    margin_px = np.fmax(_MARGIN_HEIGHTS * person_height(initial.pose.joints_2d), _MIN_MARGIN_PX)
    width, height = initial.header.crop.size

    def draw(t: int) -> Mask:
        points = joints[t][is_finite(joints[t])]
        mask = np.zeros((height, width), np.uint8)
        if len(points):
            # OpenCV's coordinates would overflow for a joint that is very far outside.
            hull = cv2.convexHull(np.rint(points.clip(-(2**14), 2**14)).astype(np.int32))
            cv2.fillConvexPoly(mask, hull, 1)
            cv2.polylines(mask, [hull], isClosed=True, color=1, thickness=2 * round(margin_px))
        return mask > 0

    return LazyStream(draw, range(len(joints)))
