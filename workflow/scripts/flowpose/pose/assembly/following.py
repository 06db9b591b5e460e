"""Following one person through another tool's keypoints of several people.

Our own tracker also has the images. Here, only positions and sizes tell who is who. Detections in
nearby frames are linked to tracks, and tracks that follow one another are joined to people.
"""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Person, Values
from flowpose.errors import check
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.pose.assembly.plausibility import MIN_SEGMENT_S, compute_max_shift
from flowpose.tracking.prominence import measure_prominence
from flowpose.types.estimates import Detections

# A track ends if its person is not detected for longer than this.
_MAX_GAP_S = 0.25
# A track that was not seen for a while is a worse match, by this many heights per second.
_GAP_COST_PER_S = 0.3
# So is a detection that lacks the keypoints of a track, by up to this many heights.
_FRAGMENT_COST = 0.1
# Detections in one frame that are nearer to each other than this, in heights, are of one person.
_DUPLICATE_DISTANCE = 0.1
# A detection or a track is of somebody else if it is larger or smaller by this factor.
_MAX_SIZE_RATIO = 1.6

_Indices = Int[np.ndarray, "_"]  # of rows


@dataclass(frozen=True)
class _Rows:
    """The detections, in the order of time.

    Attributes:
        time: In s, shape (n,).
        points: The keypoints in px, shape (n, K, 2); NaN if they were not detected.
        heights: The longer side of each one's bounding box, px, shape (n,).
    """

    time: Values
    points: Float[np.ndarray, "n K 2"]
    heights: Values


def follow_person(
    detections: Detections, person: Person, used: range, video: VideoInfo
) -> tuple[Detections, int]:
    """Select the detections of one person.

    As in our own tracks, people are numbered from 1 by the sum of their prominence in all frames.

    Args:
        detections: Keypoints in px and frame numbers of the video.
        person: The person's number, or `largest`.
        used: The numbers of the frames that are used. Only this part of the video counts.

    Returns:
        The person's rows, and the number of people. If no frame has several people, all rows are
        of one person.

    Raises:
        InputError: There is no such person.
    """
    frames = detections.frames
    is_in_part = (frames >= used[0]) & (frames <= used[-1]) & detections.detected.any(1)
    indices = np.flatnonzero(is_in_part)
    part = detections.select_rows(indices[np.argsort(frames[indices], kind="stable")])
    people = []
    if len(part.crowded_frames):
        points = mask_points(part.points, part.detected)
        rows = _Rows(part.frames / video.fps, points, _measure_heights(points, part.detected))
        prominence = measure_prominence(points, part.detected, video.size)
        people = _join_tracks(_link_rows(rows), rows)
        people.sort(key=lambda person_rows: -prominence[person_rows].sum())

    number, n_people = 1 if person == "largest" else int(person), max(len(people), 1)
    problem = f"{detections.source} has {n_people}"
    check(number <= n_people, f"person: {person}", problem, "the main person has the number 1")
    followed = part.select_rows(people[number - 1]) if people else detections
    # The person's rows may end before the video does.
    return replace(followed, n_frames=None), n_people


def _link_rows(rows: _Rows) -> list[_Indices]:
    """Link the rows to tracks, frame by frame. The most similar pairs are linked first."""
    times, starts = np.unique(rows.time, return_index=True)
    # Some files have only every n-th frame.
    interval = np.median(np.diff(times)) if len(times) > 1 else 0
    max_gap = max(_MAX_GAP_S, 1.5 * interval)
    tracks: list[list[int]] = []
    active: list[list[int]] = []
    for time, new in zip(times, np.split(np.arange(len(rows.time)), starts[1:]), strict=True):
        active = [track for track in active if time - rows.time[track[-1]] <= max_gap]
        costs = _compute_costs(np.array([track[-1] for track in active], int), new, rows)
        taken = []
        while np.isfinite(costs).any():
            n, m = np.unravel_index(costs.argmin(), costs.shape)
            active[n].append(new[m])
            taken.append(new[m])
            costs[n] = costs[:, m] = np.inf
        for row in sorted(set(new) - set(taken), key=lambda row: -rows.heights[row]):
            # A duplicate would start a track that competes with the person's own.
            distances = _measure_distances(np.array(taken, int), np.array([row]), rows)
            if not (distances < _DUPLICATE_DISTANCE).any():
                tracks.append([int(row)])
                active.append(tracks[-1])
                taken.append(row)
    return [np.array(track) for track in tracks]


