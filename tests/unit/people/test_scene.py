"""The common world frame of several people."""

from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, filmed, squats
from scipy.spatial.transform import Rotation

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.people.scene import place_people
from flowpose.types.initial_estimate import TrackInfo
from flowpose.types.pose import CameraEstimate

JOINTS, TIME = squats(2)
ELBOWS, WRISTS, SHOULDERS = (WITH_FEET.sides(name) for name in ("elbow", "wrist", "shoulder"))


def film(frames, shift, turns):
    """Somebody in a part of the video, in the axes of the camera in their own first frame."""
    pose, start = filmed(JOINTS[frames] + shift, TIME[frames]), turns[frames][0]
    return changed(
        pose,
        header=replace(pose.header, index=np.arange(len(TIME))[frames]),
        joints_camera=pose.joints_camera @ start,
        pose=replace(pose.pose, camera_estimate=CameraEstimate(start.T @ turns[frames])),
    )


@pytest.mark.slow
@pytest.mark.parametrize("speed", [0, 0.2])
def test_people_keep_their_places_on_one_ground_while_the_camera_turns(speed):
    """The first has left when the third comes."""
    turns = Rotation.from_euler("yx", np.outer(TIME, [speed, speed / 3])).as_matrix()
    poses = {
        3: film(slice(80, None), [1, 0, 2], turns),
        1: film(slice(0, 60), [-1, 0, 0], turns),
        2: film(slice(30, 100), [1, 0, 0], turns),
    }
    third, first, second = (
        pose.joints_world[0, 0] for pose in place_people(poses, poses.keys()).values()
    )
    distances = np.linalg.norm([first - second, second - third, first - third], axis=1)
    np.testing.assert_allclose(distances, [2, 2, np.sqrt(8)], atol=1e-4)
    np.testing.assert_allclose([first[1], second[1], third[1]], 0.07, atol=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(("with_height", "sizes"), [((), [0.65, 1]), ((1,), [1, 1 / 0.65])])
def test_the_common_ground_gives_the_size_of_a_child(with_height, sizes):
    """The child looks like an adult who is farther away, and below the ground."""
    ankles, camera = JOINTS[0, [0, 5]].mean(0), [0, 0, -4]
    child = ankles + 0.65 * (JOINTS - ankles) + [-0.6, 0.025, 0]
    poses = {
        1: filmed((child - camera) / 0.65 + camera, TIME),
        2: filmed(JOINTS + [0.6, 0, 0], TIME),
    }
    heights = np.array([p.joints_world[0, :, 1] for p in place_people(poses, with_height).values()])
    np.testing.assert_allclose(heights[:, 0], 0.07, atol=0.05)
    np.testing.assert_allclose(np.ptp(heights, axis=1) / np.ptp(JOINTS[0, :, 1]), sizes, rtol=0.1)


@pytest.mark.slow
def test_people_get_a_common_ground_although_a_travelling_camera_hides_their_contacts():
    camera, travelling = [0, 0, -4], CameraEstimate(travels=np.ones(len(TIME), bool))
    poses = {}
    for number, joints in enumerate([JOINTS, (JOINTS - camera) * 1.3 + camera]):
        person = filmed(joints, TIME)
        pose = replace(person.pose, camera_estimate=travelling)
        poses[number] = changed(person, pose=pose, contact=np.zeros_like(person.contact))
    heights = [person.joints_world[0, 0, 1] for person in place_people(poses).values()]
    np.testing.assert_allclose(heights, 0.07, atol=0.03)


def film_without_contacts(joints):
    person = filmed(joints, TIME)
    return changed(person, contact=np.zeros_like(person.contact))


@pytest.mark.slow
def test_a_child_without_contacts_gets_its_size():
    """The feet of a skating child never rest."""
    camera = [0, 0, -4]
    poses = {1: filmed(JOINTS, TIME), 2: film_without_contacts((JOINTS - camera) * 1.5 + camera)}
    adult, child = (person.joints_world for person in place_people(poses).values())
    np.testing.assert_allclose(child, adult, atol=0.03)


@pytest.mark.slow
def test_a_person_who_hangs_beside_a_standing_one_stays_in_the_air():
    """A scale that put the hanging feet on the ground would change the size of one of the two."""
    hanging = np.repeat(JOINTS[:1] + [1, -0.4, 0], len(TIME), axis=0)
    hanging[:, ELBOWS] = hanging[:, SHOULDERS] - [0, 0.3, 0]
    hanging[:, WRISTS] = hanging[:, SHOULDERS] - [0, 0.55, 0]
    poses = {1: filmed(JOINTS, TIME), 2: film_without_contacts(hanging)}
    placed = place_people(poses)
    for number, ankle_height in (1, 0.07), (2, 0.47):
        np.testing.assert_allclose(placed[number].joints_camera, poses[number].joints_camera)
        assert placed[number].joints_world[0, 0, 1] == pytest.approx(ankle_height, abs=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(("scale", "with_height"), [(3, ()), (1.5, (1, 2))])
def test_a_person_who_cannot_be_scaled_is_not_under_the_ground(scale, with_height):
    camera = [0, 0, -4]
    poses = {1: filmed(JOINTS, TIME), 2: filmed((JOINTS - camera) * scale + camera, TIME)}
    lowest = [p.joints_world[..., 1].min() for p in place_people(poses, with_height).values()]
    assert lowest[1] == pytest.approx(0, abs=0.15) and lowest[0] > -0.1


@pytest.mark.slow
def test_an_unsure_track_neither_tilts_nor_scales_a_sure_one():
    tilted = JOINTS @ Rotation.from_euler("z", 20, degrees=True).as_matrix() + [1, -0.3, 0]
    sure, unsure = filmed(JOINTS, TIME), changed(filmed(tilted, TIME), track=TrackInfo(doubt="low"))
    placed = place_people({1: sure, 2: unsure})[1]
    np.testing.assert_allclose(placed.joints_world[..., 1], sure.joints_world[..., 1], atol=0.01)


@pytest.mark.slow
def test_people_of_two_shots_keep_their_sizes_and_stand_on_the_ground():
    """The second camera is higher by 0.4 m."""
    turns = np.tile(np.eye(3), (len(TIME), 1, 1))
    poses = {1: film(slice(0, 60), [0, 0, 0], turns), 2: film(slice(60, None), [0, 0.4, 0], turns)}
    for number, pose in place_people(poses).items():
        np.testing.assert_allclose(pose.joints_camera, poses[number].joints_camera)
        assert pose.joints_world[0, 0, 1] == pytest.approx(0.07, abs=0.05)
