"""Correct identity switches in person tracks, and link tracks that show the same person.

Where two people overlap, a track may slide from one to the other. So each track is split into
tracklets at the probable switches. There are two signs of a switch:

* The colours of the clothes change and stay changed.
* The joints stop moving with the optical flow while a similarly dressed person is near.

The tracklets are then grouped by person, using the colours of the clothes. This also re-identifies
a person who leaves the image and comes back.
"""

from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.estimates.identities.association import MAX_LOST_S, MAX_SIZE_RATIO
from flowpose.estimates.identities.linking import (
    MAX_COST,
    NEAR,
    coexist,
    compare_positions,
    compute_link_cost,
    link_tracklets,
)
from flowpose.estimates.identities.tracklets import Identity, Tracklet
from flowpose.estimates.tracking.colours import (
    MAX_COLOUR_DIFFERENCE,
    Colours,
    compare_colours,
    measure_colour_change,
    summarise_colours,
)
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import norm

# It takes the network about this long to slide from one person to another.
_SWITCH_S = 0.5
# In this time, the trunk of a lone person drifts from its flow by up to 0.06 box sizes. A track
# with an identity switch drifts by 0.14 and more.
_MAX_SLIP = 0.1

_Mask = Bool[np.ndarray, "n"]  # of the frames of a tracklet


@dataclass(frozen=True, kw_only=True)
class ColouredTracklet(Tracklet):
    """A tracklet of flowpose's tracker, which also knows the pixels under its n poses.

    Attributes:
        colours: The CIELAB colours of four body parts, shape (n, 4, 3); NaN where unknown.
        slip: The trunk's horizontal displacement since the previous frame, minus the displacement
            that the optical flow predicts, px, shape (n,).
    """

    colours: Float[np.ndarray, "n 4 3"]
    slip: Values

    @cached_property
    def appearance(self) -> Colours:
        """The appearance descriptor: the median CIELAB colour of four body parts, shape (4, 3)."""
        return summarise_colours(self.colours)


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


def identify_people(tracks: list[ColouredTracklet]) -> list[Identity]:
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
    for person in link_tracklets(pieces, _compare_clothes):
        last = person[-1]
        is_cut = last.rows.stop < len(by_id[last.track_id].rows)
        # A track also ends if the person stays occluded by a person who is still tracked.
        later = [track for track in tracks if track.time[-1] > last.time[-1] + _SWITCH_S]
        is_hidden = _is_crowded(last, later)[-1]
        people.append(Identity(_trim_cuts(person, by_id), bool(is_cut or is_hidden)))
    return people


def _compare_clothes(person: list[ColouredTracklet], later: ColouredTracklet) -> float:
    """Compute a link's cost from the clothes' colours, or from the positions if none were seen."""
    if not np.isfinite(later.appearance).any():
        return compare_positions(person, later)
    difference = min(compare_colours(piece.appearance, later.appearance) for piece in person)
    return difference * (MAX_COST / MAX_COLOUR_DIFFERENCE)


def _trim_overlap(track: ColouredTracklet, tracks: list[ColouredTracklet]) -> ColouredTracklet:
    """Drop the last frames of a track if a newer track of the same person overlaps them in time.

    Such an overlap arises when a person reappears from behind an object: a new track starts while
    the old one is still stuck on the object. Removing the overlap allows the two tracks to be
    linked.
    """
    start, end = track.time[[0, -1]]
    for other in tracks if np.isfinite(track.appearance).any() else ():
        if max(start, end - _SWITCH_S) < other.time[0] <= end < other.time[-1]:
            before = track.select_frames(slice(np.searchsorted(track.time, other.time[0])))
            cost = compute_link_cost([before], other, _compare_clothes)
            if cost < MAX_COST and len(before.rows) > 1:
                return before
    return track


def _find_switches(track: ColouredTracklet, tracks: list[ColouredTracklet]) -> list[int]:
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
    others = [other for other in tracks if coexist(track, other)]
    own = track.appearance
    similar = [t for t in others if compare_colours(t.appearance, own) < MAX_COLOUR_DIFFERENCE]
    has_slid = (slip > _MAX_SLIP) & _is_crowded(track, similar)
    is_switch = (change > MAX_COLOUR_DIFFERENCE) | has_slid
    return [(run.start + run.stop) // 2 for run in find_runs(is_switch)]


def _sum_slip(track: ColouredTracklet) -> Values:
    """Measure, for each frame, how far a person's track drifts away from the optical flow.

    The drift in one frame is the horizontal displacement of the tracked trunk, minus the
    displacement that the flow predicts. It is summed over a window of 0.5 s around each frame. The
    result is the absolute value of this sum, divided by the longer side of the person's bounding
    box. A large value suggests that the track has switched to another person.
    """
    first, stop = (np.searchsorted(track.time, track.time + lag * _SWITCH_S / 2) for lag in (-1, 1))
    sums = np.concatenate([[0], np.nan_to_num(track.slip, posinf=0).cumsum()])
    return np.asarray(np.abs(sums[stop] - sums[first]) / track.size)


def _is_crowded(track: ColouredTracklet, tracks: list[ColouredTracklet]) -> _Mask:
    """Return a mask of the frames of `track` in which another tracked person is close by.

    `tracks` has the tracks of the other people. Those who appear much smaller in the image are
    ignored. Each of the other tracks is extended by one second at both ends, because its person may
    still be there, but occluded.
    """
    is_near = np.zeros(len(track.time), bool)
    for other in tracks:
        # A track that does not overlap this one in time may show the same person.
        if other.track_id != track.track_id and coexist(track, other):
            reach = other.time[[0, -1]] + [-MAX_LOST_S, MAX_LOST_S]
            frames = slice(*np.searchsorted(track.time, reach))
            x, y, size = (
                np.interp(track.time[frames], other.time, values)
                for values in (*other.centre.T, other.size)
            )
            distance = norm(np.column_stack([x, y]) - track.centre[frames]) / track.size[frames]
            is_near[frames] |= (distance < NEAR) & (MAX_SIZE_RATIO * size > track.size[frames])
    return is_near


def _trim_cuts(
    person: list[ColouredTracklet], tracks: dict[int, ColouredTracklet]
) -> list[Tracklet]:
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
    trimmed: list[Tracklet] = []
    for piece in joined:
        whole, margin_s = tracks[piece.track_id].rows, min(_SWITCH_S / 2, piece.duration / 4)
        first = piece.time[0] + margin_s * (piece.rows.start > whole.start)
        last = piece.time[-1] - margin_s * (piece.rows.stop < whole.stop)
        start, stop = np.searchsorted(piece.time, first, "right"), np.searchsorted(piece.time, last)
        trimmed.append(piece.select_frames(slice(start - 1, stop + 1)))
    return trimmed
