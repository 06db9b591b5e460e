"""Finding and tracking everybody in a video."""

import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import zip_longest
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float, UInt8

from flowpose.errors import check
from flowpose.estimators.bodies import Body, Followers
from flowpose.estimators.instant_hmr import InstantHMR
from flowpose.estimators.mediapipe_pose import MediaPipe
from flowpose.pose.people_file import People
from flowpose.pose.skeletons import MEDIAPIPE_33, convert_confidence
from flowpose.runtime.streams import worked_behind
from flowpose.video.decoding import frame_times, open_video
from flowpose.video.frame_extraction import check_used, check_view
from flowpose.video.frames_file import View
from flowpose.video.selection import frames_by_time

# People must be seen for a minimum time, s; in short videos, for a minimum part of the video.
_SHORTEST_S, _SHORTEST_PART = 0.5, 0.5
# The network also takes chairs, trees and shadows for people. In these false detections, the
# lengths of the bones change all the time: on average by 10 % and more within 0.05 s. Those of
# people change by up to 6 % (10 people and 15 false detections in 7 videos). Below 10 Hz, both may
# change as much.
_MOST_CHANGE, _WITHIN_S, _SLOW_HZ = 0.08, 0.05, 10
# With fewer frames per second, people who move fast would be lost.
_LEAST_HZ = 18
# A person is this much larger than their landmarks, of which the eyes are the highest.
_WHOLE = 1.1

_log = logging.getLogger(__name__)


def find_people(
    video: Path | str,
    networks: MediaPipe,
    *,
    crop: tuple[int, int, int, int] | None,
    frames: Mapping[str, Any],
    fps: float | None = None,
    stronger: InstantHMR | None = None,
    progress: Callable[[Iterable], Iterable] = iter,
) -> People:
    """Find everybody in a video, and follow each.

    This searches all frames that are used, and more if they are fewer than 18 per second.

    Args:
        video: a file, or a folder of images.
        crop: x, y, width, height of the part that is used, video px; None: the whole image.
        frames: which frames are used (`selection.frames_by_time`), without `count`.
        fps: see `open_video`.
        stronger: finds the joints of the people whom MediaPipe follows; None: MediaPipe does.
        progress: wraps the frames as they are decoded.

    Raises:
        InputError: the video is missing, damaged or smaller than the crop, too few frames are used,
            or nobody is in them.
    """
    times = frame_times(video, fps=fps)
    used = frames_by_time(times, count=None, **frames)
    check_used(video, len(times), len(used), used)
    searched = _searched(used, times)
    shown = times[list(searched)]
    _log.info(networks.name)
    with open_video(video, fps=fps) as source:
        view = View.of(source.size, crop, None, aspect=source.aspect)
        check_view(video, source.size, view)
        decoded = zip_longest(source.pictures(searched), progress(searched))
        pictures = (view.cut(found[1]) for found, _ in decoded if found)
        look = partial(_bodies, Followers(networks, _rate(shown)), stronger)
        seen = list(worked_behind(look, pictures, threads=1))
    # The last frame may have been damaged.
    times, searched = source.times, searched[: len(seen)]
    order = _real_people(seen, shown[: len(seen)])
    check(
        len(order) > 0,
        video,
        f"MediaPipe finds nobody in {len(seen)} frames, or only for a moment",
        "is a person visible from head to hips, and large enough? If so, use your own estimates, "
        "see docs/own-estimates.md",
    )
    rows = [
        (frame, order.index(number) + 1, body)
        for frame, found in zip(searched, seen, strict=True)
        for number, body in found.items()
        if number in order
    ]
    frames_of_rows, numbers, bodies = zip(*rows, strict=True)
    people = People(
        np.array(frames_of_rows),
        np.array(numbers),
        view.to_video(np.stack([body.joints_2d for body in bodies])).astype(np.float32),
        np.stack([body.joints_3d for body in bodies]).astype(np.float32),
        np.stack([body.confidence for body in bodies]).astype(np.float32),
        stronger.skeleton if stronger else MEDIAPIPE_33,
        times,
        source.size,
        (stronger or networks).name,
    )
    for number in range(1, len(order) + 1):
        known = people.of(number).frames
        _log.info(
            "%s: person %d is seen in %d of the %d frames searched from %d to %d",
            *(video, number, len(known), np.ptp(known) // searched.step + 1, known[0], known[-1]),
        )
    return people


def _bodies(
    followers: Followers, stronger: InstantHMR | None, picture: UInt8[np.ndarray, "h w 3"]
) -> dict[int, Body]:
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


def _searched(used: range, times: Float[np.ndarray, "F"]) -> range:
    """The frames that are used, and frames evenly in between if these are too few per second."""
    rate = _rate(times[used[0] : used[-1] + 1])
    steps = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in steps if rate / step >= _LEAST_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _rate(times: Float[np.ndarray, "n"]) -> float:
    """The number of frames per second."""
    return float((len(times) - 1) / (times[-1] - times[0]))


def _real_people(seen: Sequence[Mapping[int, Body]], times: Float[np.ndarray, "n"]) -> list[int]:
    """The numbers of all people but false detections, by size, which adds up over frames.

    Args:
        seen: the bodies in each frame, by the numbers that `Followers` gives them.
        times: when these frames are shown, s.
    """
    rate = _rate(times)
    apart = max(1, round(_WITHIN_S * rate))
    shortest = min(_SHORTEST_S, _SHORTEST_PART * float(np.ptp(times)))
    sizes = {}
    for number in set().union(*seen):
        shown = [time for time, bodies in zip(times, seen, strict=True) if number in bodies]
        own = [bodies[number] for bodies in seen if number in bodies]
        bones = np.stack([body.bones for body in own])
        changes = np.abs(bones[apart:] - bones[:-apart])
        is_false = rate >= _SLOW_HZ and changes.sum() >= _MOST_CHANGE * bones[apart:].sum()
        if shown[-1] - shown[0] >= shortest and not is_false:
            sizes[number] = sum(body.radius for body in own)
    return sorted(sizes, key=lambda number: -sizes[number])
