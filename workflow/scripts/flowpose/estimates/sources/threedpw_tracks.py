"""Select the tracks of flowpose's tracker that show a labelled person of the 3DPW data set.

A video of 3DPW may show many people, but only one or two have ground truth.
docs/explanations/benchmarks.md describes the evaluation that needs this selection.
"""

from dataclasses import replace

import numpy as np
from scipy.ndimage import uniform_filter1d

from flowpose.arrays import File, Joints2D, Values
from flowpose.errors import check
from flowpose.estimates.sources.files import read_tracks
from flowpose.geometry.skeletons import METRO_14, MIRRORED, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.joints.conventions import check_row_count
from flowpose.io.joints.timeline import Timeline
from flowpose.labels.datasets.threedpw import Recording, read_with_person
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
    """Read the tracks in a `people.h5` that show one labelled person of the 3DPW data set.

    A person who was hidden for a while may have several tracks. These are merged into one.

    Args:
        file: The `people.h5` that flowpose's tracker has written for the sequence's images.
        timeline: The current video's frame count, image size and hash. They are used to check that
            `file` was made from this video.
        labels: 3DPW's `.pkl` file with the ground truth of this video.
        person_id: The index of the person in the ground truth, from 0.

    Returns:
        The tracker's estimated joints of this person, as a single track with the ID 1. The ground
        truth is used only to identify the person.

    Raises:
        InputError: A file is malformed, the ground truth has another number of frames, or no track
            shows the person.
    """
    people, recording = read_tracks(file, timeline), read_with_person(labels, person_id)
    check_row_count(str(labels), recording.keypoints.shape[1], people.header.video.n_frames)
    rows = select_labelled_rows(people, recording, person_id)
    problem = f"nobody in {file} matches the position of labelled person {person_id}"
    check(len(rows), labels, problem, "people.png shows the people that MediaPipe detected")
    return replace(people.select_rows(rows), numbers=np.ones(len(rows), int), prominence=())


def select_labelled_rows(people: People, recording: Recording, person_id: int) -> np.ndarray:
    """Find the tracker's detections that show one labelled person of a 3DPW sequence.

    A detection matches if it is near this person's labelled 2D joints, and nearer to them than to
    any other labelled person. The matches are then smoothed along each track by a majority vote
    over about a second. This keeps the frames in which the person's pose is badly estimated.
    Dropping them would make the evaluated errors too low.

    Args:
        people: The tracker's detections, with one row for each person in each frame.
        recording: The ground truth of the sequence.
        person_id: The index of the labelled person, from 0.

    Returns:
        The indices of the matching rows, in the order of their frames. Each frame has at most one.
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
    """Measure the mean distance between detected and labelled 2D joints, for each detection.

    Both arrays are in px, with the shape (n, 14, 2). The distance is divided by the diagonal of the
    labelled person's bounding box, and left and right are swapped if that lowers it. It is infinite
    if fewer than six joints are known in both.
    """
    distances = np.full(len(joints), np.inf)
    rows = is_finite(joints + labelled).sum(1) >= _MIN_JOINTS
    joints, labelled = joints[rows], labelled[rows]
    size = norm(np.nanmax(labelled, axis=1) - np.nanmin(labelled, axis=1))
    # A track that confuses left and right still shows this person.
    both = [np.nanmean(norm(pose - labelled), axis=1) for pose in (joints, joints[:, MIRRORED])]
    distances[rows] = np.fmin(*both) / np.maximum(size, 1)
    return distances
