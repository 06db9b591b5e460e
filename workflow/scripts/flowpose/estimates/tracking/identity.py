"""Correct identity switches in person tracks, and link tracks that show the same person.

Where two people overlap, a track may slide from one to the other. So each track is split into
tracklets at the probable switches. There are two signs of a switch:

* The colours of the clothes change and stay changed.
* The joints stop moving with the optical flow while a similarly dressed person is near.

The tracklets are then grouped by person, using the colours of the clothes. This also re-identifies
a person who leaves the image and comes back.

Tracks of keypoints imported from another tool have no colours or flow. They are never split, and
are linked by position only. Two tracks to which the tool has given different IDs are never linked.
"""

from dataclasses import dataclass, fields, replace
from functools import cached_property, partial
from itertools import pairwise, takewhile
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.estimates.identities.association import MAX_LOST_S, MAX_SIZE_RATIO
from flowpose.estimates.tracking.colours import (
    MAX_COLOUR_DIFFERENCE,
    Colours,
    compare_colours,
    measure_colour_change,
    summarise_colours,
)
from flowpose.estimates.tracking.pose_score import BEST_FRACTION
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import norm

# If two people resemble a tracklet, the better match is chosen only if the other person's colour
# distance is larger by this margin.
_COLOUR_MARGIN = 5
# A similar-looking person is ignored if they were elsewhere, and were visible for less than this
# fraction of another candidate's time. Such a person may be a passer-by, or a reflection.
_MIN_RIVAL_FRACTION = 0.5
# A tracklet is compared with only this many recent people, and this many tracklets of each.
# Otherwise, the run time would grow with the square of a shot's length.
_MAX_REMEMBERED = 40
# The highest plausible speed of a person during a gap, in box sizes/s. It is about 5 m/s.
_MAX_SPEED_SIZES_PER_S = 3

# It takes the network about this long to slide from one person to another.
_SWITCH_S = 0.5
# In this time, the trunk of a lone person drifts from its flow by up to 0.06 box sizes. A track
# with an identity switch drifts by 0.14 and more.
_MAX_SLIP = 0.1
# Another person counts as near within this distance, in box sizes.
_NEAR = 0.4
# Two people who have crossed reappear within this time and this distance, in box sizes.
_CROSSING_S, SAME_PLACE = 4.0, 0.8

_Mask = Bool[np.ndarray, "n"]  # of the frames of a tracklet


@dataclass(frozen=True)
class Tracklet:
    """A track, or a piece of a track, with the per-frame features for linking and ranking people.

    Attributes:
        track_id: The ID of the track that the tracklet belongs to.
        rows: The indices of the tracklet's n frames within that track.
        time: The timestamp of each frame, s, shape (n,).
        centre: The centre of the person's bounding box, px, shape (n, 2).
        size: The longer side of the bounding box, px, shape (n,).
        motion: How fast the person moves, judged from the limbs and from the whole body, in units
            of `size` per second, shape (n,).
        moves: Whether the person clearly moves in each frame, shape (n,).
        prominence: The score by which people are ranked: `size`, reduced if the person stands still
            or is near the image's edge, shape (n,).
        colours: The CIELAB colours of four body parts, shape (n, 4, 3); NaN where unknown.
        slip: The trunk's horizontal displacement since the previous frame, minus the displacement
            that the optical flow predicts, px, shape (n,).
        scores: The confidence score of each pose, from 0 to 1, shape (n,).
        is_detected: Whether an external person detector or tracker has confirmed that this is a
            person.
        max_interval_s: The longest time between consecutive frames that does not count as a gap, s.
        tool_id: For a track imported from another tool, its ID in that tool; otherwise "". Two
            tracklets that both have such an ID are never linked, because the tool has told them
            apart.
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
        """The time from the tracklet's first frame to its last, including gaps, in s."""
        return float(self.time[-1] - self.time[0])

    @property
    def seen_s(self) -> float:
        """The time in s for which the person is visible: the duration without the gaps."""
        return float(np.minimum(np.diff(self.time), self.max_interval_s).sum())

    @cached_property
    def appearance(self) -> Colours:
        """The appearance descriptor: the median CIELAB colour of four body parts, shape (4, 3)."""
        return summarise_colours(self.colours)

    def select_frames(self, frames: slice) -> "Tracklet":
        """Return a shorter tracklet that has only the given slice of this tracklet's frames."""
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        arrays = {name: x[frames] for name, x in values.items() if not np.isscalar(x)}
        return replace(self, **arrays)


