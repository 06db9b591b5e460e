"""Flows in colours: as panels beside the video of a page, or as a video of their own."""

from collections.abc import Callable, Iterator, Mapping
from functools import cache, lru_cache

import cv2
import numpy as np

from flowpose.arrays import Box, File, Flow, Flows, RgbImage, Size
from flowpose.geometry.crop_flow import affine_map
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.warping import estimate_camera_flow, pixel_grid
from flowpose.guided.adaptation.candidates import take_pixels
from flowpose.io.video.encoding import create_video
from flowpose.viz.palette import encode_png, estimate_max_magnitude, flow_to_rgb

# A shot's scale of colours is chosen from at most this many pairs. Lazy flows have to compute them.
_N_STORED_SAMPLES, _N_LAZY_SAMPLES = 30, 5
# Two panels have half the size of the video, unless the flow has more than this fraction of it.
_MAX_HALVED_FRACTION = 0.85
# The table of colours has this many steps up to the full saturation, and reaches this many times
# as far.
_TABLE_STEPS, _TABLE_REACH = 100, 3
# A flow that is slower than this fraction of the fastest one looks white.
_MIN_VISIBLE_FRACTION = 0.01
# A very short shot may have no flow. White would mean that nothing moves.
_NO_FLOW_GREY = 200


class FlowPanels:
    """Colours flows where they are in the video, without the motion of the camera.

    Args:
        header: The frames of the flows.
        versions: The flows in px of the frames, by the titles of their panels. The best comes last.
        step: They have only every n-th pair. Each other pair gets the nearest flow of its shot,
            moved along with the things that it shows.
    """

    def __init__(self, header: FramesHeader, versions: Mapping[str, Flows], step: int = 1) -> None:
        self._header, self._versions, self.titles = header, list(versions.values()), list(versions)
        self.step, self._shots = step, header.shot
        self._magnitudes_px = _choose_magnitudes(
            header, lambda t: self._read(t)[0], _N_STORED_SAMPLES, step
        )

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
        read = lru_cache(maxsize=1)(self._read)
        for t in (np.searchsorted(starts, frames, "right") - 1).clip(0).tolist():
            if (nearest := self._find_nearest(t)) is None:
                yield [np.full((*size[::-1], 3), _NO_FLOW_GREY, np.uint8) for _ in self.titles]
                continue
            flows, motion = read(nearest)
            if nearest != t:
                flows = [_move(flow, (t - nearest) * motion) for flow in flows]
            to_panel = affine_map(self._header.crop.at(t), whole)
            images = (_colour(flow, self._magnitudes_px[t]) for flow in flows)
            yield [cv2.warpAffine(item, to_panel, size, borderValue=[255] * 3) for item in images]

    def _find_nearest(self, t: int) -> int | None:
        """Find the nearest pair that has a flow, and is in the shot in which this one begins."""
        shot, before = self._shots, t - t % self.step
        nearby = before - self.step, before, before + self.step
        pairs = [u for u in nearby if 0 <= u < len(shot) - 1 and shot[u] == shot[u + 1] == shot[t]]
        return min(pairs, key=lambda u: abs(u - t), default=None)

    def _read(self, t: int) -> tuple[list[Flow], Flow]:
        """Read a pair's flows in px of the video, without the motions of camera and crop.

        The second result is the best flow as it is.
        """
        flows = [version[t // self.step] for version in self._versions]
        camera = estimate_camera_flow(flows[-1], perspective=True)
        to_video = np.diag(1 / self._header.scales[t + 1])
        return [cv2.transform(flow - camera, to_video) for flow in flows], flows[-1]


def draw_flow(flow: Flow, max_side: int) -> bytes:
    """Colour one flow, as a PNG whose longer side has at most this many px."""
    image = _colour(flow, estimate_max_magnitude([flow]))
    scale = min(1, max_side / max(flow.shape))
    return encode_png(cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA))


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
    header: FramesHeader, read: Callable[[int], list[Flow]], n_samples: int, step: int = 1
) -> list[float]:
    """Choose the flow with the full saturation for each frame, from some pairs of its shot, px."""
    magnitudes = []
    for rows in header.split_at_cuts():
        pairs = rows[-rows.start % step : -1 : step]
        samples = pairs[:: 1 + len(pairs) // n_samples]
        magnitude = estimate_max_magnitude(flow for t in samples for flow in read(t))
        magnitudes += [magnitude] * len(rows)
    return magnitudes


def _move(flow: Flow, offsets: Flow) -> Flow:
    """Move each pixel of a flow by its offset in px. Faster ones cover slower ones."""
    height, width = flow.shape[:2]
    speed = cv2.add(*cv2.split(np.abs(flow))).ravel()
    # Pixels that look white can be left out, which saves most of the time.
    pixels = np.flatnonzero(speed > _MIN_VISIBLE_FRACTION * speed.max())
    pixels = pixels[speed[pixels].argsort()]
    x, y = np.rint(take_pixels(pixel_grid((height, width)) + offsets, pixels)).astype(int).T
    ends = y.clip(0, height - 1), x.clip(0, width - 1)
    # Gaps between the moved pixels keep their flow, and the median smooths them.
    is_covered = np.zeros((height, width), np.uint8)
    is_covered[ends] = 1
    moved = cv2.copyTo(flow, cv2.morphologyEx(is_covered, cv2.MORPH_CLOSE, np.ones((5, 5))))
    moved[ends] = take_pixels(flow, pixels)
    return cv2.merge([cv2.medianBlur(channel, 3) for channel in cv2.split(moved)])


def _colour(flow: Flow, magnitude_px: float) -> RgbImage:
    """Take colours from a table. That is much faster than `flow_to_rgb`."""
    relative_flow = flow.astype(np.float32) / magnitude_px
    x, y = cv2.split(np.float32(_TABLE_STEPS) * (relative_flow + _TABLE_REACH))
    return cv2.remap(_make_table(), x, y, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)


@cache
def _make_table() -> RgbImage:
    reach = _TABLE_STEPS * _TABLE_REACH
    axis = np.arange(-reach, reach + 1) / _TABLE_STEPS
    return flow_to_rgb(np.dstack(np.meshgrid(axis, axis)))
