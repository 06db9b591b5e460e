"""Dense inverse search (DIS), the optical flow between two images without a neural network.

DIS (Kroeger et al., ECCV 2016) is a fast, classical method that matches patches from coarse to
fine. This module uses OpenCV's implementation.
"""

import cv2
import numpy as np

from flowpose.arrays import Flow, Frame


def search_flow(image: Frame, next_image: Frame, initial_flow: Flow | None = None) -> Flow:
    """Estimate the optical flow between two images with OpenCV's dense inverse search (DIS).

    Args:
        image: The first RGB image, shape (H, W, 3).
        next_image: The second RGB image, of the same shape.
        initial_flow: The flow from which the search starts, in pixels, shape (H, W, 2). It is not
            modified. None starts from zero.

    Returns:
        The flow from the first image to the second in pixels, shape (H, W, 2).
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    # These settings halve the preset's time, and the poses refined with the flow are just as good.
    search.setPatchStride(4)
    search.setGradientDescentIterations(12)
    search.setVariationalRefinementIterations(2)
    first, second = (cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for rgb in (image, next_image))
    flow = np.zeros((*first.shape, 2), np.float32) if initial_flow is None else initial_flow.copy()
    return search.calc(first, second, flow)
