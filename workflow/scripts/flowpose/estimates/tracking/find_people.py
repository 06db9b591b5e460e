"""Find and track all people in a video with MediaPipe Pose, flowpose's built-in estimator."""

import logging
from collections import deque
from collections.abc import Iterator
from itertools import islice, pairwise
from pathlib import Path
from typing import NamedTuple

from flowpose._utils.messages import sum_up_warnings
from flowpose.arrays import Progress
from flowpose.doubts import passes_doubts
from flowpose.errors import Message, check, format_count
from flowpose.estimates.tracking.detectors import Detector, open_detector
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.estimates.tracking.shot_tracking import join_tracks, track_shot
from flowpose.frames.cuts import find_cuts
from flowpose.frames.frame_selection import (
    MIN_FRAMES,
    check_crop,
    check_frame_count,
    select_indices,
    select_span,
)
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.settings import VideoSettings
from flowpose.types.people import People

# With `frames.count`, this many further frames are searched. A very short track would be dropped.
_MARGIN_FRAMES = 30
_REMEDY_FOR_NOBODY: Message = (
    "the default detector misses people who are small, in the dark, or seen from behind. Try the "
    "key detector with facebook/detr-resnet-50, or set crop"
)

_log = logging.getLogger(__name__)


class TrackingPlan(NamedTuple):
    """The frames and the image region in which the tracker looks for people.

    Attributes:
        header: The numbers and the times of all frames of the video, and the cuts between shots.
        used: The numbers of the frames that the user has selected for processing.
        shots: The `used` frames, grouped by shot (the video between two cuts). Shots that are too
            short for pose estimation are left out.
        region: The part of each image that is searched.
    """

    header: FramesHeader
    used: range
    shots: list[range]
    region: CropTransform


