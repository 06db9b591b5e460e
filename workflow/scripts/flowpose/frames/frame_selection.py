"""Choose which frames of a video are processed, and how they are cropped and scaled.

The functions apply the config section `frames` to a video's timestamps, and check the result. No
image is decoded here; `frame_extraction` does that afterwards.
"""

import logging
from bisect import bisect_left
from collections.abc import Callable

import numpy as np

from flowpose.arrays import Box, Size, VideoTimes
from flowpose.errors import advise_key, check, format_count
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import (
    CropTransform,
    FramesHeader,
    TrackingCrop,
    VideoInfo,
    frame_rate,
)
from flowpose.limits import MAX_SIDE_PX
from flowpose.settings import FrameSettings

# A function that finds a crop, given the selected frame numbers and the whole video's metadata.
CropFinder = Callable[[range, FramesHeader], Box | TrackingCrop]
# An acceleration needs three frames.
MIN_FRAMES = 3
# RAFT needs at least two cells of 8 px.
_MIN_SIDE_PX = 16
# The selected frames reach at least this fraction of the requested rate, if the video allows it.
_MIN_RATE_FRACTION = 0.8
# The mildest slow motion of phones halves the speed. Clocks and rounded tags differ far less.
_MAX_SPEED_FACTOR = 1.5

_log = logging.getLogger(__name__)


def select_indices(
    settings: FrameSettings, times: VideoTimes, frame_range: range | None = None
) -> range:
    """Compute the numbers of the video frames that the settings select for processing.

    Args:
        settings: The settings that select the frames: a time interval (`start`, `end`), the number
            of frames to skip at its beginning (`first`), the subsampling (`step`, or a target frame
            `rate`), and the maximum number of frames (`count`).
        times: The timestamps of all F frames of the video in seconds, shape (F,).
        frame_range: If given, only the selected frames between its start and stop are retained, for
            example those in which the person is visible.

    Returns:
        The evenly spaced frame numbers. The range may be empty.
    """
    limits_s = (settings.start or 0, np.inf if settings.end is None else settings.end)
    begin, stop = np.searchsorted(times, limits_s).tolist()
    step = settings.step or 1
    if settings.rate is not None:
        video_fps = frame_rate(times[begin:stop])
        step = max(1, round(video_fps / settings.rate))
        # Prefer too many frames to too few: for 10 Hz out of 15 Hz, use 15 and not 7.5.
        if step > 1 and video_fps / step < _MIN_RATE_FRACTION * settings.rate:
            step -= 1
    indices = range(begin + settings.first, stop, step)
    allowed = frame_range or range(stop)
    indices = indices[bisect_left(indices, allowed.start) : bisect_left(indices, allowed.stop)]
    return indices[: settings.count]


def select_span(settings: FrameSettings, times: VideoTimes) -> range:
    """Compute the contiguous range of video frames that covers all selected frames.

    The range includes the frames that `step` or `rate` skips. For example, with `first: 0`, `step:
    5` and `count: 3`, the frames 0, 5 and 10 are selected, and the result is `range(0, 11)`.

    Args:
        settings: The settings that select the frames: a time interval (`start`, `end`), the number
            of frames to skip at its beginning (`first`), the subsampling (`step`, or a target frame
            `rate`), and the maximum number of frames (`count`).
        times: The timestamps of all F frames of the video in seconds, shape (F,).

    Returns:
        The frame numbers, with a step of 1. With a `count`, the range ends at the last selected
        frame, and otherwise at the end of the time interval.
    """
    if settings.count and (used := select_indices(settings, times)):
        return range(used[0], used[-1] + 1)
    return select_indices(settings.model_copy(update={"step": 1, "rate": None}), times)


def select_used(video: VideoInput, whole: FramesHeader, settings: FrameSettings) -> FramesHeader:
    """Select the video frames to process, and return their numbers and timestamps.

    Only the settings decide which frames are selected. Unlike `select_frames`, this function does
    not compute a crop.

    Args:
        video: The video, used only to name it in messages.
        whole: The frame numbers, timestamps and properties of the whole video, from `probe_video`.
        settings: The settings that select the frames: a time interval (`start`, `end`), the number
            of frames to skip at its beginning (`first`), the subsampling (`step`, or a target frame
            `rate`), and the maximum number of frames (`count`).

    Returns:
        The numbers and timestamps of the selected frames, with the video's properties.

    Raises:
        InputError: Fewer than three frames are selected.
    """
    indices = select_indices(settings, whole.time)
    check_frame_count(video, whole.video, indices)
    check_playback_rate(video, whole)
    return whole.select(indices)


