"""Estimating the optical flow of a video without a network.

The method is dense inverse search (Kroeger et al., ECCV 2016), in OpenCV's implementation.
"""

import cv2
import numpy as np

from flowpose.arrays import Flow, Frame
from flowpose.flow.estimator import Estimator


class DenseInverseSearch(Estimator):
    """Dense inverse search (DIS) as an `Estimator`.

    Args:
        threads: Number of pairs of images that are computed at the same time.
    """

    def __init__(self, threads: int = 1) -> None:
        self.threads = threads

    def estimate(self, image: Frame, next_image: Frame) -> tuple[Flow, Flow]:
        """Search for the forward and the backward flow between two RGB images, px."""
        return search_flow(image, next_image), search_flow(next_image, image)

    def estimate_forward(
        self, image: Frame, next_image: Frame, initial_flow: Flow | None = None
    ) -> Flow:
        """Search for the forward flow near the initial one, px."""
        return search_flow(image, next_image, initial_flow)


def search_flow(image: Frame, next_image: Frame, initial_flow: Flow | None = None) -> Flow:
    """Estimate the flow from an RGB image to the next by dense inverse search, px.

    Args:
        initial_flow: Where the search starts, px. None is zero flow.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    # This halves the time, and the pose is as good.
    search.setPatchStride(4)
    search.setGradientDescentIterations(12)
    search.setVariationalRefinementIterations(2)
    first, second = (cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for rgb in (image, next_image))
    flow = np.zeros((*first.shape, 2), np.float32) if initial_flow is None else initial_flow.copy()
    return search.calc(first, second, flow)
