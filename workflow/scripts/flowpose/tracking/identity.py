"""Who is who: cutting tracks that may have gone over to somebody else, and linking the pieces.

Where two people overlap, the landmark network may slide from one to the other. There are three
signs of that: the joints do not move with the flow of their pixels, the colours change, and
somebody of a similar size is near. Each also happens alone, so a track is cut where two of them
come together.

Fast motion alone is no such sign, although the flow loses a blurred body. So if the colours stay
the same, the flow counts only where it also leads back, and not in a jump.

The pieces are then linked by their colours, like the tracks of somebody who leaves and comes back.
If a track has the same person and the same colours before, in and after a cut, the cut is undone.
"""

from copy import copy
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import RgbImage, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import norm

# The parts of the body whose colours are compared, each as two lines between joints. Left and right
# are pooled, so that the direction of view matters little.
BODY_PARTS = np.array(
    [
        METRO_14.bones("r_shoulder l_hip", "l_shoulder r_hip"),
        METRO_14.bones("r_shoulder r_elbow", "l_shoulder l_elbow"),
        METRO_14.bones("r_hip r_knee", "l_hip l_knee"),
        METRO_14.bones("r_knee r_ankle", "l_knee l_ankle"),
    ]
)
# The colours are sampled at these fractions of each line. The ends may be beside the body.
_SAMPLE_FRACTIONS = np.linspace(0.25, 0.75, 5)[:, None]
# A part counts if it was in the image in at least this fraction of the frames.
_MIN_SEEN_FRACTION = 0.25
# The weights of lightness and of the two colour axes of CIELAB. Shadows change the lightness.
_LAB_WEIGHTS = (0.5, 1, 1)
# Two tracks may be of one person if their parts differ by less than this on average, in CIELAB.
# In 13 videos, one person differed by up to 6 over time, and by 4 to 13 between cameras on opposite
# sides. Two people mostly differed by more than 15, but by only 4 if both wore dark clothes.
_MAX_COLOUR_DIFFERENCE = 12
# Of two people who look like a track, one is chosen only if the other differs by this much more.
_COLOUR_MARGIN = 5
# A look-alike who was seen for a smaller fraction of another one's time, and elsewhere, is no
# rival. It may be a passer-by, or a reflection.
_MIN_RIVAL_FRACTION = 0.5
# Nobody moves faster than this while they are not seen. It is about 5 m/s.
_MAX_SPEED_RADII_PER_S = 6

# It takes the network about this long to slide from one person to another.
_SWITCH_S = 0.5
# In this time, the trunk of a lone person strays from its flow by up to 0.1 radii. A track that
# changes its person strays by 0.25 and more.
_MAX_SLIP_RADII = 0.18
# A fast person may stray by this fraction of the way.
_MAX_SLIP_FRACTION = 0.25
# The flow has lost a joint if its forward-backward error is larger than this. Where a track slides
# to another person, the flow stays on the first one, and its error is mostly below 0.01 radii.
_MAX_FB_ERROR_RADII = 0.03
# A jump is over after this time.
_JUMP_S = 1.0
# Colours are compared between this long before and after a frame.
_COLOUR_WINDOW_S = 1.0
# Somebody is near if their hips are within this distance,
_NEAR_RADII = 0.7
# or were there this long before or after: the person behind is often not found.
_NEAR_S = 1.0
# The network does not slide to somebody who is smaller by more than this factor.
_MAX_SIZE_RATIO = 1.6
# The two people who have crossed come out again within this time and this distance.
_CROSSING_S = 4.0
_CROSSING_RADII = 1.5

Colours = Float[np.ndarray, "4 3"]  # of the BODY_PARTS in weighted CIELAB; NaN if not seen
_Mask = Bool[np.ndarray, "n"]  # of the frames of a tracklet


