"""Track and number the people in 2D keypoints that another tool has estimated.

The input is a table of detections, each being one person's pose in one frame. Detections with the
same track ID from the other tool belong to one person. Detections without an ID are linked across
frames by their bounding boxes. The people are then numbered from 1, with large, central and moving
people first.
"""

from collections import defaultdict
from dataclasses import replace
from itertools import compress, count

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Values
from flowpose.estimates.identities.association import (
    BoxTrack,
    find_overlaps,
    is_duplicate,
    match_boxes,
)
from flowpose.estimates.identities.linking import SAME_PLACE, compare_positions, link_tracklets
from flowpose.estimates.identities.prominence import (
    MIN_MOTION,
    CameraMotion,
    measure_motion,
    measure_prominence,
    measure_travel,
    measure_velocity,
)
from flowpose.estimates.identities.ranking import (
    describe_people,
    number_across_shots,
    rank_people,
    select_people,
)
from flowpose.estimates.identities.tracklets import Identity, Tracklet
from flowpose.frames.frame_selection import MIN_FRAMES
from flowpose.geometry.boxes import box_centre, box_size
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.types.people import People

# Without an appearance descriptor, a lost track could match any person. So a track is deleted after
# this short time, and longer gaps are closed later, when the tracklets are linked.
_MAX_LOST_S = 0.25

_Keypoints = Float[np.ndarray, "n K 2"]  # px; NaN if they were not detected


def split_shots(people: People, header: FramesHeader) -> list[tuple[Indices, float]]:
    """Split the detections of a video by shot, that is, at the cuts of the video.

    Args:
        people: The detections, with one row per person and frame, sorted by frame.
        header: The numbers and timestamps of the frames selected for processing, and the cuts.

    Returns:
        For each shot that has detections, the indices of its rows and its duration in s.
    """
    shots = []
    for shot in header.split_at_cuts():
        first, last = header.index[[shot[0], shot[-1]]]
        rows = np.arange(*np.searchsorted(people.frames, [first, last + 1]))
        shots += [(rows, float(np.ptp(header.time[shot])))] if len(rows) else []
    return shots


def track_keypoints(shot: People, searched_s: float) -> Indices:
    """Assign a person ID to each of another tool's pose detections, by tracking them over time.

    Detections to which the tool has given the same track ID belong to one person. The other
    detections are associated by their bounding boxes. Tracks are then linked across gaps, and brief
    tracks are dropped as false positives.

    Args:
        shot: The detections of one shot (the video between two cuts), with one row per person and
            frame.
        searched_s: The duration of the shot, s.

    Returns:
        The person ID for each detection, counted from 1, shape (n,). False and duplicate detections
        get 0. If the shot seems to show only one person, all detections get 1.
    """
    labels, is_alone = np.zeros(len(shot.frames), int), np.diff(shot.frames).all()
    if is_alone and (shot.tool_ids is None or not shot.confidence.any()):
        return labels + 1
    if not shot.confidence.any():
        return labels
    ids = [""] * len(labels) if shot.tool_ids is None else shot.tool_ids.tolist()
    tracks = _associate(shot, ids)
    tracklets = [_make_tracklet(i, shot.select_rows(rows)) for i, rows in enumerate(tracks)]
    for label, person in enumerate(select_people(tracklets, searched_s, _identify_by_position), 1):
        for tracklet in person.tracklets:
            labels[tracks[tracklet.track_id][tracklet.rows]] = label
    # A lone person retains the frames in which the detector has erred. These frames are marked
    # later, when the keypoints are combined with the 3D poses.
    is_one_person = is_alone and len(set(ids) - {""}) < 2 and not _changes_place(shot, labels)
    return np.ones_like(labels) if is_one_person else labels


def _identify_by_position(tracks: list[Tracklet]) -> list[Identity]:
    """Group tracks by person. Keypoints have no appearance, so only their positions count."""
    return [Identity(person) for person in link_tracklets(tracks, compare_positions)]


def _changes_place(shot: People, labels: Indices) -> bool:
    """Check whether the bounding box jumps at any point where the assigned person ID changes.

    `shot` holds the detections of a video segment, at most one per frame. `labels` has the person
    ID of each detection, or 0 for none. If the box jumps where the ID changes, the video shows
    different people. If it stays in place, a single person's track has probably just been broken in
    two.
    """
    boxes, is_change = shot.boxes[labels > 0], np.diff(labels[labels > 0]) != 0
    sizes = np.maximum(box_size(boxes[:-1]), box_size(boxes[1:]))
    return bool((norm(np.diff(box_centre(boxes), axis=0)) > SAME_PLACE * sizes)[is_change].any())


def rank_tracks(people: People, header: FramesHeader, camera: CameraMotion | None = None) -> People:
    """Renumber the people that another tool has tracked, so that the most prominent come first.

    Large, central and moving people get the lowest numbers, and low-confidence tracks come last.

    Args:
        people: A table with one row per person and frame. Its field `numbers` has the old person
            IDs. These need to be unique only between two cuts of the video.
        header: The numbers and timestamps of the frames selected for processing, and the cuts.
        camera: The motion of the background in these frames. It is used to measure how far each
            person moves through the scene. If None, only the motion of the limbs counts.

    Returns:
        A copy of `people` with the new numbers, and with flags for spectators, motionless people
        and low-confidence tracks.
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
    """Link pose detections across frames into tracks, and return each track's detection indices.

    `shot` has the detections between two cuts of a video. `ids` has the track ID that the pose
    estimator has given to each, or "" for none. Detections with the same ID form one track. A
    detection without an ID joins the nearest track that has no detection in that frame. If no such
    track is close enough, it starts a new one.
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
        free = {i: tracks[i] for i in tracks.keys() - given.values()}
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
    """Remove duplicate detections of a person in one frame, and return the indices of the rest.

    `keypoints`, `sizes` and `ids` have one item per detection, and `rows` selects those of this
    frame. `ids` holds the pose estimator's track IDs, with "" for none.

    Two detections are duplicates if they have the same ID. A detection without an ID is a duplicate
    if its keypoints nearly coincide with another detection's. When choosing which one to keep,
    having an ID counts first, and the number of keypoints second.
    """
    ranked = sorted(rows.tolist(), key=lambda n: (not ids[n], -is_finite(keypoints[n]).sum()))
    overlaps = find_overlaps(keypoints[ranked], sizes[ranked])
    is_kept, kept_ids = np.zeros(len(ranked), bool), set[str]()
    for n, row in enumerate(ranked):
        if ids[row]:
            is_kept[n] = ids[row] not in kept_ids
            kept_ids.add(ids[row])
        else:
            near = (ranked[k] for k in np.flatnonzero(overlaps[n] & is_kept))
            is_kept[n] = not any(is_duplicate(keypoints[row], keypoints[k], sizes[k]) for k in near)
    return list(compress(ranked, is_kept))


def _make_tracklet(track_id: int, track: People, camera: CameraMotion | None = None) -> Tracklet:
    """Summarise one track of another tool's keypoints as a `Tracklet`.

    A tracklet has the person's position, size and motion in each frame. It is used to link tracks
    across gaps, and to rank people by prominence. Its confidence scores are all 1.
    """
    # A pose without keypoints has no box. Its prominence then only counts its frames.
    boxes, n, video = np.nan_to_num(track.boxes), len(track.frames), track.header.video
    time = track.frames / video.fps
    # Use the same joints as flowpose's tracker. Many face keypoints would dilute the motion.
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
        scores=np.ones(n),
        is_detected=bool(tool_id) and n >= MIN_FRAMES,
        tool_id=tool_id,
    )
