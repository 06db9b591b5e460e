"""Reading `people.h5`, with the people that the workflow has found in a video."""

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


def read_detections(file: File, person: int | str = "largest") -> Detections:
    """The 2D landmarks of a person, who is a number or `largest`."""
    people = _read(file, person)
    rows = people.frames, people.skeleton, people.joints_2d, people.confidence
    part = range(people.frames[0], people.frames[-1] + 1)
    found = Detections(f"{file}: joints_2d", *rows, frame_range=part)
    return replace(found, n_frames=len(people.times), image_size=people.image_size)


def read_joints(file: File, person: int | str = "largest") -> Joints:
    """The 3D landmarks of a person, in the frames in which they were seen."""
    people, detections = _read(file, person), read_detections(file, person)
    mediapipe = people.skeleton.joints == MEDIAPIPE_33.joints
    joints = joints_from_detections(detections, people.joints_3d, f"{file}: joints_3d", mediapipe)
    return replace(joints, is_external=False)


def match_person(file: File, detections: Detections) -> int:
    """Who is in another tool's detections, in px and frames of the video; if several, person 1."""
    if len(detections.crowded_frames):
        return 1
    people = read_people(file)
    seen = detections.detected.any(1)
    points = mask_points(detections.points, detections.detected)[seen]
    points = convert_joints(points, detections.skeleton, METRO_14)
    joints = convert_joints(people.joints_2d, people.skeleton, METRO_14)
    # In each frame, a vote for who is nearest.
    votes = [0] * (int(people.numbers.max()) + 1)
    for frame, pose in zip(detections.frames[seen], points, strict=True):
        rows = np.flatnonzero(people.frames == frame)
        distances = norm(joints[rows] - pose)
        if np.isfinite(distances).any():
            votes[people.numbers[rows[np.nanmean(distances, axis=1).argmin()]]] += 1
    check(max(votes) > 0, detections.source, f"{file} has nobody in these frames")
    return int(np.argmax(votes))


def _read(file: File, person: int | str) -> People:
    people = read_people(file)
    numbers = np.unique(people.numbers).tolist()
    number = 1 if person == "largest" else int(person)
    if not numbers:
        raise NobodyFoundError(f"{file}: nobody was found in the video")
    remedy = f"{Path(file).with_suffix('.png')} shows their numbers"
    check(number in numbers, f"person: {person}", f"{file} has {len(numbers)}", remedy)
    return people.select_person(number)
