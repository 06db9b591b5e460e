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

# Finds a crop, from the indices of the selected frames and the header of all frames.
CropFinder = Callable[[range, FramesHeader], Box | TrackingCrop]
# An acceleration needs three frames.
_MIN_FRAMES = 3
# RAFT needs at least two cells of 8 px.
_MIN_SIDE_PX = 16
# The selected frames reach at least this fraction of the requested rate, if the video allows it.
_MIN_RATE_FRACTION = 0.8
# Pillow's default, with which the authors' code saves its frames.
_PAPER_JPEG_QUALITY = 75

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class FrameSettings:
    """Which frames of a video are used, and their size: `frames` in a config. None is no limit.

    Attributes:
        first: The number of frames to skip after `start`.
        step: Use every n-th frame. Ignored if `rate` is set.
        rate: The approximate number of frames to use per second.
        start: Use frames from this time on, s.
        end: Use frames before this time, s.
        frame_range: Use only frames with these indices, such as those that show the person.
        count: The maximum number of frames.
        width: Scale the frames to this width, px.
        max_side: Scale the frames down to this longer side, px. Ignored if `width` is set.
    """

    first: int = 0
    step: int | None = None
    rate: float | None = None
    start: float | None = None
    end: float | None = None
    frame_range: range | None = None
    count: int | None = None
    width: int | None = None
    max_side: int | None = None

    def select(self, times: VideoTimes) -> range:
        """Select the frames to use.

        Args:
            times: The times of all frames of the video, shape (F,), s.

        Returns:
            The indices of the selected frames. There may be none.
        """
        limits_s = (self.start or 0, np.inf if self.end is None else self.end)
        begin, stop = np.searchsorted(times, limits_s).tolist()
        step = self.step or 1
        if self.rate is not None:
            video_fps = frame_rate(times[begin:stop])
            step = max(1, round(video_fps / self.rate))
            # Prefer too many frames to too few: for 10 Hz out of 15 Hz, use 15 and not 7.5.
            if step > 1 and video_fps / step < _MIN_RATE_FRACTION * self.rate:
                step -= 1
        indices = range(begin + self.first, stop, step)
        allowed = self.frame_range or range(stop)
        indices = indices[bisect_left(indices, allowed.start) : bisect_left(indices, allowed.stop)]
        return indices[: self.count]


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
    """Decode, crop and scale the selected frames of a video, and write them to frames.h5.

    Args:
        path: The file to write.
        video: The video, or a folder of images.
        provenance: How the file is made. It also sets the number of decoder threads.
        settings: Which frames to use, and their size.
        crop: x, y, width and height in px of the video, or a function that finds the crop. None is
            the whole image.
        fps: The frame rate of the recording, Hz; see `open_video`.
        jpeg: Compress the frames as JPEG, as the authors' code does (docs/paper.md, B8). Ignored
            for a folder of images.
        images: images.h5. If it has all selected frames, the video is not decoded.
        progress: Wraps the loop over the frames, like tqdm.

    Raises:
        InputError: The video is damaged, too short or too small, or the crop does not fit.
    """
    video_header = read_header(images) if images else probe_video(video, provenance.threads, fps)
    info = video_header.video
    indices = settings.select(video_header.time)
    check_frame_count(video, info.n_frames, indices)

    region = crop(indices, video_header) if callable(crop) else crop
    view: CropTransform | TrackingCrop
    if isinstance(region, TrackingCrop):
        view = region
    else:
        view = CropTransform.from_video_size(
            info.size, region, settings.width, settings.max_side, info.aspect
        )
    check_crop(video, info.size, view.at(0))
    if info.aspect != 1:
        stretch = f"px are shown {info.aspect:.4g} times as wide as high"
        _log.info("%s: %s; frames (%d x %d) have square px", video, stretch, *view.size)

    cache = _open_cache(images, indices)
    reader = nullcontext(cache) if cache else open_video(video, provenance.threads, fps)
    with hdf5.create(path, provenance) as h5, reader as source:
        for t, (_, image) in enumerate(progress(source.read_images(indices))):
            transform = view.at(t)
            if cache:
                frame = transform.apply_to_resized(image, info.size)
            else:
                frame = transform.apply(image)
            if jpeg and not info.filenames:
                frame = jpeg_round_trip(frame)
            hdf5.append(h5, "frames", frame, "frame row column rgb")

        # Probing may have counted a last frame that cannot be decoded.
        indices = indices[: len(h5.get("frames", ()))]
        check_frame_count(video, source.info.n_frames, indices)
        if isinstance(view, TrackingCrop):
            view = TrackingCrop(view.crops[: len(indices)], view.size)
        times = source.times[indices]
        add_header(h5, FramesHeader(np.array(indices), times, source.info, view))
        h5.attrs["fps"] = round(frame_rate(times), 9)


def _open_cache(images: File | None, indices: range) -> ImageReader | None:
    """Return a reader of images.h5 if that has all of these frames, else None."""
    if not images:
        return None
    cache = ImageReader(images)
    return cache if np.isin(indices, cache.index).all() else None


def jpeg_round_trip(frame: Frame) -> Frame:
    """Compress a frame as JPEG and decode it again, as the authors' code does.

    Args:
        frame: RGB, shape (H, W, 3).

    Returns:
        The frame with the artefacts of quality 75.
    """
    stream = io.BytesIO()
    Image.fromarray(frame).save(stream, "JPEG", quality=_PAPER_JPEG_QUALITY)
    return np.asarray(Image.open(stream))


def check_frame_count(video: File, n_frames: int, indices: range) -> None:
    """Check that enough frames are selected.

    Args:
        video: The video, for the message.
        n_frames: The number of all its frames.
        indices: The selected frames.

    Raises:
        InputError: Fewer than three frames are selected.
    """
    problem = f"of which {len(indices)} are used (one in {indices.step}, from {indices.start})"
    remedy = f"at least {_MIN_FRAMES} are needed: check frames.first, step, rate, count, start, end"
    check(len(indices) >= _MIN_FRAMES, video, f"{n_frames} frames, {problem}", remedy)


def check_crop(video: File, size: Size, view: CropTransform) -> None:
    """Check that a crop lies inside the video and gives frames that RAFT can process.

    Args:
        video: The video, for the message.
        size: Its width and height, px.
        view: The crop and scale.

    Raises:
        InputError: The crop leaves the image, or a side of the frames is below 16 px.
    """
    x, y, width, height = view.crop
    problem = f"the crop reaches to {x + width, y + height}, the video has {size[0]} x {size[1]} px"
    remedy = "change the sequence's crop, or is it another video?"
    check(x + width <= size[0] and y + height <= size[1], video, problem, remedy)
    problem = f"frames would be {view.size[0]} x {view.size[1]} px"
    remedy = f"at least {_MIN_SIDE_PX} px are needed: change the sequence's crop or frames.width"
    check(min(view.size) >= _MIN_SIDE_PX, video, problem, remedy)