def _compute_costs(last: _Indices, new: _Indices, rows: _Rows) -> Float[np.ndarray, "n m"]:
    """Rate how badly each new row continues each track, given its last row; inf if it cannot."""
    distances = _measure_distances(last, new, rows)
    gaps = rows.time[new] - rows.time[last, None]
    had, has = is_finite(rows.points[last, None]), is_finite(rows.points[new])
    costs = distances + _GAP_COST_PER_S * gaps + _FRAGMENT_COST * (had & ~has).mean(-1)
    # Sizes are compared on the keypoints that both rows have, because either may be a fragment.
    old_sizes = _measure_heights(rows.points[last, None], had & has)
    ratios = _measure_heights(rows.points[new], had & has) / old_sizes
    has_same_size = np.maximum(ratios, 1 / ratios) <= _MAX_SIZE_RATIO
    return np.where(has_same_size & (distances <= compute_max_shift(gaps)), costs, np.inf)


def _measure_heights(points: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Measure the longer side of the box around the keypoints (..., K, 2) of a mask, px."""
    lowest = np.where(mask[..., None], points, np.inf).min(-2)
    highest = np.where(mask[..., None], points, -np.inf).max(-2)
    return np.asarray((highest - lowest).max(-1).clip(min=1))


def _measure_distances(first: _Indices, second: _Indices, rows: _Rows) -> Float[np.ndarray, "n m"]:
    """Measure the mean distance of the keypoints that two rows share, in heights; inf if none."""
    distances = norm(rows.points[first, None] - rows.points[second])
    n_shared = np.isfinite(distances).sum(-1)
    heights = np.maximum(rows.heights[first, None], rows.heights[second])
    means = np.nansum(distances, axis=-1) / n_shared.clip(min=1)
    return np.where(n_shared > 0, means / heights, np.inf)


def _join_tracks(tracks: list[_Indices], rows: _Rows) -> list[_Indices]:
    """Join the tracks to people, and return the rows of each."""

    def sum_sizes(track: _Indices) -> float:
        return float(rows.heights[track].sum())

    # A short track is probably a false detection, unless there are no others.
    lasting = [track for track in tracks if np.ptp(rows.time[track]) >= MIN_SEGMENT_S] or tracks
    people: list[list[_Indices]] = []
    for track in sorted(lasting, key=sum_sizes, reverse=True):
        distances = [_measure_detour(person, track, rows) for person in people]
        if np.isfinite(distances).any():
            people[np.argmin(distances)].append(track)
        else:
            people.append([track])
    return [np.sort(np.concatenate(person)) for person in people]


def _measure_detour(person: list[_Indices], track: _Indices, rows: _Rows) -> float:
    """Measure how far a track is from a person's tracks before and after it, in heights.

    Returns:
        The mean of the two distances; inf if the track cannot be of this person.
    """
    before = [other for other in person if rows.time[other[-1]] < rows.time[track[0]]]
    after = [other for other in person if rows.time[other[0]] > rows.time[track[-1]]]
    if len(before) + len(after) < len(person):
        return np.inf
    pairs = []
    if before:
        pairs.append((max(before, key=lambda other: other[-1]), track))
    if after:
        pairs.append((track, min(after, key=lambda other: other[0])))
    return float(np.mean([_measure_gap(earlier, later, rows) for earlier, later in pairs]))


def _measure_gap(earlier: _Indices, later: _Indices, rows: _Rows) -> float:
    """Measure the distance between two tracks, in heights; inf if they are of two people."""
    # The rows next to a gap often show only a part of the person.
    end = earlier[rows.time[earlier] >= rows.time[earlier[-1]] - _MAX_GAP_S]
    start = later[rows.time[later] <= rows.time[later[0]] + _MAX_GAP_S]
    smaller, larger = sorted([rows.heights[end].max(), rows.heights[start].max()])
    distance = _measure_distances(end, start, rows).min()
    max_shift = compute_max_shift(rows.time[later[:1]] - rows.time[earlier[-1]]).item()
    is_same = larger <= _MAX_SIZE_RATIO * smaller and distance <= max_shift
    return float(distance) if is_same else np.inf
