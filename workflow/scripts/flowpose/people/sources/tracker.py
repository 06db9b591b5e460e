"""flowpose's own source of people: it tracks everybody in a video with MediaPipe Pose."""

import logging
from collections import deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import islice, pairwise
from pathlib import Path

from flowpose._utils.messages import sum_up_warnings
from flowpose._utils.rounding import round_joints
from flowpose.arrays import Progress
from flowpose.errors import check
from flowpose.flow.shots import find_cuts
from flowpose.geometry.frames import CropTransform
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.frame_selection import (
    MIN_FRAMES,
    check_crop,
    check_frame_count,
    select_indices,
    select_span,
)
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import VideoSettings
from flowpose.tracking.detectors import Detector, open_detector
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.shot_tracking import join_shots, track_shot
from flowpose.types.people import People

# With `frames.count`, this many further frames are searched. A very short track would be dropped.
_MARGIN_FRAMES = 30
_REMEDY_FOR_NOBODY = (
    "the default detector misses people who are small, in the dark, or seen from behind. Try the "
    "key detector with facebook/detr-resnet-50 (docs/detectors.md), or set crop"
)

# Gets a shot's first frame, and a function that tracks it. It may return an earlier result instead.
ShotCache = Callable[[int, Callable[[], People]], People]

_log = logging.getLogger(__name__)


def find_people(
    video: VideoInput,
    networks: MediaPipe,
    settings: VideoSettings,
    *,
    allow_nobody: bool = False,
    cache: ShotCache | None = None,
    device: str = "cpu",
    progress: Progress = iter,
) -> People:
    """Track everybody in each shot, and estimate their joints and the optical flow at these.

    Args:
        video: A video file, or a folder of images.
        settings: Its keys `fps`, `crop`, `frames`, `cuts`, `person` and `detector` are used. With
            `frames.count`, only the start is searched, if the main person there is sure and
            has enough frames.
        allow_nobody: Whether a video without people gives an empty result instead of an error.
        device: Where the detector runs, unless it is MediaPipe's: "cpu", "cuda" or "auto".

    Returns:
        A row for each person in each frame. People are numbered from 1, the main one first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    # A detector may change the working directory.
    if settings.detector != "mediapipe" and isinstance(video, str | Path):
        video = Path(video).absolute()
    frames, whole = settings.frames, probe_video(video, fps=settings.fps, check_end=True)
    info = whole.video
    check_frame_count(video, info.n_frames, select_indices(frames, whole.time))
    # The crop around the person is computed from the result.
    crop = None if settings.crop == "person" else settings.crop
    transform = CropTransform.from_video_size(info.size, crop, None, aspect=info.aspect)
    check_crop(video, info.size, transform)
    _log.info(networks.name)

    def search(detector: Detector | None, count: int | None) -> People:
        selection = frames.model_copy(update={"count": count})
        used, span = select_indices(selection, whole.time), select_span(selection, whole.time)
        cuts = find_cuts(video, span, settings, progress=progress)
        shots = _split_frames([span.start, *cuts, span.stop], used.step)
        if n_short := len(cuts) + 1 - len(shots):
            message = "%d of %d shots are too short for a pose, which needs %d used frames"
            _log.warning(message, n_short, len(cuts) + 1, MIN_FRAMES)
        bar, parts = iter(progress(range(sum(map(len, shots))))), []
        for shot in shots:
            ticks = islice(bar, len(shot))
            track = partial(
                track_shot,
                video,
                networks,
                shot,
                transform,
                detector=detector,
                fps=settings.fps,
                ticks=ticks,
            )
            parts.append(cache(shot.start, track) if cache else track())
            deque(ticks, maxlen=0)
        deque(bar, maxlen=0)
        return join_shots(parts, whole.with_cuts(cuts), used, networks.name, str(video))

    with open_detector(settings.detector, device) as detector, sum_up_warnings():
        people = None
        if frames.count and settings.person == "largest":
            people = search(detector, frames.count + _MARGIN_FRAMES)
        # Frames are counted from where the main person enters, which may be later.
        if (
            people is None
            or 1 in people.doubts
            or (people.numbers == 1).sum() < (frames.count or 0)
        ):
            people = search(detector, None)
        _log_people(people)
    remedy = (
        "try another value of the key detector, or set crop" if detector else _REMEDY_FOR_NOBODY
    )
    problem = f"nobody was found in {len(people.searched)} frames"
    check(people.count or allow_nobody, video, problem, remedy)
    # A small confidence must not be rounded to 0, which means that there is no joint.
    return replace(
        people,
        joints_2d=round_joints(people.joints_2d, "px"),
        joints_3d=round_joints(people.joints_3d, "m"),
    )


def _split_frames(bounds: list[int], step: int) -> list[range]:
    """List the used frames of the shots between these bounds, if they are enough for a pose."""
    shots = (range(a + (bounds[0] - a) % step, b, step) for a, b in pairwise(bounds))
    return [shot for shot in shots if len(shot) >= MIN_FRAMES]


def _log_people(people: People) -> None:
    """Say when each person is seen, why they are lost, and who may be a picture."""
    for number in range(1, people.count + 1):
        frames = people.frames[people.numbers == number]
        first, last = frames[0], frames[-1]
        count = f"{len(frames)} of the {(last - first) // people.searched.step + 1} frames"
        _log.info("person %d is seen in %s from %d to %d", number, count, first, last)
        if number in people.spectators:
            _log.info("person %d is a spectator", number)
            continue
        if number in people.motionless:
            _log.warning(
                "person %d does not move at all, and may be a picture or an object", number
            )
        if number in people.ending_at_crossing:
            message = (
                "person %d cannot be distinguished from somebody else after %.1f s, so the track "
                "ends there"
            )
            _log.warning(message, number, people.header.time[last])