@dataclass(frozen=True)
class Tracklet:
    """What is needed to tell whose track it is, in n frames.

    Attributes:
        track_id: The track of the tracker that it belongs to.
        rows: Which of that track's frames it has.
        shot: The number of scene cuts before it.
        time: The time of each frame, s, shape (n,).
        hips: Their middle, px, shape (n, 2).
        radius: The size of the person, px, shape (n,).
        prominence: How large and central the person is, shape (n,); see `measure_prominence`.
        colours: The result of `sample_colours`, shape (n, 4, 3).
        slip: The result of `measure_slip`, px, shape (n, 2).
        fb_error: The flow's forward-backward error at the `TRUNK` on the way out of each frame, px,
            shape (n, 6); NaN where unknown.
        is_cut: Whether it ends where somebody else is in the way.
    """

    track_id: int
    rows: range
    shot: int
    time: Values
    hips: Float[np.ndarray, "n 2"]
    radius: Values
    prominence: Values
    colours: Float[np.ndarray, "n 4 3"]
    slip: Float[np.ndarray, "n 2"]
    fb_error: Float[np.ndarray, "n 6"]
    is_cut: bool = False

    @property
    def duration(self) -> float:
        """The time from its first frame to its last, s."""
        return float(self.time[-1] - self.time[0])

    def select_frames(self, frames: slice) -> "Tracklet":
        """Cut out the piece with these frames."""
        names = "rows", "time", "hips", "radius", "prominence", "colours", "slip", "fb_error"
        return replace(self, **{name: copy(getattr(self, name)[frames]) for name in names})


class Identity(NamedTuple):
    """One person.

    Attributes:
        tracklets: Their pieces of tracks, in the order of time.
        ends_at_crossing: Whether they go on after the last one, but cannot be told from another.
    """

    tracklets: list[Tracklet]
    ends_at_crossing: bool

    @property
    def prominence(self) -> Values:
        """How large and central the person is in each of their frames."""
        return np.concatenate([tracklet.prominence for tracklet in self.tracklets])


def sample_colours(image: RgbImage, joints: Float[np.ndarray, "14 2"]) -> Colours:
    """Measure the colours of a person, whose METRO_14 joints are in px of the RGB image.

    Returns:
        The median colour of each of the `BODY_PARTS`; NaN if it is not wholly in the image.
    """
    starts, ends = np.moveaxis(joints[BODY_PARTS], 2, 0)[..., None, :]
    points = (starts + _SAMPLE_FRACTIONS * (ends - starts)).reshape(len(BODY_PARTS), -1, 2).round()
    inside = points.clip(0, np.array(image.shape[1::-1]) - 1)
    x, y = np.moveaxis(inside.astype(int), -1, 0)
    colours = np.median(cv2.cvtColor(image[y, x] / np.float32(255), cv2.COLOR_RGB2Lab), axis=1)
    return np.where((inside == points).all((1, 2))[:, None], colours * _LAB_WEIGHTS, np.nan)


