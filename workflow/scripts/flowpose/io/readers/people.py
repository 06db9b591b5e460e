"""Readers of one person in `people.h5`, the tracks that flowpose itself estimates for a video."""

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
    return to_detections(read_person(file, person), f"{file}: joints_2d")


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
    return to_joints(read_person(file, person), f"{file}: joints_3d")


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


def read_person(file: File, person: int | str = "largest") -> People:
    """Read the rows of one person.

    Args:
        file: A people.h5.
        person: The person's number, or `largest`.

    Returns:
        Their joints, and the flow.

    Raises:
        InputError: The file is damaged, or has no such person.
        NobodyFoundError: It has nobody at all.
    """
    people = read_people(file)
    numbers = np.unique(people.numbers).tolist()
    number = _LARGEST_PERSON if person == "largest" else int(person)
    if not numbers:
        raise NobodyFoundError(f"{file}: nobody was found in the video")
    remedy = "people.png shows their numbers"
    check(number in numbers, f"person: {person}", f"{file} has {len(numbers)}", remedy)
    return people.select_person(number)


def to_detections(track: People, source: str) -> Detections:
    """Convert the rows of one person to keypoints.

    Args:
        track: The rows.
        source: Where they come from, for messages.

    Returns:
        The keypoints in px of the video.
    """
    return Detections(
        source=source,
        frames=track.frames,
        skeleton=track.skeleton,
        points=track.joints_2d,
        confidence=track.confidence,
        frame_range=range(track.frames[0], track.frames[-1] + 1),
        n_frames=track.header.video.n_frames,
        image_size=track.header.video.size,
        is_external=False,
    )


def to_joints(track: People, source: str) -> Joints:
    """Convert the rows of one person to 3D joints.

    Args:
        track: The rows.
        source: Where they come from, for messages.

    Returns:
        The joints in m.
    """
    is_mediapipe = track.skeleton.joints == MEDIAPIPE_33.joints
    detections = to_detections(track, source)
    return joints_from_detections(detections, track.joints_3d, source, is_mediapipe)
