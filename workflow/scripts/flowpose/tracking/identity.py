"""Who is who: cutting tracks that have gone over to somebody else, and linking the pieces.

Where two people overlap, the landmark network may slide from one to the other. There are three
signs of that: the joints do not move with the flow of their pixels, the colours change for good,
and somebody of a similar size is near. Each also happens alone, so a track is cut where two of them
come together.

The pieces are then linked, like the tracks of somebody who leaves and comes back. Another tool's
keypoints come without colours and flow. Their tracks are never cut, and are linked by their places,
unless the tool has given them different IDs.
"""

from dataclasses import dataclass, fields, replace
from functools import cached_property, partial
from itertools import pairwise, takewhile
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import norm
from flowpose.tracking.association import MAX_LOST_S, MAX_SIZE_RATIO
from flowpose.tracking.colours import (
    MAX_COLOUR_DIFFERENCE,
    Colours,
    compare_colours,
    measure_colour_change,
    summarise_colours,
)
from flowpose.tracking.scores import BEST_FRACTION

# Of two people who look like a track, one is chosen only if the other differs by this much more.
_COLOUR_MARGIN = 5
# A look-alike who was seen for a smaller fraction of another one's time, and elsewhere, is no
# rival. It may be a passer-by, or a reflection.
_MIN_RIVAL_FRACTION = 0.5
# A track can continue only the people who were seen last, and is compared with their last pieces.
# Otherwise, the time would grow with the square of a shot's length.
_MAX_REMEMBERED = 40
# Nobody moves faster than this while they are not seen. It is about 5 m/s.
_MAX_SPEED_SIZES_PER_S = 3

# It takes the network about this long to slide from one person to another.
_SWITCH_S = 0.5
# In this time, the trunk of a lone person strays from its flow by up to 0.06 of their size. A track
# that changes its person strays by 0.14 and more.
_MAX_SLIP = 0.1
# Somebody is near within this distance, in sizes.
_NEAR = 0.4
# Two people who have crossed come out again within this time and this distance, in sizes.
_CROSSING_S, SAME_PLACE = 4.0, 0.8

_Mask = Bool[np.ndarray, "n"]  # of the frames of a tracklet


@dataclass(frozen=True)
class Tracklet:
    """What is needed to tell whose track it is, in n frames.

    Attributes:
        track_id: The track that it belongs to.
        rows: Which of that track's frames it has.
        time: The time of each frame, s, shape (n,).
        centre: The middle of the person's box, px, shape (n, 2).
        size: Its longer side, px, shape (n,).
        motion: The larger of `measure_motion` and `measure_travel`, shape (n,).
        moves: Whether the person really moves, shape (n,).
        prominence: The result of `measure_prominence`, shape (n,).
        colours: The result of `sample_colours`, shape (n, 4, 3).
        slip: The result of `measure_slip`, px, shape (n,).
        scores: How sure each pose is, shape (n,); see scores.py.
        is_detected: Whether a user's detector, or the tracker of another tool, vouches for this
            person.
        max_interval_s: A longer time between two of its frames is a gap.
        tool_id: The ID that another tool has given to this track, if any. Two tracks that both
            have an ID are never linked.
    """

    track_id: int
    rows: range
    time: Values
    centre: Float[np.ndarray, "n 2"]
    size: Values
    motion: Values
    moves: _Mask
    prominence: Values
    colours: Float[np.ndarray, "n 4 3"]
    slip: Values
    scores: Values
    is_detected: bool = False
    max_interval_s: float = np.inf
    tool_id: str = ""

    @property
    def duration(self) -> float:
        """The time from its first frame to its last, s."""
        return float(self.time[-1] - self.time[0])

    @property
    def seen_s(self) -> float:
        """The duration without the gaps, s."""
        return float(np.minimum(np.diff(self.time), self.max_interval_s).sum())

    @cached_property
    def appearance(self) -> Colours:
        """The usual colours."""
        return summarise_colours(self.colours)

    def select_frames(self, frames: slice) -> "Tracklet":
        """Cut out the piece with these frames."""
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        arrays = {name: x[frames] for name, x in values.items() if not np.isscalar(x)}
        return replace(self, **arrays)


class Identity(NamedTuple):
    """One person.

    Attributes:
        tracklets: Their pieces of tracks, in the order of time.
        ends_at_crossing: Whether they go on after the last one, but cannot be told from another.
    """

    tracklets: list[Tracklet]
    ends_at_crossing: bool = False

    @property
    def score(self) -> float:
        """The score of their track: the upper quartile of those of its poses."""
        return float(np.quantile(self.join("scores"), 1 - BEST_FRACTION))

    @property
    def is_detected(self) -> bool:
        """Whether a user's detector has found them."""
        return any(tracklet.is_detected for tracklet in self.tracklets)

    def join(self, name: str) -> np.ndarray:
        """Join one array of all tracklets, such as "size"."""
        return np.concatenate([getattr(tracklet, name) for tracklet in self.tracklets])


