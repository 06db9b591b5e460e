"""Tracking and numbering the people in another tool's keypoints.

Each row is one detection with its pose. Rows that have the same ID of the tool are of one person.
Only the rows without an ID are tracked here, by their boxes.
"""

from collections import defaultdict
from dataclasses import replace
from itertools import count

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Values
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.video.frame_selection import MIN_FRAMES
from flowpose.tracking.association import BoxTrack, is_duplicate, match_boxes
from flowpose.tracking.boxes import box_centre, box_size
from flowpose.tracking.colours import BODY_PARTS
from flowpose.tracking.identity import SAME_PLACE, Identity, Tracklet
from flowpose.tracking.prominence import (
    MIN_MOTION,
    CameraMotion,
    measure_motion,
    measure_prominence,
    measure_travel,
    measure_velocity,
)
from flowpose.tracking.selection import (
    describe_people,
    number_across_shots,
    rank_people,
    select_people,
)
from flowpose.types.people import People

# Without colours, a lost track could take anybody. So longer gaps are closed only at the end.
_MAX_LOST_S = 0.25

_Keypoints = Float[np.ndarray, "n K 2"]  # px; NaN if they were not detected


def split_shots(people: People, header: FramesHeader) -> list[tuple[Indices, float]]:
    """List the indices of the rows and the duration in s of each shot that has any rows."""
    shots = []
    for shot in header.split_at_cuts():
        first, last = header.index[[shot[0], shot[-1]]]
        rows = np.arange(*np.searchsorted(people.frames, [first, last + 1]))
        shots += [(rows, float(np.ptp(header.time[shot])))] if len(rows) else []
    return shots


def track_keypoints(shot: People, searched_s: float) -> Indices:
    """Group the rows of one shot by person.

    Args:
        shot: The rows of the shot. Their `tool_ids` are believed.
        searched_s: The duration of the shot, s.

    Returns:
        A label from 1 for the person of each row, shape (n,). False detections have the label 0.
    """
    labels, is_alone = np.zeros(len(shot.frames), int), np.diff(shot.frames).all()
    if is_alone and (shot.tool_ids is None or not shot.confidence.any()):
        return labels + 1
    if not shot.confidence.any():
        return labels
    ids = [""] * len(labels) if shot.tool_ids is None else shot.tool_ids.tolist()
    tracks = _associate(shot, ids)
    tracklets = [_make_tracklet(i, shot.select_rows(rows)) for i, rows in enumerate(tracks)]
    for label, person in enumerate(select_people(tracklets, searched_s), 1):
        for tracklet in person.tracklets:
            labels[tracks[tracklet.track_id][tracklet.rows]] = label
    # A lone person keeps the frames in which the detector has erred. The join marks these frames.
    is_one_person = is_alone and len(set(ids) - {""}) < 2 and not _changes_place(shot, labels)
    return np.ones_like(labels) if is_one_person else labels


def _changes_place(shot: People, labels: Indices) -> bool:
    """Tell whether one track ends, and the next one begins somewhere else.

    A track also ends if a table hides half of its person, as the box then shrinks on the spot.
    """
    boxes, is_change = shot.boxes[labels > 0], np.diff(labels[labels > 0]) != 0
    sizes = np.maximum(box_size(boxes[:-1]), box_size(boxes[1:]))
    return bool((norm(np.diff(box_centre(boxes), axis=0)) > SAME_PLACE * sizes)[is_change].any())


def rank_tracks(people: People, header: FramesHeader, camera: CameraMotion | None = None) -> People:
    """Number tracked people by the rules of flowpose's own tracker, and find the spectators.

    Args:
        people: Rows within the shots of the header, with any labels of their people as `numbers`.
        header: The frames that are used.
        camera: The motion of the background in these frames. Without it, only the motion of the
            limbs counts.
    """
    ranked_shots = []
    for rows, searched_s in split_shots(people, header):
        shot = people.select_rows(rows)
        tracks = {int(n): shot.select_rows(shot.numbers == n) for n in np.unique(shot.numbers)}
        found = [Identity([_make_tracklet(n, track, camera)]) for n, track in tracks.items()]
        ranked = rank_people(found, searched_s)
        places = {person.tracklets[0].track_id: n for n, person in enumerate(ranked, 1)}
        numbers = np.array([places[label] for label in shot.numbers.tolist()])
        ranked_shots.append(replace(shot, numbers=numbers, **describe_people(ranked, searched_s)))
    return replace(people, **number_across_shots(ranked_shots))