@passes_doubts()
def find_people(
    video: VideoInput,
    networks: MediaPipe,
    settings: VideoSettings,
    *,
    allow_nobody: bool = False,
    device: str = "cpu",
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints and the optical flow at the joints.

    This function runs the whole tracker: `plan_tracking`, `track_shots` and `join_tracks`.

    Args:
        video: A video file, or a folder of images.
        networks: MediaPipe's person detector and landmark network.
        settings: The video settings, of which `fps`, `crop`, `frames`, `cuts`, `person` and
            `detector` are used. If `frames.count` asks for only a few frames, the tracker may stop
            before the end of the video to save time.
        allow_nobody: Whether a video without people gives an empty result instead of an error.
        device: The device for a custom person detector: "cpu", "cuda" or "auto".
        progress: A function such as `tqdm` that wraps a loop to show its progress.

    Returns:
        A table with a row for each person in each frame. People are numbered from 1, with large,
        central and moving people first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    # A detector may change the working directory.
    if settings.detector != "mediapipe" and isinstance(video, str | Path):
        video = Path(video).absolute()

    def search(detector: Detector | None, max_frames: int | None) -> People:
        plan = plan_tracking(video, settings, max_frames=max_frames, progress=progress)
        shots = list(track_shots(video, networks, detector, plan, settings.fps, progress=progress))
        return join_tracks(shots, plan.header, plan.used, networks.name, str(video))

    with open_detector(settings.detector, device) as detector, sum_up_warnings():
        people, count = None, settings.frames.count or 0
        if count and settings.person == "largest":
            people = search(detector, count + _MARGIN_FRAMES)
        # Frames are counted from where the main person enters, which may be later.
        if people is None or 1 in people.unsure or (people.numbers == 1).sum() < count:
            people = search(detector, None)
        log_people(people)
    remedy: Message = "try another value of the key `detector`, or set `crop`"
    remedy = _REMEDY_FOR_NOBODY if settings.detector == "mediapipe" else remedy
    problem = f"nobody was found in {format_count(len(people.searched), 'frame')}"
    check(people.count or allow_nobody, video, problem, remedy)
    return people


def plan_tracking(
    video: VideoInput,
    settings: VideoSettings,
    *,
    max_frames: int | None = None,
    progress: Progress = iter,
) -> TrackingPlan:
    """Choose the frames and the image region in which the tracker will look for people.

    The frames are grouped into shots, the parts of the video between two cuts. Shots with too few
    frames are skipped, with a warning.

    Args:
        video: A video file, or a folder of images.
        settings: The video settings, of which `fps`, `crop`, `frames` and `cuts` are used.
        max_frames: The maximum number of frames to choose, or None for no limit. The setting
            `frames.count` is ignored.
        progress: Shows the progress of the search for cuts, if `cuts` is "auto".

    Returns:
        The frame numbers of each shot and the image region, to be passed to `track_shots`.

    Raises:
        InputError: The video is damaged, or `crop` or `frames` lie outside it.
    """
    whole = probe_video(video, fps=settings.fps, check_end=True)
    info = whole.video
    check_frame_count(video, info, select_indices(settings.frames, whole.time))
    # The crop around the person is computed later, from the tracks.
    crop = None if settings.crop == "person" else settings.crop
    region = CropTransform.from_video_size(info.size, crop, None, aspect=info.aspect)
    check_crop(video, info.size, region)
    selection = settings.frames.model_copy(update={"count": max_frames})
    used, span = select_indices(selection, whole.time), select_span(selection, whole.time)
    cuts = find_cuts(video, span, settings, progress=progress)
    shots = _split_frames([span.start, *cuts, span.stop], used.step)
    if n_short := len(cuts) + 1 - len(shots):
        message = "skipping %d of %d shots, because a pose needs at least %d selected frames"
        _log.warning(message, n_short, len(cuts) + 1, MIN_FRAMES)
    return TrackingPlan(whole.with_cuts(cuts), used, shots, region)


def track_shots(
    video: VideoInput,
    networks: MediaPipe,
    detector: Detector | None,
    plan: TrackingPlan,
    fps: float | None,
    *,
    progress: Progress = iter,
) -> Iterator[People]:
    """Track the people in a video, one shot (the part between two cuts) at a time.

    Args:
        video: A video file, or a folder of images.
        networks: MediaPipe's person detector and landmark network.
        detector: A function from an image to the bounding boxes of its people, which replaces
            MediaPipe's person detector. With None, MediaPipe's detector is used.
        plan: The frames of each shot and the image region to search, from `plan_tracking`.
        fps: The frame rate in Hz, or None for the rate that the video file states.
        progress: Shows one progress bar for the frames of all shots.

    Yields:
        The people of one shot. `join_tracks` combines the people of all shots.

    Raises:
        InputError: The video is damaged, or the detector returns invalid boxes.
    """
    _log.info(networks.name)
    bar = iter(progress(range(sum(map(len, plan.shots)))))
    for shot in plan.shots:
        ticks = islice(bar, len(shot))
        yield track_shot(
            video, networks, shot, plan.region, detector=detector, fps=fps, ticks=ticks
        )
    # The bar closes only when its iterator is exhausted.
    deque(bar, maxlen=0)


def _split_frames(bounds: list[int], step: int) -> list[range]:
    """Select every `step`-th frame of a video, and group these frames by shot (between two cuts).

    `bounds` has the first frame number of each shot, followed by the exclusive end of the last
    shot. For example, [0, 50, 100] and the step 4 give the frames 0, 4, ..., 48 and 52, 56, ...,
    96. Shots with too few frames for pose estimation are left out.
    """
    shots = (range(a + (bounds[0] - a) % step, b, step) for a, b in pairwise(bounds))
    return [shot for shot in shots if len(shot) >= MIN_FRAMES]


def log_people(people: People) -> None:
    """Log the frames in which each tracked person is visible, and warn of suspicious tracks.

    A warning is logged for a person who never moves, and for a track that ends because the person
    can no longer be distinguished from another one. Spectators (small people who hardly move) get
    neither warning.

    Args:
        people: The result of flowpose's tracker.
    """
    for number in range(1, people.count + 1):
        frames = people.frames[people.numbers == number]
        first, last = frames[0], frames[-1]
        count = f"{len(frames)} of the {(last - first) // people.searched.step + 1} frames"
        _log.info("person %d is visible in %s from %d to %d", number, count, first, last)
        if number in people.spectators:
            _log.info("person %d is small and hardly moves, so counts as a spectator", number)
            continue
        if number in people.motionless:
            message = "person %d never moves, and may be a poster or an object (if so, ignore it)"
            _log.warning(message, number)
        if number in people.ending_at_crossing:
            message = (
                "person %d cannot be distinguished from somebody else after %.1f s, so the track "
                "ends there"
            )
            _log.warning(message, number, people.header.time[last])