def measure_slip(
    trunk: Float[np.ndarray, "n 6 2"], flow: Float[np.ndarray, "n steps 6 2"], steps: np.ndarray
) -> Values:
    """Measure how far a trunk moves sideways against the flow of its pixels.

    Args:
        trunk: The `TRUNK` joints in the frames of a track, px.
        flow: How far the flow has moved them after 1, 2, ... frames, px; NaN where unknown.
        steps: How many frames each of the track's frames is after the one before, shape (n-1,).

    Returns:
        The median difference on the way into each frame, px. It is 0 where the flow is unknown,
        and infinite after a gap that is too long for the flow.
    """
    is_bridged = steps <= flow.shape[1]
    followed = flow[np.arange(len(steps)), np.where(is_bridged, steps - 1, 0)]
    differences = np.ma.masked_invalid((np.diff(trunk, axis=0) - followed)[..., 0])
    slip = np.where(is_bridged, np.ma.median(differences, axis=1).filled(0), np.inf)
    return np.concatenate([[0], slip])


def identify_people(tracks: list[Tracklet]) -> list[Identity]:
    """Cut the tracks where they change their person, and group the pieces by person.

    Args:
        tracks: All tracks of a shot, without the false positives.

    Returns:
        The people in the order of their first frames. The frames around a change belong to nobody.
    """
    tracks = [_trim_overlap(track, tracks) for track in tracks]
    pieces = [
        track.select_frames(slice(start, stop))
        for track in tracks
        for start, stop in pairwise([0, *_find_switches(track, tracks), len(track.rows)])
    ]
    by_id, people = {track.track_id: track for track in tracks}, []
    for person in _link_tracklets(pieces):
        last = person[-1]
        is_cut = last.rows.stop < len(by_id[last.track_id].rows)
        # A track also ends if the person stays hidden behind somebody who is still seen.
        later = [track for track in tracks if track.time[-1] > last.time[-1] + _SWITCH_S]
        is_hidden = _is_crowded(last, later)[-1]
        people.append(Identity(_trim_cuts(person, by_id), bool(is_cut or is_hidden)))
    return people


def _trim_overlap(track: Tracklet, tracks: list[Tracklet]) -> Tracklet:
    """Drop the last frames of a track, if its person has already got a new one.

    That happens where somebody comes out from behind a thing, to which the old track still clings.
    """
    start, end = track.time[[0, -1]]
    for other in tracks if np.isfinite(track.appearance).any() else ():
        if max(start, end - _SWITCH_S) < other.time[0] <= end < other.time[-1]:
            before = track.select_frames(slice(np.searchsorted(track.time, other.time[0])))
            if _link_cost([before], other) < MAX_COLOUR_DIFFERENCE and len(before.rows) > 1:
                return before
    return track


