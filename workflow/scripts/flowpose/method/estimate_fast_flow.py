"""Estimating the optical flow of a video without a network.

The method is dense inverse search (Kroeger et al., ECCV 2016), in OpenCV's implementation.
"""

from collections.abc import Iterator
from itertools import pairwise

import cv2
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import Frames
from flowpose.flow.field_file import CheckedFlow, forward_backward_error
from flowpose.runtime.streams import worked_behind


def estimate_fast_flow(frames: Frames, threads: int = 1) -> Iterator[CheckedFlow]:
    """Estimate the flow from each frame to the next, px, and its forward-backward error."""
    images = (cv2.cvtColor(frames[t], cv2.COLOR_RGB2GRAY) for t in range(len(frames)))
    return worked_behind(_both_ways, pairwise(images), threads)


def _both_ways(pair: tuple[UInt8[np.ndarray, "H W"], UInt8[np.ndarray, "H W"]]) -> CheckedFlow:
    """The flow from one image to the next, and its forward-backward error."""
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    # This halves the time, and the pose is as good.
    search.setPatchStride(4)
    search.setGradientDescentIterations(12)
    search.setVariationalRefinementIterations(2)
    # The search begins without motion.
    forward, backward = (
        search.calc(first, second, np.zeros((*first.shape, 2), np.float32))
        for first, second in (pair, pair[::-1])
    )
    return forward, forward_backward_error(forward, backward)
