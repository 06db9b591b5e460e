"""Which frames of a video a sequence uses, and how they are cropped. Nothing is decoded."""

import logging
from bisect import bisect_left
from collections.abc import Callable

import numpy as np

from flowpose.arrays import Box, Size, VideoTimes
from flowpose.errors import advise_key, check, format_count
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, frame_rate
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import FrameSettings

# Finds a crop, from the indices of the selected frames and the header of all frames.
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
    """Select the indices of the frames to use. There may be none.

    Args:
        settings: Without a step and a rate, no frame is skipped.
        times: The times of all frames of the video, shape (F,), s.
        frame_range: Use only frames with these indices, such as those that show the person.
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
    """Select all frames of the part that is used, also those that the step skips."""
    if settings.count and (used := select_indices(settings, times)):
        return range(used[0], used[-1] + 1)
    return select_indices(settings.model_copy(update={"step": 1, "rate": None}), times)


def select_used(video: VideoInput, whole: FramesHeader, settings: FrameSettings) -> FramesHeader:
    """Describe the frames that the key `frames` selects, whoever is in them, without a crop.

    Raises:
        InputError: They are too few.
    """
    indices = select_indices(settings, whole.time)
    check_frame_count(video, whole.video.n_frames, indices)
    return whole.select(indices)


def select_frames(
    video: VideoInput,
    whole: FramesHeader,
    settings: FrameSettings,
    crop: Box | CropFinder | None,
    frame_range: range | None = None,
) -> FramesHeader:
    """Select the frames of a sequence, and their crop.

    Args:
        whole: The header of all frames of the video.
        crop: x, y, width and height in px of the video, or a function that finds the crop. None is
            the whole image.
        frame_range: Use only frames with these indices.

    Raises:
        InputError: The video is too short or too small, or the crop does not fit.
    """
    info = whole.video
    indices = select_indices(settings, whole.time, frame_range)
    check_frame_count(video, info.n_frames, indices)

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


def warn_of_slow_motion(video: VideoInput, whole: FramesHeader) -> None:
    """Warn if a phone's tag says that the video was recorded at another rate than it is played.

    The times are not corrected, because the tag also survives an edit that slows only a part.

    Args:
        whole: The header of all frames of the video, which are at least two.
    """
    recorded = whole.video.capture_fps
    # In dim light, a phone lowers its rate for a while. Its timestamps are then still true.
    slowest, fastest = np.quantile(1 / np.diff(whole.time), [0.1, 0.9])
    if recorded and not slowest / _MAX_SPEED_FACTOR < recorded < fastest * _MAX_SPEED_FACTOR:
        message = (
            "%s seems to be a %s: its tag says that it was recorded at %g Hz, but it plays at %.3g "
            "Hz. If so, all times and speeds are wrong by that factor (for the true times, %s)"
        )
        kind = "slow motion" if recorded > fastest else "time lapse"
        advice = advise_key("fps", int(recorded) if recorded % 1 == 0 else recorded)
        _log.warning(message, video, kind, recorded, whole.video.fps, advice)


def check_frame_count(video: VideoInput, n_frames: int, indices: range) -> None:
    """Check that enough of the `n_frames` of a video are selected.

    Raises:
        InputError: Fewer than three frames are selected.
    """
    selected = f"{len(indices)} (one in {indices.step}, from frame {indices.start})"
    problem = f"the video has {format_count(n_frames, 'frame')}, and the settings select {selected}"
    remedy = f"at least {MIN_FRAMES} are needed: check the start, the end and the step"
    check(len(indices) >= MIN_FRAMES, video, problem, remedy)


def check_crop(video: VideoInput, size: Size, transform: CropTransform) -> None:
    """Check that a crop lies inside the video and gives frames that RAFT can process.

    Args:
        size: Width and height of the video, px.

    Raises:
        InputError: The crop leaves the image, or a side of the frames is below 16 px.
    """
    x, y, width, height = transform.box
    right, bottom = x + width, y + height
    problem = f"the crop extends to {right, bottom}, but the video has {size[0]} x {size[1]} px"
    remedy = "change the crop, or is it another video?"
    check(right <= size[0] and bottom <= size[1], video, problem, remedy)
    problem = f"the cropped and scaled frames would be {transform.size[0]} x {transform.size[1]} px"
    remedy = f"at least {_MIN_SIDE_PX} px are needed: use a larger crop or size"
    check(min(transform.size) >= _MIN_SIDE_PX, video, problem, remedy)
