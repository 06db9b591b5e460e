"""Flows in colours: as panels beside the video of a page, or as a video of their own."""

from collections.abc import Callable, Iterator, Mapping
from functools import cache

import cv2
import numpy as np

from flowpose.arrays import Box, File, Flow, Flows, RgbImage, Size
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.warping import estimate_camera_flow
from flowpose.guided.adaptation.crops import affine_map
from flowpose.io.video.encoding import create_video
from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb

# A shot's scale of colours is chosen from at most this many pairs. Lazy flows have to compute them.
_N_STORED_SAMPLES, _N_LAZY_SAMPLES = 30, 5
# Two panels have half the size of the video, unless the flow has more than this fraction of it.
_MAX_HALVED_FRACTION = 0.85
# The table of colours has this many steps up to the full saturation, and reaches this many times
# as far.
_TABLE_STEPS, _TABLE_REACH = 100, 3


class FlowPanels:
    """Colours flows where they are in the video, without the motion of the camera.

    Args:
        header: The frames of the flows.
        versions: The flows in px of the frames, by the titles of their panels. The best comes last.
    """

    def __init__(self, header: FramesHeader, versions: Mapping[str, Flows]) -> None:
        self._header, self._versions, self.titles = header, list(versions.values()), list(versions)
        self._magnitudes_px = _choose_magnitudes(header, self._read, _N_STORED_SAMPLES)

    def get_magnitude(self, frame: int) -> float:
        """Get the flow that has the full saturation in a frame's shot, in px of the video."""
        row = np.searchsorted(self._header.index[:-1], frame)
        return self._magnitudes_px[row]

    def arrange(self, size: Size) -> list[Box]:
        """Place the panels below a wide video of this size, or beside a tall one, px."""
        (width, height), slots = size, range(len(self.titles))
        flow_side = np.median(self._header.scales) * max(self._header.video.size)
        if len(slots) == 1 or flow_side > _MAX_HALVED_FRACTION * max(size):
            if width > height:
                return [(0, (n + 1) * height, *size) for n in slots]
            return [((n + 1) * width, 0, *size) for n in slots]
        half = width // 2, height // 2
        if width > height:
            return [(n * half[0], height, *half) for n in slots]
        return [(width, n * half[1], *half) for n in slots]

    def colour(self, frames: range, size: Size) -> Iterator[list[RgbImage]]:
        """Yield panels of a size in px for some frames of the video, white beyond a crop."""
        video, starts = self._header.video, self._header.index[:-1]
        whole = CropTransform((0, 0, *video.size), tuple(np.divide(size, video.size).tolist()))
        for t in (np.searchsorted(starts, frames, "right") - 1).clip(0).tolist():
            to_panel = affine_map(self._header.crop.at(t), whole)
            images = (_colour(flow, self._magnitudes_px[t]) for flow in self._read(t))
            yield [cv2.warpAffine(item, to_panel, size, borderValue=[255] * 3) for item in images]

    def _read(self, t: int) -> list[Flow]:
        """Read a pair's flows in px of the video, without the motions of camera and crop."""
        flows = [version[t] for version in self._versions]
        camera = estimate_camera_flow(flows[-1], perspective=True)
        to_video = np.diag(1 / self._header.scales[t + 1])
        return [cv2.transform(flow - camera, to_video) for flow in flows]


def write_flow_video(path: File, flows: Flows, header: FramesHeader) -> None:
    """Write flows in px of the frames as an MP4. Each shot has its own scale of colours."""
    magnitudes_px = _choose_magnitudes(header, lambda t: [flows[t]], _N_LAZY_SAMPLES)
    # H.264 needs even sides.
    width, height = (side + side % 2 for side in header.crop.size)
    time = (header.time - header.time[0]).tolist()
    with create_video(path, (width, height), header.fps, title="optical flow") as add_frame:
        for t, flow in enumerate(iter(flows)):
            image = _colour(flow, magnitudes_px[t])
            add_frame(cv2.resize(image, (width, height)), *time[t : t + 2])


def _choose_magnitudes(
    header: FramesHeader, read: Callable[[int], list[Flow]], n_samples: int
) -> list[float]:
    """Choose the flow with the full saturation for each frame, from some pairs of its shot, px."""
    magnitudes = []
    for rows in header.split_at_cuts():
        pairs = rows[:-1]
        samples = pairs[:: 1 + len(pairs) // n_samples]
        magnitude = estimate_max_magnitude(flow for t in samples for flow in read(t))
        magnitudes += [magnitude] * len(rows)
    return magnitudes


def _colour(flow: Flow, magnitude_px: float) -> RgbImage:
    """Take colours from a table. That is much faster than `flow_to_rgb`."""
    x, y = cv2.split(
        np.float32(_TABLE_STEPS) * (flow.astype(np.float32) / magnitude_px + _TABLE_REACH)
    )
    return cv2.remap(_make_table(), x, y, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)


@cache
def _make_table() -> RgbImage:
    reach = _TABLE_STEPS * _TABLE_REACH
    axis = np.arange(-reach, reach + 1) / _TABLE_STEPS
    return flow_to_rgb(np.dstack(np.meshgrid(axis, axis)))
