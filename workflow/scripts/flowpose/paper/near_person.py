"""Where the person is: only there, a flow is continued, or keeps all its digits."""

from collections.abc import Iterable, Iterator

import cv2
import numpy as np

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flow, Mask
from flowpose.geometry.vectors import is_finite, person_height
from flowpose.types.initial_estimate import InitialEstimate

# A power of two, so the last bits of each number become zeros, which HDF5's filters remove.
_STEP_PX = 1 / 32
# 17 cm around the estimated joints, for hands, feet and the errors of the estimate.
_MARGIN_HEIGHTS = 0.1
# In small frames, the refinement moves joints farther than that.
_MIN_MARGIN_PX = 24


def mask_near_person(initial: InitialEstimate) -> Stream[Mask]:
    """Mark the convex hull of the pose and the keypoints in each frame, with a margin, (H, W)."""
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


def round_far_from_person(flows: Iterable[Flow], initial: InitialEstimate) -> Iterator[Flow]:
    """Round the T-1 flows (px) to multiples of 1/32 px, except on the person and near them.

    Their file then takes a seventh of the disk. The pose and the scores read only joints and limbs.
    """
    masks = mask_near_person(initial)
    for t, flow in enumerate(flows):
        is_near = masks[t]
        # Adding 0 turns -0 into 0, which compresses better.
        yield np.where(is_near[..., None], flow, np.rint(flow / _STEP_PX) * _STEP_PX + 0)
