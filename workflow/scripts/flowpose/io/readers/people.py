"""Readers of one person in `people.h5`, the tracks that flowpose itself estimates for a video."""

from dataclasses import replace
from pathlib import Path

import numpy as np

from flowpose.arrays import File
from flowpose.errors import NobodyFoundError, check
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.geometry.vectors import mask_points, norm
from flowpose.io.people_file import read_people
from flowpose.types.estimates import Detections, Joints, joints_from_detections
from flowpose.types.people import People

# People are numbered from 1, by their size in the image and the length of their track.
_LARGEST_PERSON = 1


def read_detections(file: File, person: int | str = "largest") -> Detections:
    """Read the 2D keypoints of one person.

    Args:
        file: A people.h5.
        person: The person's number, or `largest`.

    Returns:
        The keypoints in px of the video.

    Raises:
        InputError: The file is damaged, or has no such person.
    """
    track = _read_track(file, person)
    return Detections(
        source=f"{file}: joints_2d",
        frames=track.frames,
        skeleton=track.skeleton,
        points=track.joints_2d,
        confidence=track.confidence,
        frame_range=range(track.frames[0], track.frames[-1] + 1),
        n_frames=len(track.times),
        image_size=track.image_size,
    )


def read_joints(file: File, person: int | str = "largest") -> Joints:
    """Read the 3D joints of one person.

    Args:
        file: A people.h5.
        person: The person's number, or `largest`.

    Returns:
        The joints in m, for the frames in which the person was detected.

    Raises:
        InputError: The file is damaged, or has no such person.
    """
    track = _read_track(file, person)
    detections = read_detections(file, person)
    is_mediapipe = track.skeleton.joints == MEDIAPIPE_33.joints
    joints = joints_from_detections(detections, track.joints_3d, f"{file}: joints_3d", is_mediapipe)
    return replace(joints, is_external=False)


def match_person(file: File, detections: Detections) -> int:
    """Find the track that belongs to another tool's keypoints.

    Each frame votes for the track with the smallest mean distance to the keypoints.

    Args:
        file: A people.h5.
        detections: Keypoints in px of the video, with its frame numbers.

    Returns:
        The number of the person with the most votes. If the keypoints are of several people, the
        number of the largest person.

    Raises:
        InputError: The file has nobody in the frames of the keypoints.
    """
    if len(detections.crowded_frames) > 0:
        return _LARGEST_PERSON
    people = read_people(file)
    has_keypoints = detections.detected.any(1)
    keypoints = mask_points(detections.points, detections.detected)[has_keypoints]
    keypoints = convert_joints(keypoints, detections.skeleton, METRO_14)
    track_keypoints = convert_joints(people.joints_2d, people.skeleton, METRO_14)

    votes = [0] * (int(people.numbers.max()) + 1)
    for frame, frame_keypoints in zip(detections.frames[has_keypoints], keypoints, strict=True):
        rows = np.flatnonzero(people.frames == frame)
        distances = norm(track_keypoints[rows] - frame_keypoints)  # (people, 14)
        if np.isfinite(distances).any():
            nearest_row = rows[np.nanmean(distances, axis=1).argmin()]
            votes[people.numbers[nearest_row]] += 1
    check(max(votes) > 0, detections.source, f"{file} has nobody in these frames")
    return int(np.argmax(votes))


def _read_track(file: File, person: int | str) -> People:
    """Read the rows of one person."""
    people = read_people(file)
    numbers = np.unique(people.numbers).tolist()
    number = _LARGEST_PERSON if person == "largest" else int(person)
    if not numbers:
        raise NobodyFoundError(f"{file}: nobody was found in the video")
    remedy = f"{Path(file).with_suffix('.png')} shows their numbers"
    check(number in numbers, f"person: {person}", f"{file} has {len(numbers)}", remedy)
    return people.select_person(number)
