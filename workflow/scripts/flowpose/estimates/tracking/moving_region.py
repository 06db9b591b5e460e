"""Find the largest moving region in a frame, as a candidate for a person without a visible face.

MediaPipe's detector needs a face, so the tracker uses motion as a second source of detections.
"""

import cv2
import numpy as np

from flowpose.flow.sparse.lucas_kanade import Pyramid
from flowpose.geometry.boxes import BoundingBox
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import estimate_camera_flow

# Dense inverse search needs images with at least this side.
_MIN_SIDE_PX = 32
# A pixel moves if its flow differs from the camera's by this much, at the pyramid's coarsest level.
_MIN_FLOW_PX = 0.7
# The region must have at least this fraction of the image.
_MIN_AREA = 0.01


def find_moving_region(pyramid: Pyramid, previous: Pyramid) -> BoundingBox | None:
    """Find the bounding box of the largest image region that moves relative to the background.

    Dense optical flow (DIS) is computed at the coarsest pyramid level, and the flow that the
    camera's motion causes is subtracted.

    Args:
        pyramid: The grey image pyramid of the current frame.
        previous: The pyramid of the previous frame, or an empty list if there is none.

    Returns:
        Left, top, right and bottom in px of the current frame. None if no moving region covers 1 %
        of the image, there is no previous frame, or the image is too small.
    """
    image = pyramid[-1]
    if not previous or min(image.shape) < _MIN_SIDE_PX:
        return None
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST)
    search.setFinestScale(0)
    flow = search.calc(image, previous[-1], None)  # type: ignore[call-overload]
    moves = norm(flow - estimate_camera_flow(flow)) > _MIN_FLOW_PX
    # The flow bleeds beyond the outline, and joins things that only touch.
    regions = cv2.erode(moves.astype(np.uint8), np.ones((5, 5), np.uint8))
    _, _, stats, _ = cv2.connectedComponentsWithStats(regions)
    x, y, width, height, area = max(stats[1:], key=lambda row: row[4], default=np.zeros(5))
    box = np.array([x, y, x + width, y + height]) * 2.0 ** (len(pyramid) - 1)
    return box if area >= _MIN_AREA * image.size else None
