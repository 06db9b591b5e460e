"""Estimating the optical flow of a video without a network.

The method is dense inverse search (Kroeger et al., ECCV 2016), in OpenCV's implementation.
"""

from collections.abc import Iterator
from itertools import pairwise

import cv2
import numpy as np

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow, Frame, Frames
from flowpose.flow.consistency import add_fb_error
from flowpose.types.flow import FlowWithError


def estimate_dis_flow(frames: Frames, threads: int = 1) -> Iterator[FlowWithError]:
    """Estimate the flow from each frame to the next by dense inverse search (DIS).

    Args:
        frames: The T frames of the sequence, RGB.
        threads: Number of pairs of frames that are computed at the same time.

    Returns:
        For each of the T-1 pairs, the flow and its forward-backward error, px. The error has 1/8 of
        the resolution. They are computed while they are read.
    """

    def estimate(pair: tuple[Frame, Frame]) -> FlowWithError:
        frame, next_frame = pair
        zero_flow = np.zeros((*frame.shape[:2], 2), np.float32)
        forward = search_flow(frame, next_frame, zero_flow)
        backward = search_flow(next_frame, frame, zero_flow)
        return add_fb_error(forward, backward)

    return prefetch_map(estimate, pairwise(frames[t] for t in range(len(frames))), threads)


def search_flow(image: Frame, next_image: Frame, initial_flow: Flow) -> Flow:
    """Estimate the flow between two images by dense inverse search.

    Args:
        image: The first image, RGB.
        next_image: The second one.
        initial_flow: Where the search starts, px.

    Returns:
        The flow from the first image to the second, px.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    # This halves the time, and the pose is as good.
    search.setPatchStride(4)
    search.setGradientDescentIterations(12)
    search.setVariationalRefinementIterations(2)
    first, second = (cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for rgb in (image, next_image))
    return search.calc(first, second, initial_flow.copy())
