"""The flow before and after a method, as coloured panels beside the overlay."""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from itertools import pairwise

import cv2
import numpy as np

from flowpose.arrays import Box, Flow, RgbImage, Size
from flowpose.flow.adaptation.whole_image import FlowMerger, PersonFlow, show_whole_image
from flowpose.flow.dis import search_flow
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb

# The scale of the colours is chosen from about this many pairs of each person.
_N_SAMPLE_PAIRS = 30
# A panel has half the size of the overlay, unless the flow has more than this fraction of it.
_MAX_HALVED_FRACTION = 0.85
# The table of colours has this many steps up to the full saturation, and reaches this many times
# as far.
_TABLE_STEPS, _TABLE_REACH = 100, 3


class FlowPanels:
    """Colours the flows of some people where they are in the video.

    Args:
        has_background: Whether dense inverse search adds the flow around their frames.

    Attributes:
        titles: The name of each panel.
        magnitude_px: The flow that has the full saturation, in px of the video.
    """

    def __init__(self, people: Sequence[PersonFlow], *, has_background: bool) -> None:
        self._people, self.has_background = people, has_background
        self._header = show_whole_image([person.header for person in people])
        self.titles = ["flow before", "flow after"] if len(people[0].versions) > 1 else ["flow"]
        self.magnitude_px = estimate_max_magnitude(self._sample_flows())

    def arrange(self, size: Size) -> list[Box]:
        """Place the panels below a wide overlay of this size, or beside a tall one, px."""
        (width, height), slots = size, range(len(self.titles))
        if max(self._header.crop.size) > _MAX_HALVED_FRACTION * max(size):
            if width > height:
                return [(0, (n + 1) * height, *size) for n in slots]
            return [((n + 1) * width, 0, *size) for n in slots]
        half = width // 2, height // 2
        if width > height:
            return [(n * half[0], height, *half) for n in slots]
        return [(width, n * half[1], *half) for n in slots]

    def colour(
        self, frames: range, images: Iterable[RgbImage], size: Size
    ) -> Iterator[list[RgbImage]]:
        """Yield the panels for some frames of the video. The last one repeats those before it.

        Args:
            frames: With a background, these must be the frames of the flows.
            images: Their images.
            size: Width and height of a panel, px.
        """
        video, starts = self._header.video, self._header.index[:-1]
        whole = CropTransform((0, 0, *video.size), tuple(np.divide(size, video.size).tolist()))
        merger, still = FlowMerger(self._people, whole), np.zeros((*size[::-1], 2), np.float32)
        steps_per_px = _TABLE_STEPS / self.magnitude_px / np.array(whole.scale)
        to_table = np.column_stack([np.diag(steps_per_px), [_TABLE_STEPS * _TABLE_REACH] * 2])
        scaled = (cv2.resize(image, size, interpolation=cv2.INTER_AREA) for image in images)
        panels = [flow_to_rgb(still)] * len(self.titles)
        for frame, pair in zip(frames, pairwise(scaled), strict=False):
            start = int(starts[np.searchsorted(starts, frame, "right") - 1])
            flows = merger.merge(start, search_flow(*pair) if self.has_background else still)
            panels = [_look_up(cv2.transform(flow, to_table)) for flow in flows]
            yield panels
        yield panels

    def _sample_flows(self) -> Iterator[Flow]:
        """Yield some of the flows in px of the video, without the motion of their crops."""
        for person in self._people:
            crop, scales = person.header.crop, person.header.scales
            for flows in person.versions:
                for t in range(0, len(flows), 1 + len(flows) // _N_SAMPLE_PAIRS):
                    yield compensate_crop_motion(flows[t], crop, t) / scales[t + 1]


def _look_up(positions: Flow) -> RgbImage:
    """Take colours from the table. That is much faster than `flow_to_rgb`."""
    x, y = cv2.split(positions)
    return cv2.remap(_make_table(), x, y, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)


@cache
def _make_table() -> RgbImage:
    reach = _TABLE_STEPS * _TABLE_REACH
    axis = np.arange(-reach, reach + 1) / _TABLE_STEPS
    return flow_to_rgb(np.dstack(np.meshgrid(axis, axis)))
