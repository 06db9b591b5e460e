"""One pass over a video: everybody's joints, the flow at these, and the flow of the background."""

import logging
from collections.abc import Iterable, Iterator
from itertools import chain, zip_longest

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Box, File, Progress, RgbImage, VideoTimes
from flowpose.errors import check
from flowpose.flow.lucas_kanade import build_pyramid
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.pose.estimation.keyframes import KeyframeTracker, TrackedFrame, VideoFrame
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.recorder import Recorder
from flowpose.settings import FrameSettings
from flowpose.types.people import People
from flowpose.video.decoding import open_video
from flowpose.video.frame_selection import check_crop, check_frame_count, select_indices

# At a lower frame rate, the tracker would lose people who move fast.
_MIN_TRACKING_RATE_HZ = 18
# The decoder may be this many frames ahead of the networks, so that neither waits for the other.
_PREFETCH_FRAMES = 6
# The networks do not tell why they find nobody, so each usual cause gets its own advice.
_REMEDY_FOR_NOBODY = (
    "it often fails in water, in the dark, and if the head or the trunk is hidden: then use the "
    "keypoints of another tool, see docs/own-estimates.md. It also misses people who are smaller "
    "than a fifth of the image: then set crop"
)

_log = logging.getLogger(__name__)


def track_people(
    video: File,
    networks: MediaPipe,
    *,
    crop: Box | None = None,
    frames: FrameSettings,
    fps: float | None = None,
    allow_nobody: bool = False,
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints and the optical flow at these.

    While somebody moves fast, the tracker gets at least 18 frames per second, even if fewer are
    used. Tracks are dropped as false positives if they are very short or of a rigid object, or if
    their bone lengths are unstable and they cannot be of the main person.

    Args:
        video: A video file, or a folder of images.
        crop: The region to search: x, y, width and height in px. None is the whole image.
        fps: A frame rate, Hz, that replaces that of the video; see `open_video`.
        allow_nobody: Whether a video without people gives an empty result instead of an error.

    Returns:
        A row for each person in each used frame. People are numbered from 1, the main one first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    with open_video(video, fps=fps) as source:
        header = source.probe()
        info = header.video
        used = select_indices(frames, header.time)
        check_frame_count(video, info.n_frames, used)
        transform = CropTransform.from_video_size(info.size, crop, None, aspect=info.aspect)
        check_crop(video, info.size, transform)

        tracked = _select_tracked_frames(used, header.time)
        rate = frame_rate(header.time[tracked])
        recorder = Recorder(header, transform, used)
        _log.info(networks.name)
        # The decoder reports a damaged video only at its end, so it must be read to the end.
        with_progress = zip_longest(source.read_images(tracked), progress(tracked))
        images = (image for image, _ in with_progress if image)
        for frame, observations in _track(images, KeyframeTracker(networks, rate, transform, used)):
            recorder.add(frame, observations)

    # Probing may have counted a last frame that cannot be decoded.
    header = FramesHeader.for_all_frames(source.info, source.times)
    people = recorder.finish(header, estimator=networks.name)
    check(
        len(people.frames) or allow_nobody,
        video,
        f"MediaPipe finds nobody in {len(used)} frames, except perhaps briefly",
        _REMEDY_FOR_NOBODY,
    )
    return people


def _select_tracked_frames(used: range, times: VideoTimes) -> range:
    """Add evenly spaced frames between the used ones, if their rate is too low for tracking."""
    rate = frame_rate(times[used[0] : used[-1] + 1])
    divisors = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in divisors if rate / step >= _MIN_TRACKING_RATE_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _track(
    images: Iterable[tuple[int, RgbImage]], tracker: KeyframeTracker
) -> Iterator[TrackedFrame]:
    """Yield each frame with its people. The networks run in a thread of their own."""
    frames = (VideoFrame(n, image, build_pyramid(image)) for n, image in images)
    yield from chain.from_iterable(prefetch_map(tracker.add, frames, 1, _PREFETCH_FRAMES))
    yield from tracker.flush()