def select_frames(
    video: VideoInput,
    whole: FramesHeader,
    settings: FrameSettings,
    crop: Box | CropFinder | None,
    frame_range: range | None = None,
) -> FramesHeader:
    """Select the frames of a video to process, and determine how they are cropped and scaled.

    Args:
        video: The video, used only to name it in messages.
        whole: The frame numbers, timestamps and properties of the whole video, from `probe_video`.
        settings: The config section `frames`, which selects the frames and sets their size.
        crop: The image region to keep. It is a box (x, y, width, height) in pixels of the original
            video, None for the whole image, or a function `crop(frame_numbers, whole)`. Such a
            function returns either one box, or a `TrackingCrop` with a box for each frame.
        frame_range: If given, selected frames whose numbers are outside this interval are dropped.

    Returns:
        The numbers and timestamps of the selected frames, with their crop and scale.

    Raises:
        InputError: Fewer than three frames are selected, the crop extends beyond the image, or the
            resulting frames are too small or large. Also for a slow motion without `fps`.
    """
    info = whole.video
    indices = select_indices(settings, whole.time, frame_range)
    check_frame_count(video, info, indices)
    check_playback_rate(video, whole)

    region = crop(indices, whole) if callable(crop) else crop
    transform: CropTransform | TrackingCrop
    if isinstance(region, TrackingCrop):
        transform = region
    else:
        transform = CropTransform.from_video_size(
            info.size, region, settings.width, settings.max_side, info.aspect
        )
    check_crop(video, info.size, transform.at(0))
    if info.aspect != 1:
        stretch = f"pixels are displayed {info.aspect:.4g} times as wide as high"
        _log.info("%s: %s; frames (%d x %d) have square pixels", video, stretch, *transform.size)
    return FramesHeader(np.array(indices), whole.time[indices], info, transform)


def check_playback_rate(video: VideoInput, whole: FramesHeader) -> None:
    """Refuse a video whose metadata shows a slow motion or a time lapse, unless `fps` is given.

    Android phones store the frame rate at which they recorded. flowpose cannot simply use that
    rate, because possibly only a part of the video is slowed down.

    Args:
        video: The video, used only to name it in messages.
        whole: The timestamps and properties of the whole video, which must have at least two
            frames.

    Raises:
        InputError: The two rates differ by a factor of 1.5 or more.
    """
    if not (recorded := whole.video.capture_fps):
        return
    # In dim light, a phone lowers its rate for a while. Its timestamps are then still true.
    slowest, fastest = np.quantile(1 / np.diff(whole.time), [0.1, 0.9])
    kind = "slow motion" if recorded > fastest else "time lapse"
    rates = f"it was recorded at {recorded:g} Hz, but plays at {whole.video.fps:.4g} Hz"
    true, played = (advise_key("fps", _shorten(rate)) for rate in (recorded, whole.video.fps))
    check(
        slowest / _MAX_SPEED_FACTOR < recorded < fastest * _MAX_SPEED_FACTOR,
        video,
        f"this seems to be a {kind}: its metadata says that {rates}",
        f"for the true times, {true}; for the times of the playback, {played}",
    )


def _shorten(rate: float) -> float:
    """Round a frame rate for a message, so that 30.0 reads 30."""
    return round(rate, 3) if round(rate, 3) % 1 else round(rate)


def check_frame_count(video: VideoInput, info: VideoInfo, indices: range) -> None:
    """Check that at least three frames of a video are selected, as needed for an acceleration.

    Args:
        video: The video, used only to name it in messages.
        info: The properties of the whole video, for the error message.
        indices: The numbers of the selected frames.

    Raises:
        InputError: Fewer than three frames are selected.
    """
    # A single frame may have no rate.
    duration = f"lasts {info.n_frames / info.fps:.2f} s and " if info.fps else ""
    length = f"{duration}has {format_count(info.n_frames, 'frame')}"
    problem = f"the video {length}, of which the settings select {len(indices)}"
    remedy = f"at least {MIN_FRAMES} are needed: check the settings `start`, `end` and `step`"
    check(len(indices) >= MIN_FRAMES, video, problem, remedy)


def check_crop(video: VideoInput, size: Size, transform: CropTransform) -> None:
    """Check that a crop lies inside the video, and gives frames of a size that can be used.

    Args:
        video: The video, used only to name it in messages.
        size: The width and height of the original video in pixels.
        transform: The crop box and the scale that turn an image of the video into a frame.

    Raises:
        InputError: The crop extends beyond the right or bottom edge of the image, or a side of the
            scaled frames is below 16 pixels, the minimum for RAFT, or above the limit.
    """
    x, y, width, height = transform.box
    right, bottom = x + width, y + height
    problem = f"the crop extends to {right, bottom}, but the video has {size[0]} x {size[1]} px"
    remedy = "choose a crop inside the image, and check that this is the right video"
    check(right <= size[0] and bottom <= size[1], video, problem, remedy)
    problem = f"the cropped and scaled frames would be {transform.size[0]} x {transform.size[1]} px"
    remedy = f"at least {_MIN_SIDE_PX} px are needed: use a larger crop or size"
    check(min(transform.size) >= _MIN_SIDE_PX, video, problem, remedy)
    remedy = f"the limit is {MAX_SIDE_PX} px for a side: use a smaller frames.width, or max_side"
    check(max(transform.size) <= MAX_SIDE_PX, video, problem, remedy)
