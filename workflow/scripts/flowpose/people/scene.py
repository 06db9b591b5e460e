"""Put all people of a shot into one world coordinate system, standing on the same ground.

Each person is refined on their own, so this step comes after the refinement. Each shot of a video
has its own coordinate system.
"""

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
    """Give all people in each shot of a video one world coordinate system and one ground plane.

    A single camera cannot tell a tall person from a near one. So people who stand are scaled about
    the camera's centre until their feet are on the same ground, which does not change their 2D
    joints. A person who is alone in their shot stays unchanged.

    Args:
        people: The refined people by their numbers.
        with_height: The numbers of the people whose height the user has stated. They are not
            scaled.

    Returns:
        The people by the same numbers, with new transforms to the world and rescaled 3D joints.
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
    """Give the people of one shot a common vertical, and scale them onto a common ground.

    The vertical is estimated from the poses of all high-confidence tracks together. People whose
    numbers are in `with_height` keep their size.
    """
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
    """Select the tracks that are confidently human, or all tracks if there is no such track.

    This prevents a false detection from tilting or rescaling the real people.
    """
    return {number: person for number, person in people.items() if person.sure} or people


def _group_by_time(people: Mapping[int, Person]) -> list[dict[int, Person]]:
    """Split people into groups whose times on screen overlap, directly or through other people.

    A new group begins with each person who enters after all earlier people have left.
    """
    groups: list[dict[int, Person]] = []
    end = -1
    for number, person in sorted(people.items(), key=lambda item: item[1].frames[0]):
        if person.frames[0] > end:
            groups.append({})
        groups[-1][number], end = person, max(end, person.frames[-1])
    return groups


def _put_on_ground(people: dict[int, Person], with_height: Collection[int]) -> dict[int, Person]:
    """Scale people about the camera so that all their feet rest on the same ground plane.

    The ground is set by the people with a known height (`with_height`) if any of them stands, and
    otherwise by the median of the standing people. A person keeps their size if their height is
    known, if they never stand, or if they would need a factor of 2 or more in either direction.
    """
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
    """Measure how high the camera is above a person's feet while these rest on the ground, in m.

    The result is 0 if the feet are not seen at rest for long enough.
    """
    joints, time = person.joints_camera, person.time
    speeds = norm(np.gradient(joints[:, ANKLES], time, axis=0))
    rests = (person.seen[:, ANKLES] & (speeds < _MAX_RESTING_SPEED_M_S)).any(1)
    if rests.sum() < _MIN_RESTING_S * person.header.fps:
        return 0.0
    return -float(np.median(measure_lowest_points(joints[rests], person.up)))


def _align_cameras(people: Mapping[int, Person]) -> dict[int, Transform]:
    """Compute the rotation from each person's camera axes to those of the earliest person.

    Each pose is in the axes of the camera in that person's first frame, and the camera may have
    turned by then. The turn is taken from the camera motion that was estimated for an earlier
    person. While nobody is visible, the camera is assumed to be still.

    Returns:
        A 4 x 4 transform without translation for each person's number.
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
    """Get the camera's rotation between a person's first frame and a later frame of the video.

    If the person has no such frame, their last frame before it is used. The result is the identity
    if the camera was estimated to be still.
    """
    if (rotation := person.pose.camera_estimate.rotation) is None:
        return np.eye(3)
    return np.asarray(rotation[np.searchsorted(person.frames, frame, "right") - 1])