def _find_switches(track: Tracklet, tracks: list[Tracklet]) -> list[int]:
    """Return the frames at which a track may go over to somebody else."""
    if np.isnan(track.appearance).all():
        return []
    time = track.time
    is_inner = np.minimum(time - time[0], time[-1] - time) >= _SWITCH_S
    slip, change = _sum_slip(track) * is_inner, np.zeros(len(time))
    is_after_gap = np.isinf(track.slip)
    is_suspect = (slip > _MAX_SLIP) | is_after_gap | _is_crowded(track, tracks)
    for t in np.flatnonzero(is_inner & is_suspect):
        start, stop = np.searchsorted(time, time[t] + np.array([-2, 2]) * _SWITCH_S)
        before = track.colours[min(start, t - 1) : t]
        change[t] = measure_colour_change(before, track.colours[t:stop])
    others = [other for other in tracks if _coexist(track, other)]
    own = track.appearance
    similar = [t for t in others if compare_colours(t.appearance, own) < MAX_COLOUR_DIFFERENCE]
    has_slid = (slip > _MAX_SLIP) & _is_crowded(track, similar)
    is_switch = (change > MAX_COLOUR_DIFFERENCE) | has_slid
    return [(run.start + run.stop) // 2 for run in find_runs(is_switch)]


def _sum_slip(track: Tracklet) -> Values:
    """Add up the slip in the time of a switch around each frame, in sizes."""
    first, stop = (np.searchsorted(track.time, track.time + lag * _SWITCH_S / 2) for lag in (-1, 1))
    sums = np.concatenate([[0], np.nan_to_num(track.slip, posinf=0).cumsum()])
    return np.asarray(np.abs(sums[stop] - sums[first]) / track.size)


def _is_crowded(track: Tracklet, tracks: list[Tracklet]) -> _Mask:
    """Return in which frames of a track another person is near it, or may be hidden there."""
    is_near = np.zeros(len(track.time), bool)
    for other in tracks:
        # A track that only follows this one may be of the same person.
        if other.track_id != track.track_id and _coexist(track, other):
            reach = other.time[[0, -1]] + [-MAX_LOST_S, MAX_LOST_S]
            frames = slice(*np.searchsorted(track.time, reach))
            x, y, size = (
                np.interp(track.time[frames], other.time, values)
                for values in (*other.centre.T, other.size)
            )
            distance = norm(np.column_stack([x, y]) - track.centre[frames]) / track.size[frames]
            is_near[frames] |= (distance < _NEAR) & (MAX_SIZE_RATIO * size > track.size[frames])
    return is_near


def _coexist(first: Tracklet, second: Tracklet) -> bool:
    return bool(first.time[0] <= second.time[-1] and second.time[0] <= first.time[-1])


def _link_tracklets(tracklets: list[Tracklet]) -> list[list[Tracklet]]:
    """Group the tracklets of each person.

    If a tracklet could continue several people, it is of a new one: a second number does less harm
    than an identity switch.
    """
    people: list[list[Tracklet]] = []
    recent: list[int] = []
    waiting = sorted(tracklets, key=lambda tracklet: tracklet.time[0])
    while waiting:
        tracklet = waiting.pop(0)
        rivals = list(takewhile(partial(_coexist, tracklet), waiting))
        recent = sorted(recent, key=lambda n: people[n][-1].time[-1])[-_MAX_REMEMBERED:]
        costs = {
            n: cost
            for n in recent
            if (cost := _link_cost(people[n], tracklet)) < MAX_COLOUR_DIFFERENCE
            and all(cost <= _link_cost(people[n], rival) for rival in rivals)
        }
        limit = min(costs.values(), default=0) + _COLOUR_MARGIN
        seen_s = {n: sum(t.duration for t in people[n]) for n in costs if costs[n] < limit}
        min_seen_s = _MIN_RIVAL_FRACTION * max(seen_s.values(), default=0)
        matches = [
            n for n in seen_s if seen_s[n] >= min_seen_s or _ends_near(people[n][-1], tracklet)
        ]
        if len(matches) == 1:
            people[matches[0]].append(tracklet)
        else:
            recent.append(len(people))
            people.append([tracklet])
    return people


def _link_cost(person: list[Tracklet], later: Tracklet) -> float:
    """Rate how badly a tracklet continues a person, as a colour difference; inf if it cannot."""
    if later.tool_id and any(piece.tool_id for piece in person):
        return np.inf
    last = person[-1]
    gap_s, distance = _measure_gap(last, later)
    if gap_s <= 0 or distance > _NEAR + _MAX_SPEED_SIZES_PER_S * gap_s:
        return np.inf
    if np.isfinite(later.appearance).any():
        recent = person[-_MAX_REMEMBERED:]
        return min(compare_colours(piece.appearance, later.appearance) for piece in recent)
    # The frames next to a gap often show only a part of the person.
    first = np.searchsorted(last.time, last.time[-1] - _SWITCH_S, "right")
    end = last.select_frames(slice(first, None))
    start = later.select_frames(slice(np.searchsorted(later.time, later.time[0] + _SWITCH_S)))
    before, after = end.size.max(), start.size.max()
    has_same_size = max(before / after, after / before) < MAX_SIZE_RATIO
    # Without colours, only the place tells. So the person must have got there at their own pace.
    speed = max(_measure_speed(end), _measure_speed(start))
    is_same = has_same_size and distance < SAME_PLACE + speed * gap_s
    return MAX_COLOUR_DIFFERENCE * distance / (distance + 1) if is_same else np.inf


def _measure_speed(tracklet: Tracklet) -> float:
    """Measure the mean speed in the image from the first frame to the last, in sizes/s."""
    distance = norm(tracklet.centre[-1] - tracklet.centre[0]) / tracklet.size.max()
    return float(distance / tracklet.duration) if tracklet.duration else _MAX_SPEED_SIZES_PER_S


def _ends_near(earlier: Tracklet, later: Tracklet) -> bool:
    """Tell whether a tracklet ends shortly before another starts, at about the same place."""
    gap_s, distance = _measure_gap(earlier, later)
    return gap_s < _CROSSING_S and distance < SAME_PLACE


def _measure_gap(earlier: Tracklet, later: Tracklet) -> tuple[float, float]:
    """Return the time in s and the distance in sizes from one tracklet to the next."""
    distance = norm(later.centre[0] - earlier.centre[-1]) / earlier.size[-1]
    return float(later.time[0] - earlier.time[-1]), float(distance)


def _trim_cuts(person: list[Tracklet], tracks: dict[int, Tracklet]) -> list[Tracklet]:
    """Undo the cuts that have this person on both sides, and drop the frames around the others."""
    joined = [person[0]]
    for piece in person[1:]:
        if (piece.track_id, piece.rows.start) == (joined[-1].track_id, joined[-1].rows.stop):
            rows = slice(joined.pop().rows.start, piece.rows.stop)
            joined.append(tracks[piece.track_id].select_frames(rows))
        else:
            joined.append(piece)
    trimmed = []
    for piece in joined:
        whole, margin_s = tracks[piece.track_id].rows, min(_SWITCH_S / 2, piece.duration / 4)
        first = piece.time[0] + margin_s * (piece.rows.start > whole.start)
        last = piece.time[-1] - margin_s * (piece.rows.stop < whole.stop)
        start, stop = np.searchsorted(piece.time, first, "right"), np.searchsorted(piece.time, last)
        trimmed.append(piece.select_frames(slice(start - 1, stop + 1)))
    return trimmed
