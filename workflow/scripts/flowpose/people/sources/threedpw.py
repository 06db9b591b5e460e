"""The tracker's people that 3DPW has labelled; see docs/benchmarks.md."""

from dataclasses import replace

import numpy as np
from scipy.ndimage import uniform_filter1d

from flowpose.arrays import File, Joints2D, Values
from flowpose.errors import check
from flowpose.geometry.skeletons import METRO_14, MIRRORED, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.conventions import check_row_count
from flowpose.io.datasets.threedpw import Recording, read_with_person
from flowpose.people.sources.files import read_tracks
from flowpose.people.sources.timeline import Timeline
from flowpose.types.people import People

# A track shows a labelled person if its joints are nearer than this, as a fraction of the diagonal
# of the person's box.
_MAX_DISTANCE_FRACTION = 0.2
# Fewer joints do not show how large the person is.
_MIN_JOINTS = 6
# A row is kept if its track matches the labels in most of this many frames, which is one second.
# Deciding frame by frame would also remove our worst estimates from the scores.
_VOTING_FRAMES = 31


def read_labelled_track(file: File, timeline: Timeline, labels: File, person_id: int) -> People:
    """Read those tracks of a `people.h5` that show a labelled person of 3DPW.

    A person who was hidden for a while has several tracks. They are joined.

    Args:
        file: The `people.h5` of the sequence's images.
        labels: The `.pkl` of the sequence.
        person_id: The place of the person in its lists, from 0.

    Returns:
        One track. It has MediaPipe's joints; the labels only select them.

    Raises:
        InputError: A file is malformed, the labels are of other images, or no track shows the
            person.
    """
    people, recording = read_tracks(file, timeline), read_with_person(labels, person_id)
    check_row_count(str(labels), recording.keypoints.shape[1], people.header.video.n_frames)
    rows = select_labelled_rows(people, recording, person_id)
    problem = f"nobody in {file} matches the position of labelled person {person_id}"
    check(len(rows), labels, problem, "people.png shows the people that MediaPipe detected")
    return replace(people.select_rows(rows), numbers=np.ones(len(rows), int), prominence=())


def select_labelled_rows(people: People, recording: Recording, person_id: int) -> np.ndarray:
    """Find the rows of tracks that show a labelled person.

    Returns:
        The indices of the rows, in the order of their frames. Each frame has at most one.
    """
    # Prefer 3DPW's 2D detections, which also exist in frames without a valid camera pose.
    is_detected = is_finite(recording.keypoints).sum(-1) >= _MIN_JOINTS
    labelled = np.where(is_detected[..., None, None], recording.keypoints, recording.joints_2d)
    joints = convert_joints(people.joints_2d, people.skeleton, METRO_14)
    at_rows = labelled.take(people.frames, axis=1, mode="clip")
    distances = np.stack([_measure_distance(joints, person) for person in at_rows])
    own = distances[person_id]
    is_match = (own < _MAX_DISTANCE_FRACTION) & (own == distances.min(0))

    shares = np.zeros(len(joints))
    for number in np.unique(people.numbers[np.isfinite(own)]):
        rows = np.flatnonzero(people.numbers == number)
        known = rows[np.isfinite(own[rows])]
        votes = np.interp(people.frames[rows], people.frames[known], is_match[known])
        shares[rows] = uniform_filter1d(votes, _VOTING_FRAMES)
    rows = np.flatnonzero(shares > 0.5)
    rows = rows[np.argsort(-shares[rows], kind="stable")]
    return rows[np.unique(people.frames[rows], return_index=True)[1]]


def _measure_distance(joints: Joints2D, labelled: Joints2D) -> Values:
    """The mean distance in each row, per size of the labelled person; infinite without labels."""
    distances = np.full(len(joints), np.inf)
    rows = is_finite(joints + labelled).sum(1) >= _MIN_JOINTS
    joints, labelled = joints[rows], labelled[rows]
    size = norm(np.nanmax(labelled, axis=1) - np.nanmin(labelled, axis=1))
    # A track that confuses left and right still shows this person.
    both = [np.nanmean(norm(pose - labelled), axis=1) for pose in (joints, joints[:, MIRRORED])]
    distances[rows] = np.fmin(*both) / np.maximum(size, 1)
    return distances
