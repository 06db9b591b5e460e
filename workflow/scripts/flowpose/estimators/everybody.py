"""Finding and tracking everybody in a video."""

import logging
from collections.abc import Mapping
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path
from typing import Any

import numpy as np

from flowpose.arrays import Picture, Progress, Values, VideoTimes
from flowpose.errors import check
from flowpose.estimators.bodies import MOST_CHANGE, Body, Followers, change_of
from flowpose.estimators.instant_hmr import InstantHMR
from flowpose.estimators.mediapipe_pose import MediaPipe
from flowpose.pose.people_file import People
from flowpose.pose.skeletons import MEDIAPIPE_33, convert_confidence
from flowpose.runtime.streams import worked_behind
from flowpose.video.decoding import frame_times, open_video
from flowpose.video.frame_extraction import check_used, check_view, frames_by_time
from flowpose.video.frames_file import Box, View
from flowpose.video.images_file import ImageWriter

# People must be seen for a minimum time, s; in short videos, for a minimum part of the video.
_SHORTEST_S, _SHORTEST_PART = 0.5, 0.5
# With fewer frames per second, people who move fast would be lost.
_LEAST_HZ = 18
# A person is this much larger than their landmarks, of which the eyes are the highest.
_WHOLE = 1.1
# In the images that are kept, everybody's landmarks span at least this many px, if the video has
# them. With its margin, the crop around them then has more than the 320 px of config/video.yaml.
_KEPT_PX = 280
_ROW = [("frame", "i8"), ("number", "i8"), ("radius", "f4"), ("bones", "f4", 15)]

_log = logging.getLogger(__name__)


def find_people(
    video: Path | str,
    networks: MediaPipe,
    *,
    crop: Box | None,
    frames: Mapping[str, Any],
    fps: float | None = None,
    stronger: InstantHMR | None = None,
    images: ImageWriter | None = None,
    progress: Progress = iter,
) -> People:
    """Find everybody in a video, and follow each.

    This searches all frames that are used, and returns the people in them. While somebody moves
    fast, it also searches frames in between, so that there are at least 18 per second.

    Args:
        video: a file, or a folder of images.
        crop: x, y, width, height of the part that is used, video px; None: the whole image.
        frames: which frames are used (`frames_by_time`).
        fps: see `open_video`.
        stronger: finds the joints of the people whom MediaPipe follows; None: MediaPipe does.
        images: gets the frames that are used.
        progress: wraps the frames as they are decoded.

    Raises:
        InputError: the video is missing, damaged or smaller than the crop, too few frames are used,
            or nobody is in them.
    """
    times = frame_times(video, fps=fps)
    used = frames_by_time(times, **frames)
    check_used(video, len(times), len(used), used)
    searched = _searched(used, times)
    rate, scale = _rate(times[searched]), 0.5
    followers, latest = Followers(networks, rate), dict[int, Body]()
    skeleton = stronger.skeleton if stronger else MEDIAPIPE_33
    # A row for each body. As bytes, those of an hour take 100 MB.
    row, rows = np.dtype([*_ROW, ("joints", "f4", (len(skeleton), 6))]), bytearray()
    _log.info(networks.name)
    with open_video(video, fps=fps) as source:
        view = View.of(source.size, crop, None, aspect=source.aspect)
        check_view(video, source.size, view)

        def look(frame: tuple[int, np.ndarray]) -> tuple[int, np.ndarray, dict[int, Body]]:
            # In a frame that is skipped, everybody stays as before.
            nonlocal latest
            if frame[0] in used or not followers.skip_if_slow():
                latest = _bodies(followers, stronger, view.cut(frame[1]))
            return *frame, latest

        # The last frame may be damaged, and the decoder checks the video only at its end.
        decoded = zip_longest(source.pictures(searched), progress(searched))
        pictures = (frame for frame, _ in decoded if frame)
        for index, picture, bodies in worked_behind(look, pictures, threads=1, ahead=6):
            for number, body in bodies.items():
                joints = np.c_[view.to_video(body.joints_2d), body.joints_3d, body.confidence]
                rows += np.array((index, number, body.radius, body.bones, joints), row).tobytes()
            if images and index in used:
                scale = max((_scale_for(body, view) for body in bodies.values()), default=scale)
                images.add(index, picture, scale)
    if images:
        images.finish(source.info, source.times)
    found = _real_people(np.frombuffer(rows, row), source.times, used, rate)
    check(
        len(found) > 0,
        video,
        f"MediaPipe finds nobody in {len(used)} frames, or only for a moment",
        "is a person visible from head to hips, and large enough? If so, use your own estimates, "
        "see docs/own-estimates.md",
    )
    joints, name = found["joints"], (stronger or networks).name
    parts = joints[..., :2], joints[..., 2:5], joints[..., 5]
    return People(
        found["frame"], found["number"], *parts, skeleton, source.times, source.size, name
    )


def _scale_for(body: Body, view: View) -> float:
    """The scale of an image in which the visible part of a body has `_KEPT_PX`."""
    return _KEPT_PX / max(1, float(np.ptp(body.outline.clip(0, view.size), axis=0).max()))


def _bodies(followers: Followers, stronger: InstantHMR | None, picture: Picture) -> dict[int, Body]:
    """The people in the next frame, with the joints of the stronger network if there is one."""
    bodies = dict(followers(picture))
    if stronger:
        for number, body in bodies.items():
            low, high = body.joints_2d.min(0), body.joints_2d.max(0)
            points, joints = stronger(picture, (low + high) / 2, _WHOLE * float((high - low).max()))
            # Only MediaPipe says which joints are hidden.
            sure = convert_confidence(body.confidence, MEDIAPIPE_33, stronger.skeleton)
            bodies[number] = replace(body, joints_2d=points, joints_3d=joints, confidence=sure)
    return bodies


def _searched(used: range, times: VideoTimes) -> range:
    """The frames that are used, and frames evenly in between if these are too few per second."""
    rate = _rate(times[used[0] : used[-1] + 1])
    steps = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in steps if rate / step >= _LEAST_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _rate(times: Values) -> float:
    """The number of frames per second."""
    return float((len(times) - 1) / (times[-1] - times[0]))


def _real_people(rows: np.ndarray, times: VideoTimes, used: range, rate: float) -> np.ndarray:
    """The rows of the frames that are used, without false detections.

    People are numbered by their size, which adds up over frames.
    """
    shortest = min(_SHORTEST_S, _SHORTEST_PART * (used[-1] - used[0]) / _rate(times))
    is_used = np.isin(rows["frame"], used)
    tracks = [np.flatnonzero(rows["number"] == number) for number in np.unique(rows["number"])]
    tracks = [
        track[is_used[track]]
        for track in tracks
        if is_used[track].any()
        and np.ptp(times[rows["frame"][track]]) >= shortest
        and change_of(rows["bones"][track], rate) < MOST_CHANGE
    ]
    rows["number"] = 0
    for number, track in enumerate(sorted(tracks, key=lambda of: -rows["radius"][of].sum()), 1):
        rows["number"][track] = number
        first, last = rows["frame"][track[[0, -1]]]
        _log.info(
            "person %d is seen in %d of the %d frames from %d to %d",
            *(number, len(track), (last - first) // used.step + 1, first, last),
        )
    return rows[rows["number"] > 0]
