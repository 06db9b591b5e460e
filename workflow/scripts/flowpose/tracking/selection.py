"""Which tracks are of people, and which of these the video is about.

The networks also take chairs, lamps and shadows for people. Such a track is short, or has unstable
bones, or wobbles on rigid pixels. But so may that of a person who is small, slow, or in an unusual
pose. So these signs only raise a doubt. Such a track is dropped if a better one stands out more.
"""

import logging

import numpy as np

from flowpose.arrays import VideoTimes
from flowpose.geometry.skeletons import TRUNK
from flowpose.geometry.vectors import norm
from flowpose.tracking.identity import Identity, Tracklet, identify_people, measure_slip
from flowpose.tracking.objects import is_object
from flowpose.tracking.recorder import Track
from flowpose.tracking.tracker import MAX_BONE_JITTER

# Shorter tracks are mostly false positives. The second time is for those with unstable bones.
_MIN_TRACK_S, _MIN_UNSTABLE_TRACK_S = 0.5, 1.0
# In a very short video, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# A pose needs this many frames.
_MIN_FRAMES = 2
# A doubtful track is kept if it has this fraction of the prominence of the best track without a
# doubt, in a usual frame or in total.
_MIN_RIVAL_FRACTION = 0.75
# What may be an object has to stand out twice as much as a person, to be preferred.
_OBJECT_WEIGHT = 0.5

_BRIEF = "Person 1 is seen only briefly, so it may be something else."
_OBJECT = "The joints of person 1 move, but their pixels do not, so it may be an object."
_UNSTABLE = "The skeleton of person 1 is unstable, so it may be inexact or on something else."
_SWITCHES = "The track of person 1 may go over to somebody else."

_log = logging.getLogger(__name__)


def is_brief(track: Track, times: VideoTimes, used: range) -> bool:
    """Tell whether a track is as short as most false positives. `times` are in s."""
    searched_s = times[used[-1]] - times[used[0]]
    duration_s = times[track.end] - times[track.start]
    min_s = _MIN_UNSTABLE_TRACK_S if track.last.bone_jitter >= MAX_BONE_JITTER else _MIN_TRACK_S
    return bool(duration_s < min(min_s, _MIN_TRACK_FRACTION * searched_s))


def select_people(
    tracks: dict[int, Track], times: VideoTimes, used: range
) -> tuple[list[Identity], str, tuple[int, ...]]:
    """Drop the false positives, group the tracks by person, and sort these by their prominence.

    Args:
        tracks: All tracks by their IDs.
        times: The times of all frames of the video, s.
        used: The numbers of the frames that have results.

    Returns:
        The people, the main one first; sentences that say why that one may be no person; and the
        numbers of those who may be no person, counted from 1.
    """
    tracks = {i: track for i, track in tracks.items() if len(track.frames) >= _MIN_FRAMES}
    if not tracks:
        return [], "", ()
    doubts = {i: _find_doubt(track, times, used) for i, track in tracks.items()}
    for i, track in tracks.items():
        message = "track %d lasts from %.2f to %.2f s, and its bones change by %.1f %%"
        _log.info(message, i, times[track.start], times[track.end], 100 * track.last.bone_jitter)
    weights = {i: _OBJECT_WEIGHT if doubt == _OBJECT else 1 for i, doubt in doubts.items()}
    tracklets = {i: _to_tracklet(i, tracks[i], weights[i], times, used.step) for i in tracks}
    confident = [tracklet for i, tracklet in tracklets.items() if not doubts[i]]
    kept = {
        i: tracklet
        for i, tracklet in tracklets.items()
        if not doubts[i] or (doubts[i] != _BRIEF and _is_rival(tracklet, confident))
    }
    main = max(tracks, key=lambda i: tracks[i].total_prominence)
    people = identify_people(list((kept | {main: tracklets[main]}).values()))
    if all(piece.track_id != main for person in people for piece in person.tracklets):
        people.append(Identity([tracklets[main]], ends_at_crossing=False))
        doubts[main] = _SWITCHES
    people.sort(key=lambda person: -person.prominence.sum())
    reasons = [{doubts[piece.track_id] for piece in person.tracklets} for person in people]
    doubtful = tuple(number for number, own in enumerate(reasons[1:], 2) if all(own))
    # The main track is mostly of a real person, even if it is unstable or meets another one.
    if reasons[0] <= {_BRIEF, _OBJECT}:
        doubtful = (1, *doubtful)
    return people, " ".join(sorted(reasons[0] - {""})), doubtful


def _find_doubt(track: Track, times: VideoTimes, used: range) -> str:
    """Say why a track may be of no person. Mostly, this is empty."""
    if is_brief(track, times, used):
        return _BRIEF
    if is_object(track.keypoints, track.columns["flow"], track.frames // used.step):
        return _OBJECT
    return _UNSTABLE if track.last.bone_jitter >= MAX_BONE_JITTER else ""


def _is_rival(tracklet: Tracklet, others: list[Tracklet]) -> bool:
    """Tell whether a track stands out nearly as much as all others, usually or in total."""
    return any(
        all(
            measure(tracklet.prominence) >= _MIN_RIVAL_FRACTION * measure(other.prominence)
            for other in others
        )
        for measure in (np.median, np.sum)
    )


def _to_tracklet(
    track_id: int, track: Track, weight: float, times: VideoTimes, step: int
) -> Tracklet:
    """Collect what tells whose track it is. Its prominence is multiplied by the weight."""
    columns = track.columns
    hips, top = columns["roi"].swapaxes(0, 1)
    steps = np.diff(track.frames) // step
    return Tracklet(
        track_id,
        rows=range(len(track.frames)),
        shot=track.last.shot,
        time=times[track.frames],
        hips=hips,
        radius=norm(top - hips),
        prominence=weight * columns["prominence"],
        colours=columns["colours"],
        slip=measure_slip(track.keypoints[:, TRUNK], columns["flow"][:, :, TRUNK], steps),
        fb_error=columns["fb_error"][:, TRUNK],
    )
