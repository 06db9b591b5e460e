"""Put the people of a video into one world coordinate system, standing on the same ground.

Each person's 3D pose is estimated and refined separately, so their vertical directions and ground
planes differ at first. Each shot (the part of a video between two cuts) gets its own coordinate
system.
"""

from collections.abc import Collection, Mapping
from statistics import median_low

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Transform
from flowpose.geometry.vectors import transform_points
from flowpose.guided.world.contacts import find_hanging
from flowpose.guided.world.ground import (
    estimate_camera_to_world,
    find_floor,
    measure_levels,
    smooth_confidence,
)
from flowpose.people.person import Person

# If the camera is lower than this, the position of the feet in the image says little about depth.
_MIN_CAMERA_HEIGHT_M = 0.3
# A person who would need a larger scale factor is assumed to stand on another level.
_MAX_SCALE = 2.0


def place_people(
    people: Mapping[int, Person], with_height: Collection[int] = ()
) -> dict[int, Person]:
    """Put the people of a video into a common world coordinate system with one ground plane.

    Each shot (the part of a video between two cuts) gets its own coordinate system. A single camera
    cannot tell a tall person from a near one. So each person is scaled about the camera's
    centre until all feet are on the same ground. This does not change the 2D joints. A person who
    is alone in their shot stays unchanged.

    Args:
        people: The people with their refined 3D poses, by ID.
        with_height: The IDs of the people whose body height the user has stated. They are not
            scaled.

    Returns:
        The people by the same IDs, with new camera-to-world transforms and rescaled 3D joints.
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
    """Give all people between two cuts of a video the same vertical direction and ground plane.

    The vertical is estimated from the poses of all confidently detected people together. Each
    person is then scaled about the camera's centre to stand on the common ground. People whose IDs
    are in `with_height` have a known body height, and are not scaled.
    """
    if len(found) < 2:
        return found
    to_common = _align_cameras(found)
    # Not every pose has feet.
    n_joints = min(len(person.joints) for person in found.values())
    joints, confidence, contact = [], [], []
    for name, person in _prefer_confident(found).items():
        own = person.joints_camera[person.estimated, :n_joints]
        joints.append(transform_points(own, to_common[name]))
        confidence.append(person.confidence[person.estimated, :n_joints])
        contact.append(person.contact[person.estimated, :n_joints])
    to_world = estimate_camera_to_world(*map(np.concatenate, (joints, confidence, contact)))
    placed = {name: person.place(to_world @ to_common[name]) for name, person in found.items()}
    # Between two groups, the camera may have moved.
    for group in _group_by_time(placed):
        placed |= _put_on_ground(group, with_height)
    return placed


def _prefer_confident(people: Mapping[int, Person]) -> Mapping[int, Person]:
    """Filter out the tracked people who may be false detections, unless nobody would remain.

    The remaining people are used to estimate the vertical direction and the ground plane, which a
    false detection would distort.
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
    """Rescale people's 3D poses about the camera centre so that all stand on one ground plane.

    The lowest level that each person reaches gives an estimate of the camera's height above the
    ground. Each person is scaled until their estimate equals the median of these estimates.

    `with_height` has the IDs of the people whose true body height is known. They keep their size,
    and the lowest of them sets the ground.

    People also keep their size if their level is unknown, if they hang above the ground, or if they
    would need a scale factor outside the range 0.5 to 2. If they would then be under the ground,
    they are raised onto it.
    """
    measured = {number: _measure_camera_height(person) for number, person in people.items()}
    heights = {n: height for n, height in measured.items() if height > _MIN_CAMERA_HEIGHT_M}
    standing = {n: people[n] for n in heights if not _hangs(people[n])}
    if not standing:
        return people
    # Every pose starts with an adult's size, which puts a child too far away and too low. With the
    # lower median, the taller of two people keeps that size.
    typical = median_low(heights[n] for n in _prefer_confident(standing))
    common = max((heights[n] for n in standing if n in with_height), default=typical)
    placed = {}
    for number, person in people.items():
        # Feet that hang may be above the ground, but not under it.
        height = measured[number] if number in standing else max(measured[number], common)
        scale = common / height
        if number in with_height or not 1 / _MAX_SCALE < scale < _MAX_SCALE:
            scale = 1
        to_world = person.camera_to_world.copy()
        to_world[1, 3] = max(common, scale * measured[number])
        placed[number] = person.place(to_world, scale)
    return placed


def _hangs(person: Person) -> bool:
    """Tell whether a person hangs from their hands all along, and so never shows the ground."""
    return bool(find_hanging(person.joints_camera, person.time, person.contact).all())


def _measure_camera_height(person: Person) -> float:
    """Measure how high the camera is above the lowest level that a person reaches, in m.

    The result is 0 if the feet are never visible.
    """
    joints, time, contact = person.joints_camera, person.time, person.contact
    levels = measure_levels(joints, person.up, smooth_confidence(person.pose, time), contact)
    return 0.0 if np.isnan(levels).all() else -find_floor(levels, contact)


def _align_cameras(people: Mapping[int, Person]) -> dict[int, Transform]:
    """Compute the rotations that bring all people's 3D poses into the same camera coordinates.

    Each person's pose uses the camera's axes at the moment when that person first appears. If the
    camera pans, these axes differ between people. So all poses are rotated into the axes of the
    earliest person, using the estimated rotation of the camera. While nobody is visible, the camera
    is assumed to be static.

    Returns:
        A 4 x 4 transform without translation for each person's ID.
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
    """Look up how far the camera has rotated from a person's first frame to the given frame.

    The camera's rotation is stored with each person's pose, for the frames of that pose. If `frame`
    is not one of them, the closest earlier one is used. For a static camera, the result is the
    identity matrix.
    """
    if (rotation := person.pose.camera_estimate.rotation) is None:
        return np.eye(3)
    return np.asarray(rotation[np.searchsorted(person.frames, frame, "right") - 1])
