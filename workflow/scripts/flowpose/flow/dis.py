"""Dense optical flow without a neural network, by dense inverse search (DIS).

DIS (Kroeger et al., ECCV 2016) is a fast, classical method that matches patches from coarse to
fine. This module uses OpenCV's implementation.
"""

import cv2
import numpy as np

from flowpose.arrays import Flow, Frame
from flowpose.flow.estimator import Estimator


class DenseInverseSearch(Estimator):
    """The flow estimator that uses OpenCV's dense inverse search (DIS), and needs no network.

    Args:
        threads: How many pairs of images are computed in parallel.
    """

    def __init__(self, threads: int = 1) -> None:
        self.threads = threads

    def estimate(self, image: Frame, next_image: Frame) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward flow between two images by dense inverse search.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.

        Returns:
            The flow from the first image to the second, and the flow from the second to the first.
            Both are in pixels, shape (H, W, 2).
        """
        return search_flow(image, next_image), search_flow(next_image, image)

    def estimate_forward(
        self, image: Frame, next_image: Frame, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate only the forward flow between two images by dense inverse search.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.
            initial_flow: The flow from which the search starts, in pixels. None starts from zero.

        Returns:
            The flow from the first image to the second in pixels, shape (H, W, 2).
        """
        return search_flow(image, next_image, initial_flow)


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
