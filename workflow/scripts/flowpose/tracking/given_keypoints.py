"""Tracking the people in another tool's keypoints. Each row is a detection with its pose."""

from collections import defaultdict

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Size, Values
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.vectors import is_finite
from flowpose.tracking.association import BoxTrack, is_duplicate, match_boxes
from flowpose.tracking.boxes import box_centre, box_size, enclose
from flowpose.tracking.colours import BODY_PARTS
from flowpose.tracking.identity import Tracklet
from flowpose.tracking.prominence import MIN_MOTION, measure_keypoint_motion, measure_prominence
from flowpose.tracking.selection import is_spectator, select_people

# Without colours, a lost track could take anybody. So longer gaps are closed only at the end.
_MAX_LOST_S = 0.25

_Keypoints = Float[np.ndarray, "n K 2"]  # px; NaN if they were not detected


def track_keypoints(
    keypoints: _Keypoints, frames: Indices, video: VideoInfo
) -> list[tuple[np.ndarray, bool]]:
    """Group the rows of a shot by person. If no frame has several rows, all are of one person.

    Args:
        keypoints: In px of the video, shape (n, K, 2); NaN where they were not detected.
        frames: The frame number of each row, ascending.

    Returns:
        For each person, the indices of their rows, and whether they are a spectator. The most
        prominent one is first. Rows of false detections belong to nobody.
    """
    if np.diff(frames).all():
        return [(np.arange(len(frames)), False)] if len(frames) else []
    rows = np.flatnonzero(is_finite(keypoints).any(1))
    keypoints, time = keypoints[rows], frames[rows] / video.fps
    tracks = _associate(keypoints, time, video.size)
    tracklets = [_make_tracklet(i, keypoints[n], time[n], video.size) for i, n in tracks.items()]
    people = select_people(tracklets, float(np.ptp(time)))
    return [
        (
            rows[np.concatenate([tracks[t.track_id][t.rows] for t in person.tracklets])],
            is_spectator(person, people[0]),
        )
        for person in people
    ]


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
    motion = measure_keypoint_motion(keypoints, time, boxes)
    return Tracklet(
        track_id,
        rows=range(n),
        time=time,
        centre=box_centre(boxes),
        size=box_size(boxes),
        motion=motion,
        moves=motion > MIN_MOTION,
        prominence=measure_prominence(boxes, motion, size),
        colours=np.full((n, len(BODY_PARTS), 3), np.nan),
        slip=np.zeros(n),
        scores=np.ones(n),
    )
