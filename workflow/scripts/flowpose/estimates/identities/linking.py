"""Group tracklets by person, so that a person keeps their number after a gap in the detections.

By default, tracklets are compared by their position. flowpose's tracker compares the colours of the
clothes instead. Two tracks to which another tool has given different IDs are never linked.
"""

from collections.abc import Callable
from functools import partial
from itertools import takewhile
from typing import TypeVar

import numpy as np

from flowpose.estimates.identities.association import MAX_SIZE_RATIO
from flowpose.estimates.identities.tracklets import Tracklet
from flowpose.geometry.vectors import norm

# A tracklet can be linked to a person if the cost of the link is below this.
MAX_COST = 12
# If two people resemble a tracklet, the better match is chosen only if the other person's cost is
# larger by this margin.
_COST_MARGIN = 5
# A similar-looking person is ignored if they were elsewhere, and were visible for less than this
# fraction of another candidate's time. Such a person may be a passer-by, or a reflection.
_MIN_RIVAL_FRACTION = 0.5
# A tracklet is compared with only this many recent people, and this many tracklets of each.
# Otherwise, the run time would grow with the square of a shot's length.
_MAX_REMEMBERED = 40
# The highest plausible speed of a person during a gap, in box sizes/s. It is about 5 m/s.
_MAX_SPEED_SIZES_PER_S = 3
# Another person counts as near within this distance, in box sizes.
NEAR = 0.4
# Two people who have crossed reappear within this time and this distance, in box sizes.
_CROSSING_S, SAME_PLACE = 4.0, 0.8
# The size and the speed of a person before and after a gap are measured over this time.
_BESIDE_GAP_S = 0.5

T = TypeVar("T", bound=Tracklet)
# The cost of linking a later tracklet to a person's earlier tracklets.
Comparison = Callable[[list[T], T], float]


def link_tracklets(tracklets: list[T], compare: Comparison[T]) -> list[list[T]]:
    """Group tracklets (pieces of tracks) by person, and return one list of them per person.

    The tracklets are visited in the order of their start times. Each joins the best-matching person
    found so far. A tracklet becomes a new person if it matches nobody, or if it matches several
    people about equally well. Counting one person twice does less harm than mixing up two people.

    Args:
        tracklets: All tracklets of one shot (the video between two cuts).
        compare: The cost of a link that is physically possible, such as `compare_positions`.

    Returns:
        Each person's tracklets, in chronological order.
    """
    people: list[list[T]] = []
    recent: list[int] = []
    waiting = sorted(tracklets, key=lambda tracklet: tracklet.time[0])
    while waiting:
        tracklet = waiting.pop(0)
        rivals = list(takewhile(partial(coexist, tracklet), waiting))
        recent = sorted(recent, key=lambda n: people[n][-1].time[-1])[-_MAX_REMEMBERED:]
        costs = {
            n: cost
            for n in recent
            if (cost := compute_link_cost(people[n], tracklet, compare)) < MAX_COST
            and all(cost <= compute_link_cost(people[n], rival, compare) for rival in rivals)
        }
        limit = min(costs.values(), default=0) + _COST_MARGIN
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


def compute_link_cost(person: list[T], later: T, compare: Comparison[T]) -> float:
    """Compute the re-identification cost of linking a later tracklet to a known person.

    The lower the cost, the more likely the tracklet shows this person. An impossible link, such as
    one between tracklets that overlap in time, has an infinite cost. The cost of any other link
    comes from `compare`, which gets the person's recent tracklets.
    """
    if later.tool_id and any(piece.tool_id for piece in person):
        return np.inf
    gap_s, distance = _measure_gap(person[-1], later)
    if gap_s <= 0 or distance > NEAR + _MAX_SPEED_SIZES_PER_S * gap_s:
        return np.inf
    return compare(person[-_MAX_REMEMBERED:], later)


def compare_positions(person: list[T], later: T) -> float:
    """Compute a link's cost from the distance in the image; infinite if size or speed disagree."""
    last = person[-1]
    gap_s, distance = _measure_gap(last, later)
    # The frames next to a gap often show only a part of the person.
    first = np.searchsorted(last.time, last.time[-1] - _BESIDE_GAP_S, "right")
    end = last.select_frames(slice(first, None))
    start = later.select_frames(slice(np.searchsorted(later.time, later.time[0] + _BESIDE_GAP_S)))
    before, after = end.size.max(), start.size.max()
    has_same_size = max(before / after, after / before) < MAX_SIZE_RATIO
    # Position is the only cue. So the gap must fit the person's own speed.
    speed = max(_measure_speed(end), _measure_speed(start))
    is_same = has_same_size and distance < SAME_PLACE + speed * gap_s
    return MAX_COST * distance / (distance + 1) if is_same else np.inf


def coexist(first: Tracklet, second: Tracklet) -> bool:
    """Check whether the time spans of two tracklets overlap."""
    return bool(first.time[0] <= second.time[-1] and second.time[0] <= first.time[-1])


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