def measure_slip(
    trunk: Float[np.ndarray, "n 6 2"], flow: Float[np.ndarray, "n steps 6 2"], steps: np.ndarray
) -> Float[np.ndarray, "n 2"]:
    """Measure how far the motion of a trunk differs from the flow of its pixels.

    The flow is reliable there: these joints are slow, and their surroundings move with them.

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
    slip = np.ma.median(np.ma.masked_invalid(np.diff(trunk, axis=0) - followed), axis=1).filled(0)
    return np.vstack([[0, 0], np.where(is_bridged[:, None], slip, np.inf)])


def identify_people(tracks: list[Tracklet]) -> list[Identity]:
    """Cut the tracks where they may change their person, and group the pieces by person.

    Args:
        tracks: All tracks of a video, without the false positives.

    Returns:
        The people. Frames in which a track may be of either of two people belong to nobody.
    """
    pieces = []
    for track in tracks:
        is_crowded = _is_crowded(track, tracks)
        for frames in find_runs(~_find_switches(track, is_crowded)):
            piece, crowded = track.select_frames(frames), is_crowded[frames]
            if piece.duration < _SWITCH_S and piece.rows != track.rows:
                continue
            # Where people overlap, each has some of the other's colours.
            if 1 - crowded.mean() > _MIN_SEEN_FRACTION:
                piece.colours[crowded] = np.nan
            # A track also ends if the person stays hidden behind somebody who is still seen.
            later = [other for other in tracks if other.time[-1] > piece.time[-1] + _SWITCH_S]
            is_hidden = crowded[-1] and _is_crowded(piece, later)[-1]
            pieces.append(replace(piece, is_cut=bool(is_hidden or frames.stop < len(track.time))))
    by_id = {track.track_id: track for track in tracks}
    return [_undo_cuts(person, by_id, pieces) for person in link_tracklets(pieces)]


def link_tracklets(tracklets: list[Tracklet]) -> list[Identity]:
    """Group the tracklets of each person. People are in the order of their first frames.

    A tracklet continues an earlier one of the same shot if the person could have got there in time,
    and has the same colours. If that holds for several people, it is of a new one: a second number
    does less harm than an identity switch.
    """
    people: list[list[Tracklet]] = []
    looks: list[list[Colours]] = []
    mixed_up = set()
    for tracklet in sorted(tracklets, key=lambda tracklet: tracklet.time[0]):
        look = _summarise(tracklet.colours)
        differences = {
            n: min(_compare(look, other) for other in looks[n])
            for n, person in enumerate(people)
            if _can_follow(person[-1], tracklet)
        }
        best = min(differences.values(), default=np.inf)
        limit = best + _COLOUR_MARGIN if best < _MAX_COLOUR_DIFFERENCE else 0
        seen_s = {
            n: sum(t.duration for t in people[n]) for n, d in differences.items() if d < limit
        }
        crossed = [n for n in seen_s if _ends_near(people[n][-1], tracklet)]
        min_seen_s = _MIN_RIVAL_FRACTION * max(seen_s.values(), default=0)
        matches = [n for n in seen_s if seen_s[n] >= min_seen_s or n in crossed]
        if len(matches) == 1:
            people[matches[0]].append(tracklet)
            looks[matches[0]].append(look)
            mixed_up.discard(matches[0])
        else:
            mixed_up.update(crossed)
            people.append([tracklet])
            looks.append([look])
    return [Identity(person, n in mixed_up or person[-1].is_cut) for n, person in enumerate(people)]


def _undo_cuts(person: Identity, tracks: dict[int, Tracklet], pieces: list[Tracklet]) -> Identity:
    """Give a person back the frames that were cut out of their tracks, if these have their colours.

    Args:
        tracks: The whole tracks by their IDs.
        pieces: The pieces of all people.
    """

    def belong_to(piece: Tracklet, gap: range) -> bool:
        is_taken = any(p.track_id == piece.track_id and p.rows.start in gap for p in pieces)
        look, colours = _summarise(piece.colours), tracks[piece.track_id].colours
        differences = (_compare(colours[t], look) for t in gap)
        return not is_taken and max(differences, default=0) < _MAX_COLOUR_DIFFERENCE

    first, last = person.tracklets[0], person.tracklets[-1]
    start = 0 if belong_to(first, range(first.rows.start)) else first.rows.start
    joined = []
    for piece, following in pairwise(person.tracklets):
        gap = range(piece.rows.stop, following.rows.start)
        if following.track_id != piece.track_id or not belong_to(piece, gap):
            joined.append(tracks[piece.track_id].select_frames(slice(start, piece.rows.stop)))
            start = following.rows.start
    rest = range(last.rows.stop, len(tracks[last.track_id].rows))
    goes_on = bool(rest) and belong_to(last, rest)
    stop = rest.stop if goes_on else rest.start
    joined.append(tracks[last.track_id].select_frames(slice(start, stop)))
    return Identity(joined, person.ends_at_crossing and not goes_on)


def _find_switches(track: Tracklet, is_crowded: _Mask) -> _Mask:
    """Return the frames in which a track may go over to somebody else."""
    time = track.time
    slips = _find_slips(track, track.slip)
    changes = np.zeros(len(time), bool)
    for t in np.flatnonzero(slips | is_crowded):
        start, end = np.searchsorted(time, time[t] + np.array([-1, 1]) * _COLOUR_WINDOW_S)
        if min(time[t] - time[0], time[-1] - time[t]) >= _SWITCH_S and start < t:
            before, after = _summarise(track.colours[start:t]), _summarise(track.colours[t:end])
            changes[t] = _MAX_COLOUR_DIFFERENCE < _compare(before, after) < np.inf

    is_lost = track.fb_error > _MAX_FB_ERROR_RADII * track.radius[:, None]
    is_blurred = np.append(False, is_lost[:-1].mean(1) >= 0.5)
    sure_slip = np.where(is_blurred[:, None] & np.isfinite(track.slip), 0, track.slip)
    slips_surely = _find_slips(track, sure_slip)
    slips_sideways = _find_slips(track, sure_slip[:, :1])

    switches = changes.copy()
    for run in find_runs(slips):
        is_jump = not slips_sideways[run].any() and _returns_to_its_height(track, run)
        is_fast_motion = is_jump or not slips_surely[run].any()
        switches[run] |= changes[run].any() or (is_crowded[run].any() and not is_fast_motion)
    return switches


def _find_slips(track: Tracklet, slip: Float[np.ndarray, "n axes"]) -> _Mask:
    """Return the frames around which a slip adds up to too much, and those after a long gap."""
    time = track.time
    first, stop = (np.searchsorted(time, time + lag * _SWITCH_S / 2) for lag in (-1, 1))
    is_gap = np.isinf(slip[:, 0])
    sums = np.pad(np.where(is_gap[:, None], 0, slip).cumsum(0), ((1, 0), (0, 0)))
    way = norm(track.hips[stop - 1] - track.hips[first])
    max_slip = np.maximum(_MAX_SLIP_RADII * track.radius, _MAX_SLIP_FRACTION * way)
    return (norm(sums[stop] - sums[first]) > max_slip) | is_gap


def _returns_to_its_height(track: Tracklet, run: slice) -> bool:
    """Tell whether the hips are as high at some time after these frames as before them."""
    start, stop = np.searchsorted(track.time, track.time[run][[0, -1]] + [-_JUMP_S, _JUMP_S])
    before, after = track.hips[start : run.start + 1, 1], track.hips[run.stop - 1 : stop, 1]
    distance = np.abs(np.subtract.outer(before, after)).min()
    return bool(distance < _MAX_SLIP_RADII / 2 * track.radius[run.start])


def _is_crowded(track: Tracklet, tracks: list[Tracklet]) -> _Mask:
    """Return in which frames of a track another person is near it, or was last or first seen."""
    is_near = np.zeros(len(track.time), bool)
    for other in tracks:
        # A track that only follows this one may be of the same person.
        coexists = other.time[0] <= track.time[-1] and track.time[0] <= other.time[-1]
        if other.track_id == track.track_id or not coexists:
            continue
        frames = slice(*np.searchsorted(track.time, other.time[[0, -1]] + [-_NEAR_S, _NEAR_S]))
        time = track.time[frames]
        after = np.searchsorted(other.time, time)
        for nearest in (after.clip(max=len(other.time) - 1), (after - 1).clip(0)):
            is_recent = np.abs(other.time[nearest] - time) <= _NEAR_S
            distance = norm(other.hips[nearest] - track.hips[frames])
            radius = track.radius[frames]
            is_large = _MAX_SIZE_RATIO * other.radius[nearest] > radius
            is_near[frames] |= is_recent & is_large & (distance < _NEAR_RADII * radius)
    return is_near


def _can_follow(earlier: Tracklet, later: Tracklet) -> bool:
    """Tell whether a person can get from the end of one tracklet to the start of another."""
    gap_s, distance_radii = _measure_gap(earlier, later)
    is_reachable = gap_s > 0 and distance_radii <= _MAX_SPEED_RADII_PER_S * gap_s
    return later.shot == earlier.shot and is_reachable


def _ends_near(earlier: Tracklet, later: Tracklet) -> bool:
    """Tell whether a tracklet ends shortly before another starts, at about the same place."""
    gap_s, distance_radii = _measure_gap(earlier, later)
    return gap_s < _CROSSING_S and distance_radii < _CROSSING_RADII


def _measure_gap(earlier: Tracklet, later: Tracklet) -> tuple[float, float]:
    """Return the time in s and the distance in radii from one tracklet to the next."""
    distance = norm(later.hips[0] - earlier.hips[-1]) / earlier.radius[-1]
    return float(later.time[0] - earlier.time[-1]), float(distance)


def _summarise(colours: Float[np.ndarray, "n 4 3"]) -> Colours:
    """Return the median colour of each part that was often in the image."""
    look = np.full(colours.shape[1:], np.nan)
    for part, is_seen in enumerate(np.isfinite(colours[..., 0]).T):
        if is_seen.mean() >= _MIN_SEEN_FRACTION:
            look[part] = np.median(colours[is_seen, part], axis=0)
    return look


def _compare(first: Colours, second: Colours) -> float:
    """Return the mean difference of the parts that two looks share; infinite if there are none."""
    differences = norm(first - second)
    return float(np.nanmean(differences)) if np.isfinite(differences).any() else np.inf
