"""Extending the flow of the frames to the whole image of the video."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

import cv2
import numpy as np

from flowpose.arrays import Flow, Flows, Frame
from flowpose.flow.adaptation.crops import convert_flow, convert_image
from flowpose.flow.dis import search_flow
from flowpose.geometry.frames import CropTransform, FramesHeader

# The flow of the frames fades in over this distance, because what leaves a frame has no match.
_FADE_PX = 8
# The whole image has at most this many times the px of a frame, also if the person is far away.
_MAX_AREA_RATIO = 16


def show_whole_image(header: FramesHeader) -> FramesHeader:
    """Widen the frames to the whole image of the video.

    They keep the median resolution of the frames, unless that would make them too large.
    """
    scales = [header.crop.at(t).scale for t in range(len(header.index))]
    size = np.median(scales, axis=0) * header.video.size
    size *= min(1, np.sqrt(_MAX_AREA_RATIO * np.prod(header.crop.size) / size.prod()))
    x_scale, y_scale = (np.rint(size) / header.video.size).tolist()
    return replace(header, crop=CropTransform((0, 0, *header.video.size), (x_scale, y_scale)))


def extend_flow(flows: Flows, header: FramesHeader, images: Iterable[Frame]) -> Iterator[Flow]:
    """Add the flow around the frames, by dense inverse search.

    Args:
        flows: The T-1 flows, in px of the frames.
        images: The T images that `show_whole_image` describes, RGB.

    Yields:
        The T-1 flows, in px of these images. Within the frames, they are the given ones, resampled.
    """
    whole = show_whole_image(header).crop.at(0)
    for t, pair in enumerate(pairwise(images)):
        transforms, flow = (header.crop.at(t), header.crop.at(t + 1)), flows[t]
        ones = np.ones(flow.shape[:2], np.float32)
        is_inside = convert_image(ones, transforms[0], whole, repeat_border=False) > 0
        distance = cv2.distanceTransform(is_inside.astype(np.uint8), cv2.DIST_L2, 3)
        weight = np.minimum(distance / _FADE_PX, 1)[..., None]
        inner = convert_flow(flow, transforms, (whole, whole))
        yield weight * inner + (1 - weight) * search_flow(*pair)
