"""The tracker's entry points: track all people in one shot, and combine the shots of a video.

A shot is the video between two cuts. Besides the poses, the pass over a shot measures the optical
flow at the joints, the motion of the background, and the black bars of the image.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import Any

import numpy as np

from flowpose._utils.rounding import round_joints
from flowpose._utils.streams import prefetch_map
from flowpose.arrays import RgbImage, VideoTimes
from flowpose.doubts import gather_doubts, passes_doubts
from flowpose.estimates.identities.prominence import CameraMotion
from flowpose.estimates.identities.ranking import (
    describe_people,
    number_across_shots,
    select_people,
)
from flowpose.estimates.identities.tracklets import Identity
from flowpose.estimates.tracking.backward import BackwardTracker
from flowpose.estimates.tracking.detectors import Detector
from flowpose.estimates.tracking.identity import identify_people
from flowpose.estimates.tracking.keyframes import KeyframeTracker, TrackedFrame, VideoFrame
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.estimates.tracking.recorder import Recorder, Track
from flowpose.estimates.tracking.tracker import Tracker
from flowpose.flow.sparse.background import BackgroundTracker
from flowpose.flow.sparse.lucas_kanade import build_image_pyramid
from flowpose.flow.sparse.measurement import update_background
from flowpose.frames.black_bars import BlackBarDetector
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14
from flowpose.types.flow import TRACK_STEPS, BackgroundFlow
from flowpose.types.people import People, Shot

# At a lower frame rate, the tracker would lose people who move fast.
_MIN_TRACKING_RATE_HZ = 18
# The decoder may be this many frames ahead of the networks, so that neither waits for the other.
_PREFETCH_FRAMES = 6
# The arrays of `People` that come from the tracks, without any rows.
_EMPTY_COLUMNS = {
    "joints_2d": np.empty((0, len(MEDIAPIPE_33), 2), np.float32),
    "boxes": np.empty((0, 4), np.float32),
    "joints_3d": np.empty((0, len(MEDIAPIPE_33), 3), np.float32),
    "confidence": np.empty((0, len(MEDIAPIPE_33)), np.float32),
    "scores": np.empty(0, np.float32),
    "flow": np.empty((0, TRACK_STEPS, len(METRO_14), 2), np.float16),
    "fb_error": np.empty((0, len(METRO_14)), np.float16),
    "votes": np.empty((0, len(METRO_14), 2), np.float16),
}


@passes_doubts()
def track_shot(
    video: VideoInput,
    networks: MediaPipe,
    used: range,
    transform: CropTransform,
    *,
    detector: Detector | None = None,
    fps: float | None = None,
    ticks: Iterable[object] = (),
) -> People:
    """Track all people in one shot, estimating their poses and the optical flow at their joints.

    A shot is the video between two cuts. If the frames in `used` are fewer than 18 per second, the
    tracker also processes frames between them, so that it does not lose fast people. The most
    prominent (large, central, moving) people are also tracked backward in time, to cover the frames
    before they were first detected.

    Args:
        video: A video file, a folder of images, or an array of images.
        networks: MediaPipe's person detector and landmark network.
        used: The numbers of the shot's frames for which results are wanted.
        transform: The crop of each image in which people are searched.
        detector: A person detector that replaces MediaPipe's, or None.
        fps: A frame rate, Hz, that overrides the one stored in the video; or None.
        ticks: The iterator of a progress bar, which is advanced once for each frame in `used`.

    Returns:
        A table with one row per person and frame, and 2D positions in px of the original video. The
        most prominent person has the number 1. `join_tracks` combines the results of several shots.

    Raises:
        InputError: The video is damaged, or the given detector fails.
    """
    with open_video(video, fps=fps) as source:
        header = source.probe()
        header = header.count_time_from(header.time[used.start])
        tracked = _select_tracked_frames(used, header.time)
        # Some containers round the times, which must not change the intervals of the tracker.
        rate = float(f"{frame_rate(header.time[tracked]):.3g}")
        tracker = KeyframeTracker(Tracker(networks, rate, detector), rate, transform, used)
        recorder = Recorder(transform, used)
        background_tracker = BackgroundTracker(header.video.size)
        bars = BlackBarDetector(header.video.size)
        progress_bar = iter(ticks)
        for frame, poses in _track(source.read_images(tracked), tracker):
            recorder.add(frame, poses)
            if frame.number in used:
                next(progress_bar, None)
                bars.add(frame.image)
                joints = [transform.to_video(pose.main_joints) for pose in poses.values()]
                update_background(background_tracker, frame.pyramid, joints)

    background = background_tracker.result()
    camera = CameraMotion(header.time[used], background.homography)
    backward = BackwardTracker(video, fps, networks, header, transform, tracked, rate, used, camera)
    tracks = backward.extend_tracks(recorder.finish())
    # A pose sequence needs at least two frames.
    tracklets = [t.to_tracklet(i, header, camera) for i, t in tracks.items() if len(t.frames) > 1]
    searched_s = float(np.ptp(header.time[used]))
    people = select_people(tracklets, searched_s, identify_people)
    video_info = replace(bars.describe(header.video), filenames=())
    return People(
        **_join_rows(people, tracks),
        source=str(video),
        skeleton=MEDIAPIPE_33,
        header=replace(header.select(used), video=video_info),
        searched=used,
        background=background,
        estimator=networks.name,
        **describe_people(people, searched_s),
    )


def join_tracks(
    shots: list[People], header: FramesHeader, used: range, estimator: str, source: str
) -> People:
    """Merge the tracking results of all shots of a video, and give each person a unique number.

    A shot is the part of a video between two cuts. Prominent (large, central, moving) people get
    the lowest numbers, and low-confidence tracks get the highest. The joints are rounded to about
    0.008 px and 0.015 mm, so that the saved file compresses well.

    Args:
        shots: The result of `track_shot` for each shot, in chronological order.
        header: The video's metadata: its frame numbers, timestamps and scene cuts.
        used: The numbers of the frames that the user has selected for processing.
        estimator: The name of the pose estimator, which is stored with the result.
        source: The name of the video, for messages.

    Returns:
        A table of all people of the video, with one row per person and frame.
    """

    def join(empty: dict[str, Any], items: list[Any]) -> dict[str, Any]:
        """For each key of `empty`, concatenate the array attribute of that name over all `items`.

        The values of `empty` are zero-length arrays, which give the shape and dtype if there are no
        items.
        """
        return {k: np.concatenate([empty[k], *(getattr(x, k) for x in items)]) for k in empty}

    if len(shots) == 1:
        header = replace(header, video=replace(header.video, bars=shots[0].header.video.bars))
    no_background = vars(BackgroundTracker(header.video.size).result())
    columns = join(_EMPTY_COLUMNS | {"frames": np.empty(0, int)}, shots)
    # The confidences are not rounded, because a confidence of 0 would mean that there is no joint.
    columns["joints_2d"] = round_joints(columns["joints_2d"], "px")
    columns["joints_3d"] = round_joints(columns["joints_3d"], "m")
    return People(
        **columns,
        **number_across_shots(shots),
        doubts=gather_doubts(*shots),
        source=source,
        skeleton=MEDIAPIPE_33,
        axes="crop",
        needs_checks=False,
        clamped_to_image=False,
        may_have_bad_frames=False,
        header=header,
        searched=used,
        background=BackgroundFlow(**join(no_background, [shot.background for shot in shots])),
        estimator=estimator,
        shots=tuple(Shot(shot.searched, shot.header.video.bars) for shot in shots),
    )


def _select_tracked_frames(used: range, times: VideoTimes) -> range:
    """Choose the frames on which the tracker runs, so that it sees at least 18 frames per second.

    `used` has the numbers of the frames for which results are wanted. If these are too far apart,
    evenly spaced frames between them are added. For example, if every 6th frame of a 60 Hz video is
    wanted, every 3rd is tracked. In a video below 18 Hz, every frame is tracked.
    """
    rate = frame_rate(times[used[0] : used[-1] + 1])
    divisors = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in divisors if rate / step >= _MIN_TRACKING_RATE_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _track(
    images: Iterable[tuple[int, RgbImage]], tracker: KeyframeTracker
) -> Iterator[TrackedFrame]:
    """Track the people in numbered images, and yield each frame with its poses by track ID.

    The tracker runs in a background thread, so that it overlaps with the decoding of the video.
    """
    frames = (VideoFrame(n, image, build_image_pyramid(image)) for n, image in images)
    yield from chain.from_iterable(prefetch_map(tracker.add, frames, 1, _PREFETCH_FRAMES))
    yield from tracker.flush()


def _join_rows(people: list[Identity], tracks: dict[int, Track]) -> dict[str, Any]:
    """Collect the tracked poses of all people into a table with one row per person and frame.

    Returns:
        The table's columns by name, such as "frames" and "joints_2d". The rows are sorted by frame.
    """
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
