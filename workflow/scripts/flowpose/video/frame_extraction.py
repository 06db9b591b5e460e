"""Decoding the frames of a video that a sequence uses, cropped and scaled."""

import logging
import sys
from bisect import bisect_left
from collections.abc import Callable
from pathlib import Path

import numpy as np

from flowpose.arrays import Progress, Size, VideoTimes
from flowpose.errors import check
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.video.decoding import frame_times, jpeg_round_trip, open_video
from flowpose.video.frames_file import (
    Box,
    FollowingView,
    FramesHeader,
    View,
    add_header,
    read_header,
)
from flowpose.video.images_file import open_images

# Computes a crop from the indices of the frames used, the times of all frames, the video's size and
# pixel aspect ratio, and the names of its images if it is a folder.
CropFinder = Callable[[range, VideoTimes, Size, float, tuple[str, ...]], Box | FollowingView]
# An acceleration needs three frames.
_MIN_FRAMES = 3
# Two of RAFT's cells, px.
_MIN_SIDE = 16
# Of the frames per second that are asked for, at least this part is used, if the video has them.
_LEAST_PART = 0.8

_log = logging.getLogger(__name__)


def extract_frames(
    path: Path | str,
    video: Path | str,
    provenance: Provenance,
    *,
    first: int,
    step: int | None,
    count: int | None,
    rate: float | None = None,
    start: float | None = None,
    end: float | None = None,
    part: range | None = None,
    crop: Box | CropFinder | None,
    width: int | None,
    max_side: int | None = None,
    fps: float | None = None,
    jpeg: bool,
    images: Path | str | None = None,
    progress: Progress = iter,
) -> None:
    """Decode, crop and scale the frames that are used, and write frames.h5.

    `frames_by_time` explains `first`, `step`, `rate`, `start` and `end`.

    Args:
        video: a file, or a folder of images.
        count: maximum number of frames; None: no limit.
        part: use only these frames of the video; None: no limit.
        crop: x, y, width, height in video px, or a function that finds them; None: no crop.
        width: scale frames to this width, px; None: see `max_side`.
        max_side: scale frames down to this length of the longer side, px, if there is no `width`.
        fps: see `open_video`.
        jpeg: re-compress the frames of a file, as the reference does (docs/reference.md, B8).
        images: images.h5. If it has all frames that are used, the video is not decoded.

    Raises:
        InputError: the video is missing, truncated, too short or smaller than the crop.
    """
    used = range(first, sys.maxsize, step or 1)[:count]
    if images or callable(crop) or any(value is not None for value in (rate, start, end, part)):
        times = read_header(images).time if images else frame_times(video, provenance.threads, fps)
        used = frames_by_time(times, first=first, step=step, rate=rate, start=start, end=end)
        if part is not None:
            used = used[bisect_left(used, part.start) : bisect_left(used, part.stop)]
        used = used[:count]
        check_used(video, len(times), len(used), used)
    if images:
        with open_images(images) as copies:
            images = images if np.isin(used, copies.index).all() else None
    with (
        stage_files.create(path, provenance) as h5,
        open_images(images) if images else open_video(video, provenance.threads, fps) as source,
    ):
        size, aspect = source.size, source.aspect
        box = crop(used, times, size, aspect, source.names) if callable(crop) else crop
        if isinstance(box, FollowingView):
            view: View | FollowingView = box
        else:
            view = View.of(size, box, width, max_side, aspect)
        check_view(video, size, view.at(0))
        if aspect != 1:
            _log.info(
                "%s: px are shown %.4g times as wide as high; frames (%d x %d) have square px",
                *(video, aspect, *view.size),
            )
        shape = (None, *view.size[::-1], 3)
        frames = stage_files.add_stream(h5, "frames", shape, "uint8", axes="frame row column rgb")
        index: list[int] = []
        for n, picture in progress(source.pictures(used)):
            own = view.at(len(index))
            frame = own.cut_copy(picture, size) if images else own.cut(picture)
            frame = jpeg_round_trip(frame) if jpeg and not source.names else frame
            stage_files.write_frame(frames, len(index), frame)
            index.append(n)
        check_used(video, source.info.n_frames, len(index), used)
        if isinstance(view, FollowingView):
            view = FollowingView(view.crops[: len(index)], view.size)
        header = FramesHeader(np.array(index), source.times[index], source.info, view)
        add_header(h5, header)
        h5.attrs["fps"] = round(header.fps, 9)


def frames_by_time(
    times: VideoTimes,
    *,
    first: int,
    step: int | None,
    rate: float | None,
    start: float | None,
    end: float | None,
) -> range:
    """Indices of the frames that are used, for a selection by time.

    Args:
        times: time of each frame, s, ascending.
        first: index of the first frame used, counted from `start`.
        step: use every `step`-th frame, if `rate` is None.
        rate: approximate number of frames used per second: the step is the frame rate between
            `start` and `end` over `rate`, rounded, or less if too few frames would be left.
        start: time of the first frame that may be used, s; None: no limit.
        end: use only frames before this time, s; None: no limit.
    """
    begin = 0 if start is None else int(np.searchsorted(times, start))
    stop = len(times) if end is None else int(np.searchsorted(times, end))
    if rate is not None:
        part = times[begin:stop]
        span = float(part[-1] - part[0]) if len(part) else 0.0
        found = (len(part) - 1) / span if span else 0.0
        step = max(1, round(found / rate))
        # Rather more than too few: of 15 frames a second, 10 are not 7.5.
        step -= step > 1 and found / step < _LEAST_PART * rate
    return range(begin + first, stop, step or 1)


def check_used(video: Path | str, n_frames: int, n_used: int, used: range) -> None:
    """Raise an InputError if too few frames are used."""
    check(
        n_used >= _MIN_FRAMES,
        video,
        f"{n_frames} frames, of which {n_used} are used (one in {used.step}, from {used.start})",
        f"at least {_MIN_FRAMES} are needed: check frames.first, step, rate, count, start, end",
    )


def check_view(video: Path | str, size: Size, view: View) -> None:
    """Raise an InputError if the crop leaves the image, or frames are too small for RAFT."""
    x, y, width, height = view.crop
    check(
        x + width <= size[0] and y + height <= size[1],
        video,
        f"the crop reaches to ({x + width}, {y + height}), the video has {size[0]} x {size[1]} px",
        "change the sequence's crop, or is it another video?",
    )
    check(
        min(view.size) >= _MIN_SIDE,
        video,
        f"frames would be {view.size[0]} x {view.size[1]} px",
        f"at least {_MIN_SIDE} px are needed: change the sequence's crop or frames.width",
    )
