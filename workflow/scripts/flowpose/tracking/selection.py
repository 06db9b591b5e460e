"""Which tracks are of people, and which of these the video is about."""

import numpy as np

from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import norm
from flowpose.tracking.identity import Identity, Tracklet, identify_people
from flowpose.tracking.prominence import MIN_MOTION, SMALL

# Shorter tracks are mostly false positives.
_MIN_TRACK_S = 0.4
# In a very short video, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# Somebody moves if they do so in this fraction of their frames.
_MOVING_FRACTION = 0.25
# Within this many sizes of the main person, the flow at somebody's joints may be the main person's.
_BEHIND = 0.4


def select_people(tracks: list[Tracklet], searched_s: float) -> list[Identity]:
    """Drop the brief tracks, group the others by person, and sort these by their prominence.

    Args:
        tracks: All tracks of a video. The most prominent one is kept in any case.
        searched_s: The length of the part of the video that was searched.
    """
    main = max(tracks, key=lambda track: track.prominence.sum(), default=None)
    kept = [track for track in tracks if track is main or not is_brief(track, searched_s)]
    return sorted(identify_people(kept), key=lambda person: -person.join("prominence").sum())


def is_brief(track: Tracklet, searched_s: float) -> bool:
    """Tell whether a track is as short as most false positives."""
    return track.duration < min(_MIN_TRACK_S, _MIN_TRACK_FRACTION * searched_s)


def is_spectator(person: Identity, main: Identity) -> bool:
    """Tell whether somebody is small beside the main person, and hardly moves."""
    main_size = np.median(main.join("size"))
    centre = resample_linear(main.join("centre"), main.join("time"), person.join("time"), np.inf)
    is_apart = norm(person.join("centre") - centre) > _BEHIND * main_size
    moves = is_apart & (person.join("motion") > MIN_MOTION)
    return bool(
        np.median(person.join("size")) < SMALL * main_size and moves.mean() < _MOVING_FRACTION
    )