class Identity(NamedTuple):
    """One person in a shot, as the list of tracklets that have been linked to that person.

    Attributes:
        tracklets: The person's tracklets in chronological order.
        ends_at_crossing: Whether the last tracklet ends because the person crossed another person,
            and could not be re-identified afterwards.
    """

    tracklets: list[Tracklet]
    ends_at_crossing: bool = False

    @property
    def score(self) -> float:
        """The confidence of the person's track: the upper quartile of its pose scores, 0 to 1."""
        return float(np.quantile(self.join("scores"), 1 - BEST_FRACTION))

    @property
    def is_detected(self) -> bool:
        """Whether an external detector or tracker has confirmed that this track shows a person.

        That is either a person detector that the user has chosen instead of the default one, or the
        tool from which the track was imported. A confirmed track is not dropped as a false
        positive.
        """
        return any(tracklet.is_detected for tracklet in self.tracklets)

    def join(self, name: str) -> np.ndarray:
        """Concatenate a per-frame attribute, such as "size", over all the person's tracklets."""
        return np.concatenate([getattr(tracklet, name) for tracklet in self.tracklets])


def measure_slip(
    trunk: Float[np.ndarray, "n 6 2"], flow: Float[np.ndarray, "n steps 6 2"], steps: np.ndarray
) -> Values:
    """Measure how far a tracked trunk moves horizontally relative to the optical flow.

    The joints of a correctly tracked person move with the flow of their pixels. A large difference
    (slip) suggests that the track is sliding onto another person.

    Args:
        trunk: The hips, shoulders, neck and head in the n frames of a track, px, shape (n, 6, 2).
        flow: The displacement of these joints that the optical flow predicts from each frame to 1,
            2, ... frames later, px, shape (n, steps, 6, 2); NaN where unknown.
        steps: The frame offset from each frame of the track to the next, shape (n-1,). It is 1
            unless the track has a gap.

    Returns:
        For each frame, the joints' displacement in x since the previous frame minus their flow in
        x, as the median over the joints, px, shape (n,). The value is 0 in the first frame and
        where the flow is unknown. It is infinite after a gap in the track that spans more frames
        than `flow` covers.
    """
    is_bridged = steps <= flow.shape[1]
    followed = flow[np.arange(len(steps)), np.where(is_bridged, steps - 1, 0)]
    differences = np.ma.masked_invalid((np.diff(trunk, axis=0) - followed)[..., 0])
    slip = np.where(is_bridged, np.ma.median(differences, axis=1).filled(0), np.inf)
    return np.concatenate([[0], slip])


