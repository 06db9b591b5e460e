"""The largest thing that moves against the background. It may be a person whose face is hidden."""

import cv2
import numpy as np

from flowpose.flow.sparse.lucas_kanade import Pyramid
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import pixel_grid
from flowpose.tracking.boxes import BoundingBox

# Dense inverse search needs images with at least this side.
_MIN_SIDE_PX = 32
# The camera's motion is fitted to a grid with this spacing.
_GRID_PX = 8
# A pixel moves if it differs from that by more than this, at the coarsest level of the pyramid.
_MIN_FLOW_PX = 0.7
# The region must have at least this fraction of the image.
_MIN_AREA = 0.01


def find_moving_region(pyramid: Pyramid, previous: Pyramid) -> BoundingBox | None:
    """Find its box in px of the present frame; None if nothing large moves."""
    image = pyramid[-1]
    if not previous or min(image.shape) < _MIN_SIDE_PX:
        return None
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST)
    search.setFinestScale(0)
    starts = pixel_grid(image.shape)
    ends = starts + search.calc(image, previous[-1], None)  # type: ignore[call-overload]
    first, second = (points[::_GRID_PX, ::_GRID_PX].reshape(-1, 2) for points in (starts, ends))
    camera, _ = cv2.estimateAffine2D(first, second, method=cv2.LMEDS)
    moves = norm(ends - cv2.transform(starts, camera)) > _MIN_FLOW_PX
    # The flow bleeds beyond the outline, and joins things that only touch.
    regions = cv2.erode(moves.astype(np.uint8), np.ones((5, 5), np.uint8))
    _, _, stats, _ = cv2.connectedComponentsWithStats(regions)
    x, y, width, height, area = max(stats[1:], key=lambda row: row[4], default=np.zeros(5))
    box = np.array([x, y, x + width, y + height]) * 2.0 ** (len(pyramid) - 1)
    return box if area >= _MIN_AREA * image.size else None
