"""Placing the people of a video. Each shot has its own world frame."""

from collections.abc import Collection, Mapping
from statistics import median_low

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Transform
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import norm, transform_points
from flowpose.guided.world.ground import estimate_camera_to_world, measure_lowest_points
from flowpose.people.person import Person

# A person stands on the ground if a visible ankle is slower than this speed for this total time.
_MAX_RESTING_SPEED_M_S, _MIN_RESTING_S = 1.0, 0.2
# If the camera is lower than this, the position of the feet in the image says little about depth.
_MIN_CAMERA_HEIGHT_M = 0.3
# A person who would need a larger scale factor is assumed to stand on another level.
_MAX_SCALE = 2.0


def place_people(
    people: Mapping[int, Person], with_height: Collection[int] = ()
) -> dict[int, Person]:
    """Give the people of each shot a common world frame. A single person keeps theirs.

    One image does not tell a tall person from a near one. So those who stand are scaled about the
    camera, until their feet are on the same ground.

    Args:
        with_height: The people whose size is known, and stays.
    """
    shots: dict[int, dict[int, Person]] = {}
    for number, person in people.items():
        if person.estimated.any():
            shots.setdefault(person.shot, {})[number] = person
    placed = dict(people)
    for found in shots.values():
        placed |= _place_in_shot(found, with_height)
    return placed


def _place_in_shot(found: dict[int, Person], with_height: Collection[int]) -> dict[int, Person]:
    if len(found) < 2:
        return found
    to_common = _align_cameras(found)
    # Not every pose has feet.
    n_joints = min(len(person.joints) for person in found.values())
    joints, confidence = [], []
    for name, person in _prefer_confident(found).items():
        own = person.joints_camera[person.estimated, :n_joints]
        joints.append(transform_points(own, to_common[name]))
        confidence.append(person.confidence[person.estimated, :n_joints])
    to_world = estimate_camera_to_world(np.concatenate(joints), np.concatenate(confidence))
    placed = {name: person.place(to_world @ to_common[name]) for name, person in found.items()}
    # Between two groups, the camera may have moved.
    for group in _group_by_time(placed):
        placed |= _put_on_ground(group, with_height)
    return placed


def _prefer_confident(people: Mapping[int, Person]) -> Mapping[int, Person]:
    """Select the sure people, if there are any. A false one must not tilt or scale them."""
    return {number: person for number, person in people.items() if person.sure} or people


def _group_by_time(people: Mapping[int, Person]) -> list[dict[int, Person]]:
    """Begin a new group with each person who enters after all others have left."""
    groups: list[dict[int, Person]] = []
    end = -1
    for number, person in sorted(people.items(), key=lambda item: item[1].frames[0]):
        if person.frames[0] > end:
            groups.append({})
        groups[-1][number], end = person, max(end, person.frames[-1])
    return groups


def _put_on_ground(people: dict[int, Person], with_height: Collection[int]) -> dict[int, Person]:
    """Scale the people until the camera has the same height above everybody's feet."""
    measured = {number: _measure_camera_height(person) for number, person in people.items()}
    heights = {n: height for n, height in measured.items() if height > _MIN_CAMERA_HEIGHT_M}
    if not heights:
        return people
    # Every pose starts with an adult's size, which puts a child too far away and too low. With the
    # lower median, the taller of two people keeps that size.
    standing = {number: people[number] for number in heights}
    references = [n for n in standing if n in with_height] or _prefer_confident(standing)
    common = median_low(heights[n] for n in references)
    placed = {}
    for number, person in people.items():
        scale = common / heights.get(number, common)
        if number in with_height or not 1 / _MAX_SCALE < scale < _MAX_SCALE:
            scale = 1
        to_world = person.camera_to_world.copy()
        to_world[1, 3] = common
        placed[number] = person.place(to_world, scale)
    return placed


def _measure_camera_height(person: Person) -> float:
    """Measure the camera's height above somebody's resting feet, m; 0 if they never rest."""
    joints, time = person.joints_camera, person.time
    speeds = norm(np.gradient(joints[:, ANKLES], time, axis=0))
    rests = (person.seen[:, ANKLES] & (speeds < _MAX_RESTING_SPEED_M_S)).any(1)
    if rests.sum() < _MIN_RESTING_S * person.header.fps:
        return 0.0
    return -float(np.median(measure_lowest_points(joints[rests], person.up)))


def _align_cameras(people: Mapping[int, Person]) -> dict[int, Transform]:
    """Find the rotation from each pose's axes to those of the earliest one.

    A pose has the axes of its own first frame, and the camera may have turned by then. Those who
    were there before show how far. While nobody is seen, the camera is taken to rest.
    """
    to_common: dict[int, Transform] = {}
    for name in sorted(people, key=lambda name: people[name].frames[0]):
        transform = np.eye(4)
        if to_common:
            witness = max(to_common, key=lambda other: people[other].frames[-1])
            rotation = _get_rotation(people[witness], int(people[name].frames[0]))
            transform[:3, :3] = to_common[witness][:3, :3] @ rotation
        to_common[name] = transform
    return to_common


def _get_rotation(person: Person, frame: int) -> Float[np.ndarray, "3 3"]:
    """Get the camera's rotation in a frame of the video, or in the pose's last one before that."""
    if (rotation := person.pose.camera_estimate.rotation) is None:
        return np.eye(3)
    return np.asarray(rotation[np.searchsorted(person.frames, frame, "right") - 1])