def identify_people(tracks: list[Tracklet]) -> list[Identity]:
    """Cut tracks at identity switches, and group the resulting tracklets by person.

    Args:
        tracks: All tracks of one shot (the video between two cuts), without the false positives.

    Returns:
        The people in the order of their first appearance. The frames around an identity switch are
        dropped, because they could show either person.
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
        # A track also ends if the person stays occluded by a person who is still tracked.
        later = [track for track in tracks if track.time[-1] > last.time[-1] + _SWITCH_S]
        is_hidden = _is_crowded(last, later)[-1]
        people.append(Identity(_trim_cuts(person, by_id), bool(is_cut or is_hidden)))
    return people


def _trim_overlap(track: Tracklet, tracks: list[Tracklet]) -> Tracklet:
    """Drop the last frames of a track if a newer track of the same person overlaps them in time.

    Such an overlap arises when a person reappears from behind an object: a new track starts while
    the old one is still stuck on the object. Removing the overlap allows the two tracks to be
    linked.
    """
    start, end = track.time[[0, -1]]
    for other in tracks if np.isfinite(track.appearance).any() else ():
        if max(start, end - _SWITCH_S) < other.time[0] <= end < other.time[-1]:
            before = track.select_frames(slice(np.searchsorted(track.time, other.time[0])))
            if _link_cost([before], other) < MAX_COLOUR_DIFFERENCE and len(before.rows) > 1:
                return before
    return track


def _find_switches(track: Tracklet, tracks: list[Tracklet]) -> list[int]:
    """Find the indices of the frames at which a track probably switches to another person.

    A switch is a lasting change in the colours of the clothes, or a drift of the joints against the
    optical flow while a similarly dressed person is near. `tracks` has all tracks of the shot.
    """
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
    """Measure, for each frame, how far a person's track drifts away from the optical flow.

    The drift in one frame is the horizontal displacement of the tracked trunk, minus the
    displacement that the flow predicts. It is summed over a window of 0.5 s around each frame. The
    result is the absolute value of this sum, divided by the longer side of the person's bounding
    box. A large value suggests that the track has switched to another person.
    """
    first, stop = (np.searchsorted(track.time, track.time + lag * _SWITCH_S / 2) for lag in (-1, 1))
    sums = np.concatenate([[0], np.nan_to_num(track.slip, posinf=0).cumsum()])
    return np.asarray(np.abs(sums[stop] - sums[first]) / track.size)


def _is_crowded(track: Tracklet, tracks: list[Tracklet]) -> _Mask:
    """Return a mask of the frames of `track` in which another tracked person is close by.

    `tracks` has the tracks of the other people. Those who appear much smaller in the image are
    ignored. Each of the other tracks is extended by one second at both ends, because its person may
    still be there, but occluded.
    """
    is_near = np.zeros(len(track.time), bool)
    for other in tracks:
        # A track that does not overlap this one in time may show the same person.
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
    """Check whether the time spans of two tracklets overlap."""
    return bool(first.time[0] <= second.time[-1] and second.time[0] <= first.time[-1])


def _link_tracklets(tracklets: list[Tracklet]) -> list[list[Tracklet]]:
    """Group tracklets (pieces of tracks) by person, and return one list of them per person.

    The tracklets are visited in the order of their start times. Each joins the best-matching person
    found so far. A tracklet becomes a new person if it matches nobody, or if it matches several
    people about equally well. Counting one person twice does less harm than mixing up two people.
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
    """Compute the re-identification cost of linking a later tracklet to a known person.

    The lower the cost, the more likely the tracklet shows this person. The cost is the smallest
    difference in clothing colour (CIELAB) between `later` and the person's recent tracklets. If
    `later` has no colour data, the cost grows with the distance in the image instead. An impossible
    link, such as one between tracklets that overlap in time, has an infinite cost.
    """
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
    # Without colours, position is the only cue. So the gap must fit the person's own speed.
    speed = max(_measure_speed(end), _measure_speed(start))
    is_same = has_same_size and distance < SAME_PLACE + speed * gap_s
    return MAX_COLOUR_DIFFERENCE * distance / (distance + 1) if is_same else np.inf


def _measure_speed(tracklet: Tracklet) -> float:
    """Measure how fast a tracklet's bounding box moves, from its first to its last position.

    The unit is box sizes per second, where a box size is the longer side of the box. For a tracklet
    of a single frame, the highest plausible speed of a person is returned.
    """
    distance = norm(tracklet.centre[-1] - tracklet.centre[0]) / tracklet.size.max()
    return float(distance / tracklet.duration) if tracklet.duration else _MAX_SPEED_SIZES_PER_S


def _ends_near(earlier: Tracklet, later: Tracklet) -> bool:
    """Check whether a tracklet ends shortly before another one starts, at about the same place."""
    gap_s, distance = _measure_gap(earlier, later)
    return gap_s < _CROSSING_S and distance < SAME_PLACE


def _measure_gap(earlier: Tracklet, later: Tracklet) -> tuple[float, float]:
    """Return the time and the distance from the end of one tracklet to the start of a later one.

    The time is in s. The distance is between the centres of the bounding boxes, divided by the
    longer side of the earlier box.
    """
    distance = norm(later.centre[0] - earlier.centre[-1]) / earlier.size[-1]
    return float(later.time[0] - earlier.time[-1]), float(distance)


def _trim_cuts(person: list[Tracklet], tracks: dict[int, Tracklet]) -> list[Tracklet]:
    """Remove the frames around suspected identity switches from one person's tracklets.

    An earlier step has split each track into pieces (tracklets) wherever it might have switched to
    another person. If both pieces at a split were later assigned to this person, the split was a
    false alarm, and the pieces are joined again. At every other split, up to 0.25 s of the tracklet
    are dropped, because these frames could show either person.

    Args:
        person: The person's tracklets in chronological order.
        tracks: The original, unsplit tracks by their IDs.
    """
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