def _associate(shot: People, ids: list[str]) -> list[Indices]:
    """Link the rows of a shot from frame to frame, and return the rows of each track.

    A row with an ID joins the track of that ID. A row without one joins the nearest track that has
    no row in its frame. So it fills a gap in which the tool has lost the ID.
    """
    keypoints, boxes, sizes = shot.keypoints, shot.boxes, box_size(shot.boxes)
    detected = np.flatnonzero(is_finite(keypoints).any(1))
    times, starts = np.unique(shot.frames[detected] / shot.header.video.fps, return_index=True)
    intervals_s = np.diff(times, prepend=times[0])
    max_lost_s = _MAX_LOST_S + np.median(intervals_s)
    # The tracks of the tool's IDs have negative keys.
    keys, new_keys = {name: -n for n, name in enumerate(sorted(set(ids) - {""}), 1)}, count()
    tracks, history = dict[int, BoxTrack](), defaultdict[int, list[int]](list)
    for elapsed_s, frame_rows in zip(intervals_s, np.split(detected, starts[1:]), strict=True):
        rows = _drop_duplicates(frame_rows, keypoints, sizes, ids)
        for track in tracks.values():
            track.predict(elapsed_s)
        tracks = {i: track for i, track in tracks.items() if track.lost_s <= max_lost_s}
        given = {row: keys[ids[row]] for row in rows if ids[row]}
        free = {i: track for i, track in tracks.items() if i not in given.values()}
        unmatched = [row for row in rows if given.get(row) not in tracks]
        matches = {unmatched[n]: i for n, i in match_boxes(free, list(boxes[unmatched])).items()}
        for row in rows:
            match = matches[row] if row in matches else next(new_keys)
            key = given.get(row, match)
            # A tool may give an ID only after some frames. The person's earlier rows join it.
            if key < 0 <= match and row in matches:
                earlier, own = shot.frames[history[match][0]], shot.frames[history[key][-1:]]
                if (own < earlier).all():
                    history[key] += history.pop(match)
                    tracks[key] = tracks.pop(match)
            tracks.setdefault(key, BoxTrack(boxes[row])).correct(boxes[row])
            history[key].append(row)
    return [np.array(rows) for rows in history.values()]


def _drop_duplicates(
    rows: np.ndarray, keypoints: _Keypoints, sizes: Values, ids: list[str]
) -> list[int]:
    """Of several rows that show one person, keep the most complete one. Different IDs all stay."""
    kept: list[int] = []
    for row in sorted(rows.tolist(), key=lambda n: (not ids[n], -is_finite(keypoints[n]).sum())):
        if ids[row]:
            is_known = any(ids[k] == ids[row] for k in kept)
        else:
            is_known = any(is_duplicate(keypoints[row], keypoints[k], sizes[k]) for k in kept)
        if not is_known:
            kept.append(row)
    return kept


def _make_tracklet(track_id: int, track: People, camera: CameraMotion | None = None) -> Tracklet:
    """Measure the size, the motion and the prominence of the person in the rows of one track."""
    # A pose without keypoints has no box. Its prominence then only counts its frames.
    boxes, n, video = np.nan_to_num(track.boxes), len(track.frames), track.header.video
    time = track.frames / video.fps
    # The tracker measures these joints, too. The many points of a face would dilute the motion.
    keypoints = convert_joints(track.keypoints, track.skeleton, METRO_14)
    motion = measure_motion(measure_velocity(keypoints, time), boxes)
    if camera and n > 1:
        motion = np.maximum(motion, measure_travel(np.diff(keypoints, axis=0), time, boxes, camera))
    tool_id = track.get_tool_id(int(track.numbers[0]))
    return Tracklet(
        track_id,
        rows=range(n),
        time=time,
        centre=box_centre(boxes),
        size=box_size(boxes),
        motion=motion,
        moves=motion > MIN_MOTION,
        prominence=measure_prominence(boxes, motion, video.size),
        colours=np.full((n, len(BODY_PARTS), 3), np.nan),
        slip=np.zeros(n),
        scores=np.ones(n),
        is_detected=bool(tool_id) and n >= MIN_FRAMES,
        tool_id=tool_id,
    )
