"""Tracking the people in another tool's keypoints. Each row is a detection with its pose."""

from collections import defaultdict
from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Person, Size, Values
from flowpose.errors import check
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.tracking.association import BoxTrack, is_duplicate, match_boxes
from flowpose.tracking.boxes import box_centre, box_size, enclose
from flowpose.tracking.colours import BODY_PARTS
from flowpose.tracking.identity import Tracklet
from flowpose.tracking.prominence import measure_motion, measure_prominence
from flowpose.tracking.selection import is_spectator, select_people
from flowpose.types.estimates import Detections

# The motion is measured over this time, because keypoints jitter from frame to frame.
_MOTION_S = 0.3
# Without colours, a lost track could take anybody. So longer gaps are closed only at the end.
_MAX_LOST_S = 0.25

_Keypoints = Float[np.ndarray, "n K 2"]  # px; NaN if they were not detected


def track_keypoints(
    detections: Detections, used: range, video: VideoInfo
) -> tuple[list[Detections], tuple[int, ...]]:
    """Group the rows by person. If no frame has several rows, all are of one person.

    Args:
        detections: Keypoints in px and frame numbers of the video.
        used: The numbers of the frames that are used. Only this part of the video counts.

    Returns:
        The rows of each person, the most prominent first, and the numbers of the spectators.
    """
    # A person's rows may end before the video does.
    detections, frames = replace(detections, n_frames=None), detections.frames
    rows = np.flatnonzero((frames >= used[0]) & (frames <= used[-1]) & detections.detected.any(1))
    part = detections.select_rows(rows[np.argsort(frames[rows], kind="stable")])
    if not len(part.crowded_frames):
        return [detections], ()
    keypoints, time = mask_points(part.points, part.detected), part.frames / video.fps
    tracks = _associate(keypoints, time, video.size)
    tracklets = [
        _make_tracklet(i, keypoints[rows], time[rows], video.size) for i, rows in tracks.items()
    ]
    people = select_people(tracklets, float(np.ptp(time)))
    rows_by_person = [
        np.concatenate([tracks[t.track_id][t.rows] for t in own.tracklets]) for own in people
    ]
    spectators = tuple(n for n, own in enumerate(people, 1) if is_spectator(own, people[0]))
    return list(map(part.select_rows, rows_by_person)), spectators


def follow_person(
    detections: Detections, person: Person, used: range, video: VideoInfo
) -> tuple[Detections, int]:
    """Select one person of `track_keypoints`, by their number or as the `largest`.

    Returns:
        The person's rows, and the number of people.

    Raises:
        InputError: There is no such person.
    """
    people, _ = track_keypoints(detections, used, video)
    number, problem = (
        1 if person == "largest" else int(person),
        f"{detections.source} has {len(people)}",
    )
    check(number <= len(people), f"person: {person}", problem, "the main person has the number 1")
    return people[number - 1], len(people)


def _associate(keypoints: _Keypoints, time: Values, image_size: Size) -> dict[int, np.ndarray]:
    """Link rows that are in the order of time (s). Return the rows of each track by its ID."""
    boxes, (times, starts) = enclose(keypoints, image_size), np.unique(time, return_index=True)
    sizes, tracks, history = (
        box_size(boxes),
        dict[int, BoxTrack](),
        defaultdict[int, list[int]](list),
    )
    frames = np.split(np.arange(len(time)), starts[1:])
    intervals_s = np.diff(times, prepend=times[0])
    max_lost_s = _MAX_LOST_S + np.median(intervals_s)
    for elapsed_s, frame_rows in zip(intervals_s, frames, strict=True):
        rows = _drop_duplicates(frame_rows, keypoints, sizes)
        for track in tracks.values():
            track.predict(elapsed_s)
        tracks = {i: track for i, track in tracks.items() if track.lost_s <= max_lost_s}
        matches = match_boxes(tracks, list(boxes[rows]))
        for n, row in enumerate(rows):
            track_id = matches.get(n, len(history))
            tracks.setdefault(track_id, BoxTrack(boxes[row])).correct(boxes[row])
            history[track_id].append(row)
    return {track_id: np.array(rows) for track_id, rows in history.items()}


def _drop_duplicates(rows: np.ndarray, keypoints: _Keypoints, sizes: Values) -> list[int]:
    """Of several rows that show one person, keep the most complete one."""
    kept: list[int] = []
    for row in sorted(rows.tolist(), key=lambda row: -is_finite(keypoints[row]).sum()):
        if not any(is_duplicate(keypoints[row], keypoints[k], float(sizes[k])) for k in kept):
            kept.append(row)
    return kept


def _make_tracklet(track_id: int, keypoints: _Keypoints, time: Values, size: Size) -> Tracklet:
    boxes, n = enclose(keypoints, size), len(time)
    later = np.searchsorted(time, time + _MOTION_S).clip(max=n - 1)
    elapsed_s = np.maximum(time[later] - time, _MOTION_S)[:, None, None]
    motion = measure_motion((keypoints[later] - keypoints) / elapsed_s, boxes)
    return Tracklet(
        track_id,
        rows=range(n),
        time=time,
        centre=box_centre(boxes),
        size=box_size(boxes),
        motion=motion,
        prominence=measure_prominence(boxes, motion, size),
        colours=np.full((n, len(BODY_PARTS), 3), np.nan),
        slip=np.zeros(n),
        scores=np.ones(n),
    )
