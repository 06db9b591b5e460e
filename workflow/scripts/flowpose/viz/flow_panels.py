"""Colour-coded images of optical flow, as panels beside a video or as a video of their own.

The hue shows the direction of the flow, and the saturation its magnitude, as in the Middlebury
benchmark. Each shot (the frames between two cuts) has its own magnitude scale.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, lru_cache

import cv2
import numpy as np

from flowpose.arrays import Box, File, Flow, Flows, RgbImage, Size
from flowpose.geometry.crop_flow import affine_map
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.warping import estimate_camera_flow, pixel_grid
from flowpose.guided.adaptation.candidates import take_pixels
from flowpose.viz.encoding import create_video
from flowpose.viz.palette import encode_png, estimate_max_magnitude, flow_to_rgb

# A shot's colour scale is chosen from at most this many frame pairs. The number is smaller for
# flows that are computed on demand, because each sample then costs a run of the flow estimator.
_N_STORED_SAMPLES, _N_LAZY_SAMPLES = 30, 5
# Two panels are drawn at half the video's size, unless the flow's resolution is above this fraction
# of the video's.
_MAX_HALVED_FRACTION = 0.85
# The colour lookup table has `_TABLE_STEPS` entries from zero flow to full saturation, and extends
# to `_TABLE_REACH` times that magnitude.
_TABLE_STEPS, _TABLE_REACH = 100, 3
# A flow that is slower than this fraction of the fastest one looks white.
_MIN_VISIBLE_FRACTION = 0.01
# The grey level for a frame without a flow. White would mean that nothing moves.
_NO_FLOW_GREY = 200


class FlowPanels:
    """A renderer of colour-coded optical flow, as panels that play beside the video.

    Each panel is aligned with the whole video frame, even if the flow covers only a crop. The
    motion of the camera is subtracted, so that a static background looks white.

    Args:
        header: The frame numbers, cuts and crop of the frames between which the flow was computed.
        versions: The sequences of flow fields to show side by side, such as before and after an
            improvement, keyed by the panel's title. The flows are in pixels of the frames. The
            camera's motion is estimated from the last sequence, which should be the most accurate.
        step: Use a value above 1 if the flow was computed only for every `step`-th pair of frames.
            The other frames then show an approximation, made from the nearest computed flow.

    Attributes:
        titles: The title of each panel, which also says which frames have a flow.
        span: The number of the video's frames over which one flow goes.
        step: The value of the argument `step`.
    """

    def __init__(self, header: FramesHeader, versions: Mapping[str, Flows], step: int = 1) -> None:
        self._header, self._versions = header, list(versions.values())
        self.span, note = header.frame_range.step, ""
        if step * self.span > 1:
            note = f" ({'preview ' * (step > 1)}of every {_format_ordinal(step * self.span)} frame)"
        self.titles = [title + note for title in versions]
        self.step, self._shots = step, header.shot
        self._magnitudes_px = _choose_magnitudes(
            header, lambda t: self._read(t)[0], _N_STORED_SAMPLES, step
        )

    def get_magnitude(self, frame: int) -> float:
        """Return the flow magnitude that is drawn with full saturation, for the colour legend.

        Args:
            frame: A frame number in the video. The scale is constant within that frame's shot.

        Returns:
            The magnitude in pixels of the original video.
        """
        row = np.searchsorted(self._header.index[:-1], frame)
        return self._magnitudes_px[row]

    def arrange(self, size: Size) -> list[Box]:
        """Lay out the flow images (panels) that are shown next to a video.

        The panels go below a landscape video, and to the right of a portrait one. A single panel
        has the size of the video. Two panels normally have half its width and height each. They get
        the full size if the flow's resolution is over 85 % of `size`, so that no detail is lost.

        Args:
            size: The width and height in pixels at which the video is drawn, at the top left.

        Returns:
            The left, top, width and height of each panel, in pixels.
        """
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

    def colour(self, frames: Sequence[int], size: Size) -> Iterator[list[RgbImage]]:
        """Render the colour-coded flow panels for some frames of the video.

        Args:
            frames: The frame numbers in the video.
            size: The width and height of a panel in pixels.

        Yields:
            For each frame, one RGB image per panel. Areas outside the flow's crop are white. The
            whole image is grey for a frame without a flow.
        """
        video, starts = self._header.video, self._header.index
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
        """Find the frame pair nearest to pair t for which an optical flow was computed.

        Only every `step`-th pair has a flow. Pairs beyond a scene cut are not considered, and
        only a preview takes another pair than t.

        Returns:
            The index of that pair, or None if there is none nearby.
        """
        shot, before = self._shots, t - t % self.step
        nearby = (before - self.step, before, before + self.step) if self.step > 1 else (t,)
        pairs = [u for u in nearby if 0 <= u < len(shot) - 1 and shot[u] == shot[u + 1] == shot[t]]
        return min(pairs, key=lambda u: abs(u - t), default=None)

    def _read(self, t: int) -> tuple[list[Flow], Flow]:
        """Read each panel's optical flow for frame pair t, and subtract the camera's motion.

        The apparent motion that a moving crop causes is subtracted as part of the camera's motion.

        Returns:
            A pair. The first item lists the corrected flow of each panel, in pixels of the original
            video. The second is the uncorrected flow of the last panel, in pixels of the frames.
        """
        flows = [version[t // self.step] for version in self._versions]
        camera = estimate_camera_flow(flows[-1], perspective=True)
        to_video = np.diag(1 / self._header.scales[t + 1])
        return [cv2.transform(flow - camera, to_video) for flow in flows], flows[-1]


def draw_flow(flow: Flow, max_side: int) -> bytes:
    """Render one optical flow field as a colour-coded PNG image.

    Args:
        flow: The flow in pixels, shape (H, W, 2). The colour scale adapts to its magnitude.
        max_side: The maximum length of the image's longer side in pixels. A larger flow is scaled
            down.

    Returns:
        The content of the PNG file.
    """
    image = _colour(flow, estimate_max_magnitude([flow]))
    scale = min(1, max_side / max(flow.shape))
    return encode_png(cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA))


def write_flow_video(path: File, flows: Flows, header: FramesHeader) -> None:
    """Write a sequence of optical flow fields as a colour-coded MP4 video.

    Each shot (the frames between two cuts) gets its own magnitude scale.

    Args:
        path: The video file to create or replace.
        flows: The T-1 flows, each of shape (H, W, 2), in pixels of the frames.
        header: The size, timestamps and cuts of the T frames.
    """
    magnitudes_px = _choose_magnitudes(header, lambda t: [flows[t]], _N_LAZY_SAMPLES)
    # H.264 needs even sides.
    width, height = (side + side % 2 for side in header.crop.size)
    time = (header.time - header.time[0]).tolist()
    with create_video(path, (width, height), header.fps, title="optical flow") as add_frame:
        for t, flow in enumerate(iter(flows)):
            image = _colour(flow, magnitudes_px[t])
            add_frame(cv2.resize(image, (width, height)), *time[t : t + 2])


def _format_ordinal(number: int) -> str:
    """Write a number as an ordinal, such as "2nd" or "12th"."""
    digit = 0 if 11 <= number % 100 <= 13 else number % 10
    return str(number) + {1: "st", 2: "nd", 3: "rd"}.get(digit, "th")


def _choose_magnitudes(
    header: FramesHeader, read: Callable[[int], list[Flow]], n_samples: int, step: int = 1
) -> list[float]:
    """Choose the flow magnitude that is drawn with full colour saturation, for each frame.

    The value is constant within each shot (the frames between two cuts), and is estimated from a
    sample of the shot's flows.

    Args:
        header: The metadata of the T frames, with the video's cuts.
        read: A function that takes the index of a frame pair, and returns a list of its flow
            fields.
        n_samples: The maximum number of pairs to read in each shot.
        step: Only every `step`-th pair has a flow.

    Returns:
        For each of the T frames, the magnitude in pixels that is drawn with full saturation.
    """
    magnitudes = []
    for rows in header.split_at_cuts():
        pairs = rows[-rows.start % step : -1 : step]
        samples = pairs[:: 1 + len(pairs) // n_samples]
        magnitude = estimate_max_magnitude(flow for t in samples for flow in read(t))
        magnitudes += [magnitude] * len(rows)
    return magnitudes


def _move(flow: Flow, offsets: Flow) -> Flow:
    """Forward-warp a flow field by per-pixel offsets, to approximate the flow of a nearby frame.

    Where several pixels land on one place, the one with the largest flow wins.
    """
    height, width = flow.shape[:2]
    horizontal, vertical = cv2.split(np.abs(flow))
    speed = cv2.add(horizontal, vertical).ravel()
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
    """Colour-code a flow with a lookup table, which is much faster than `flow_to_rgb`.

    A flow vector of the length `magnitude_px` gets the full saturation. NaN is white.
    """
    relative_flow = cv2.patchNaNs(flow.astype(np.float32) / magnitude_px)
    x, y = cv2.split(np.float32(_TABLE_STEPS) * (relative_flow + _TABLE_REACH))
    return cv2.remap(_make_table(), x, y, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)


@cache
def _make_table() -> RgbImage:
    """Build a lookup table for colour-coding optical flow.

    The table is an RGB image. Its row stands for the vertical flow and its column for the
    horizontal flow, with zero flow at the centre.
    """
    reach = _TABLE_STEPS * _TABLE_REACH
    axis = np.arange(-reach, reach + 1) / _TABLE_STEPS
    return flow_to_rgb(np.dstack(np.meshgrid(axis, axis)))
