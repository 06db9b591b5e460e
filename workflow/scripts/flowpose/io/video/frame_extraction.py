"""Decoding the frames of a video that a sequence uses, cropped and scaled."""

import io
import logging
from bisect import bisect_left
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass

import numpy as np
from PIL import Image

from flowpose.arrays import Box, File, Frame, Progress, Size, VideoTimes
from flowpose.errors import check
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, frame_rate
from flowpose.io import hdf5
from flowpose.io.frames_file import add_header, read_header
from flowpose.io.images_file import ImageReader
from flowpose.io.provenance import Provenance
from flowpose.io.video.decoding import open_video, probe_video

# Finds a crop, from the numbers of the frames that are used and the header of all frames.
CropFinder = Callable[[range, FramesHeader], Box | TrackingCrop]
# An acceleration needs three frames.
_MIN_FRAMES = 3
# Two of RAFT's cells, px.
_MIN_SIDE = 16
# Of the frames per second that are asked for, at least this part is used, if the video has them.
_LEAST_PART = 0.8

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class FrameSettings:
    """Which frames of a video are used, and their size: `frames` in a config. None is no limit."""

    first: int = 0  # counted from `start`
    step: int | None = None  # use one frame in so many, if there is no `rate`
    rate: float | None = None  # about so many frames are used per second
    start: float | None = None  # s
    end: float | None = None  # only frames before this time are used, s
    frame_range: range | None = None  # only these frames of the video are used
    count: int | None = None  # at most so many
    width: int | None = None  # px
    max_side: int | None = None  # the longer side is at most this, px, if there is no `width`

    def select(self, times: VideoTimes) -> range:
        """The numbers of the frames that are used."""
        limits = self.start or 0, np.inf if self.end is None else self.end
        (begin, stop), step = np.searchsorted(times, limits).tolist(), self.step or 1
        if self.rate is not None:
            found = frame_rate(times[begin:stop])
            step = max(1, round(found / self.rate))
            # Rather more than too few: of 15 frames a second, 10 are not 7.5.
            step -= step > 1 and found / step < _LEAST_PART * self.rate
        used, part = range(begin + self.first, stop, step), self.frame_range or range(stop)
        return used[bisect_left(used, part.start) : bisect_left(used, part.stop)][: self.count]


def extract_frames(
    path: File,
    video: File,
    provenance: Provenance,
    settings: FrameSettings,
    *,
    crop: Box | CropFinder | None = None,
    fps: float | None = None,
    jpeg: bool = False,
    images: File | None = None,
    progress: Progress = iter,
) -> None:
    """Write frames.h5; raises an InputError if the video is damaged, too short or too small.

    Args:
        fps: see `open_video`.
        jpeg: re-compress the frames of a file, as the reference does (docs/paper.md, B8).
        images: images.h5. If it has all frames that are used, the video is not decoded.
    """
    whole = read_header(images) if images else probe_video(video, provenance.threads, fps)
    used, info = settings.select(whole.time), whole.video
    check_frame_count(video, info.n_frames, used)
    box = crop(used, whole) if callable(crop) else crop
    scaling = settings.width, settings.max_side, info.aspect
    view = box if isinstance(box, TrackingCrop) else CropTransform.from_video_size(info.size, box, *scaling)
    check_crop(video, info.size, view.at(0))
    if info.aspect != 1:
        shown = f"px are shown {info.aspect:.4g} times as wide as high"
        _log.info("%s: %s; frames (%d x %d) have square px", video, shown, *view.size)
    copies = ImageReader(images) if images and np.isin(used, ImageReader(images).index).all() else None
    reading = nullcontext(copies) if copies else open_video(video, provenance.threads, fps)
    with hdf5.create(path, provenance) as h5, reading as source:
        for t, (_, picture) in enumerate(progress(source.read_images(used))):
            frame = view.at(t).apply_to_resized(picture, info.size) if copies else view.at(t).apply(picture)
            frame = jpeg_round_trip(frame) if jpeg and not info.filenames else frame
            hdf5.append(h5, "frames", frame, "frame row column rgb")
        # The last frame may be damaged.
        used = used[: len(h5.get("frames", ()))]
        check_frame_count(video, source.info.n_frames, used)
        if isinstance(view, TrackingCrop):
            view = TrackingCrop(view.crops[: len(used)], view.size)
        add_header(h5, FramesHeader(np.array(used), source.times[used], source.info, view))
        h5.attrs["fps"] = round(frame_rate(source.times[used]), 9)


def jpeg_round_trip(frame: Frame) -> Frame:
    """The frame after JPEG compression with quality 75, which the authors' code applies."""
    stream = io.BytesIO()
    Image.fromarray(frame).save(stream, "JPEG", quality=75)
    return np.asarray(Image.open(stream))


def check_frame_count(video: File, n_frames: int, used: range) -> None:
    """Raise an InputError if too few frames are used."""
    problem = f"of which {len(used)} are used (one in {used.step}, from {used.start})"
    remedy = f"at least {_MIN_FRAMES} are needed: check frames.first, step, rate, count, start, end"
    check(len(used) >= _MIN_FRAMES, video, f"{n_frames} frames, {problem}", remedy)


def check_crop(video: File, size: Size, view: CropTransform) -> None:
    """Raise an InputError if the crop leaves the image, or frames are too small for RAFT."""
    x, y, width, height = view.crop
    problem = f"the crop reaches to {x + width, y + height}, the video has {size[0]} x {size[1]} px"
    remedy = "change the sequence's crop, or is it another video?"
    check(x + width <= size[0] and y + height <= size[1], video, problem, remedy)
    problem = f"frames would be {view.size[0]} x {view.size[1]} px"
    remedy = f"at least {_MIN_SIDE} px are needed: change the sequence's crop or frames.width"
    check(min(view.size) >= _MIN_SIDE, video, problem, remedy)
