"""Searching a video: everybody's joints, the flow at these, and the flow of the background."""

import logging
from collections.abc import Iterable, Iterator
from itertools import chain, zip_longest
from typing import Any

import numpy as np

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Box, Progress, RgbImage, VideoTimes
from flowpose.errors import check
from flowpose.flow.sparse.background import BackgroundTracker
from flowpose.flow.sparse.lucas_kanade import build_pyramid
from flowpose.flow.sparse.measurement import update_background
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo, frame_rate
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14
from flowpose.io.video.black_bars import BlackBarDetector
from flowpose.io.video.decoding import open_video
from flowpose.io.video.frame_selection import check_crop, check_frame_count, select_indices
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import FrameSettings
from flowpose.tracking.backward import BackwardTracker
from flowpose.tracking.detectors import Detector
from flowpose.tracking.identity import Identity
from flowpose.tracking.keyframes import KeyframeTracker, TrackedFrame, VideoFrame
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.recorder import Recorder, Track
from flowpose.tracking.selection import find_doubt, is_spectator, select_people
from flowpose.tracking.tracker import Tracker
from flowpose.types.flow import TRACK_STEPS, BackgroundFlow
from flowpose.types.people import People

# At a lower frame rate, the tracker would lose people who move fast.
_MIN_TRACKING_RATE_HZ = 18
# The decoder may be this many frames ahead of the networks, so that neither waits for the other.
_PREFETCH_FRAMES = 6
_REMEDY_FOR_NOBODY = (
    "the default detector misses people who are small, in the dark, or seen from behind. Try the "
    "key detector with facebook/detr-resnet-50 (docs/detectors.md), or set crop"
)
# The joints of a living person move against each other by more than this, in sizes/s.
_MIN_LIVING_MOTION = 0.005
# The arrays of `People` that come from the tracks, without any rows.
_EMPTY_COLUMNS = {
    "joints_2d": np.empty((0, len(MEDIAPIPE_33), 2), np.float32),
    "boxes": np.empty((0, 4), np.float32),
    "joints_3d": np.empty((0, len(MEDIAPIPE_33), 3), np.float32),
    "confidence": np.empty((0, len(MEDIAPIPE_33)), np.float32),
    "scores": np.empty(0, np.float32),
    "flow": np.empty((0, TRACK_STEPS, len(METRO_14), 2), np.float16),
    "fb_error": np.empty((0, len(METRO_14)), np.float16),
}

_log = logging.getLogger(__name__)


def track_people(
    video: VideoInput,
    networks: MediaPipe,
    *,
    detector: Detector | None = None,
    crop: Box | None = None,
    frames: FrameSettings,
    fps: float | None = None,
    allow_nobody: bool = False,
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints and the optical flow at these.

    While somebody moves fast, the tracker gets at least 18 frames per second, even if fewer are
    used. The most prominent people are also tracked backward from where they were found.

    Args:
        video: A video file, or a folder of images.
        detector: It takes the place of MediaPipe's.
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
        _log.info(networks.name)
        # The decoder reports a damaged video only at its end, so it must be read to the end.
        with_progress = zip_longest(source.read_images(tracked), progress(tracked))
        images = (image for image, _ in with_progress if image)
        tracker = KeyframeTracker(Tracker(networks, rate, detector), rate, transform, used)
        with_people = _track(images, tracker)
        tracks, background, bars = _record(with_people, info, transform, used)

    # Probing may have counted a last frame that cannot be decoded.
    header = FramesHeader.for_all_frames(bars.describe(source.info), source.times)
    tracked, used = (range(r.start, min(r.stop, len(header.time)), r.step) for r in (tracked, used))
    backward = BackwardTracker(video, fps, networks, header, transform, tracked, used)
    tracks = backward.extend_tracks(tracks)
    # A pose needs two frames.
    tracklets = [t.to_tracklet(i, header, used) for i, t in tracks.items() if len(t.frames) > 1]
    searched_s = float(np.ptp(header.time[used]))
    people = select_people(tracklets, searched_s)
    doubts = {n: doubt for n, p in enumerate(people, 1) if (doubt := find_doubt(p, searched_s))}
    remedy = (
        "try another value of the key detector, or set crop" if detector else _REMEDY_FOR_NOBODY
    )
    check(people or allow_nobody, video, f"nobody was found in {len(used)} frames", remedy)
    _log_people(people, tracks, used.step)
    return People(
        **_join_rows(people, tracks),
        skeleton=MEDIAPIPE_33,
        header=header,
        searched=used,
        background=background,
        estimator=networks.name,
        ending_at_crossing=tuple(n for n, p in enumerate(people, 1) if p.ends_at_crossing),
        doubts=doubts,
        spectators=tuple(n for n, p in enumerate(people, 1) if is_spectator(p, people[0])),
    )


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


def _record(
    frames: Iterable[TrackedFrame], video: VideoInfo, transform: CropTransform, used: range
) -> tuple[dict[int, Track], BackgroundFlow, BlackBarDetector]:
    """Collect the tracks, the background's flow, and the black bars."""
    recorder, background = Recorder(transform, used), BackgroundTracker(video.size)
    bars = BlackBarDetector(video.size)
    for frame, people in frames:
        recorder.add(frame, people)
        if frame.number in used:
            bars.add(frame.image)
            joints = [transform.to_video(person.main_joints) for person in people.values()]
            update_background(background, frame.pyramid, joints)
    return recorder.finish(), background.result(), bars


def _join_rows(people: list[Identity], tracks: dict[int, Track]) -> dict[str, Any]:
    """Put the rows of all people into the order of their frames, as `People` has them."""
    pieces = [
        (number, tracks[piece.track_id], slice(piece.rows.start, piece.rows.stop))
        for number, person in enumerate(people, 1)
        for piece in person.tracklets
    ]
    columns = {
        name: np.concatenate([empty, *(track.columns[name][rows] for _, track, rows in pieces)])
        for name, empty in _EMPTY_COLUMNS.items()
    }
    listed = [(frame, number) for number, track, rows in pieces for frame in track.frames[rows]]
    columns["frames"], columns["numbers"] = np.array(listed, int).reshape(-1, 2).T
    order = np.argsort(columns["frames"], kind="stable")
    # One column after the other, which halves the memory for a long video.
    return {name: columns.pop(name)[order] for name in list(columns)}


def _log_people(people: list[Identity], tracks: dict[int, Track], step: int) -> None:
    """Say when each person is seen, why they are lost, and who may be a picture."""
    for number, (pieces, ends_at_crossing) in enumerate(people, 1):
        frames = [tracks[piece.track_id].frames[row] for piece in pieces for row in piece.rows]
        first, last = frames[0], frames[-1]
        count = f"{len(frames)} of the {(last - first) // step + 1} frames"
        _log.info("person %d is seen in %s from %d to %d", number, count, first, last)
        if is_spectator(people[number - 1], people[0]):
            _log.info("person %d is a spectator", number)
            continue
        if people[number - 1].join("motion").mean() < _MIN_LIVING_MOTION:
            _log.warning(
                "person %d does not move at all, and may be a picture or an object", number
            )
        if ends_at_crossing:
            message = (
                "person %d cannot be distinguished from somebody else after %.1f s, so the track "
                "ends there"
            )
            _log.warning(message, number, pieces[-1].time[-1])
