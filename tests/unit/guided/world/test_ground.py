"""Gravity, the ground and the heading, from people in a known world before tilted cameras."""

from pathlib import Path

import numpy as np
import pytest
from puppet import filmed, puppet, squats
from scipy.spatial.transform import Rotation

from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import left_to_right, normalize, transform_points
from flowpose.guided.world.ground import estimate_camera_to_world

SCENES = Path(__file__).parents[4] / "resources" / "mocap" / "scenes.npz"
ELBOWS, WRISTS, TOES = (WITH_FEET.sides(joint) for joint in ("elbow", "wrist", "toe"))
FEET = list(range(14, 18))


def posture(hip=0, knee=0, ankle=0, arm=0, tilt=0):
    """One frame of the puppet in the world, with straight arms, then tilted forward; degrees."""
    joints = puppet([[hip, hip]], knee, ankle)[0] * [1, -1, -1]
    direction = np.array([np.sin(np.radians(arm)), -np.cos(np.radians(arm)), 0])
    joints[ELBOWS] = joints[SHOULDERS] + 0.29 * direction
    joints[WRISTS] = joints[SHOULDERS] + 0.55 * direction
    joints = Rotation.from_euler("z", -tilt, degrees=True).apply(joints)
    return (joints - [0, joints[:, 1].min(), 0])[None]


def captured(name):
    """A real motion in the world, at 15 Hz."""
    with np.load(SCENES) as file:
        return file[name][::2, [*range(14), 14, 16, 15, 17]] / 1000


def find_world(joints, pitch=0, roll=0, azimuth=30, **options):
    """The error of the vertical in degrees, and the joints in the world that was found.

    The camera looks down by `pitch` at the hips, from 2.5 m away.
    """
    turn = Rotation.from_euler("yxz", [azimuth, 180 + pitch, roll], degrees=True)
    seen = (joints - np.nanmean(joints[:, HIPS], (0, 1))) @ turn.as_matrix().T + [0, 0, 2.5]
    transform = estimate_camera_to_world(seen, **options)
    cosine = transform[1, :3] @ turn.apply([0, 1, 0])
    return np.degrees(np.arccos(min(cosine, 1))), transform_points(seen, transform)


@pytest.mark.parametrize("name", ["walk", "squat", "jacks"])
@pytest.mark.parametrize(("pitch", "roll"), [(-12, 0), (55, 0), (20, 30)])
def test_real_motions_show_gravity_and_the_ground(name, pitch, roll):
    joints = captured(name)
    error, world = find_world(joints, pitch, roll)
    assert error < 8
    np.testing.assert_allclose(world[:, HIPS, 1], joints[:, HIPS, 1], atol=0.06)


def test_the_leans_do_not_depend_on_a_phone_on_the_floor():
    """It looks up by 20 degrees, at squats with an upright trunk."""
    joints, time = squats(1, fps=10)
    turn = Rotation.from_euler("yx", [80, -20], degrees=True).as_matrix()
    pose = filmed((joints - [0, 0.5, 0]) @ turn.T - [0, 0.2, 0], time)
    leans = pose.compute_angles(pose.joints_camera)["lean_forward"]
    np.testing.assert_allclose(leans[:, NECK], 0, atol=5)
    assert leans[:, ANKLES].max() == pytest.approx(25, abs=5)


@pytest.mark.parametrize("azimuth", [60, 270])
@pytest.mark.parametrize(
    ("joints", "hip_height"),
    [
        pytest.param(posture(hip=90, knee=90, tilt=-90) + [0, 0.1, 0], 0.1, id="legs up"),
        pytest.param(posture(hip=90, knee=90, arm=20), 0.49, id="on a chair"),
        pytest.param(posture(arm=74, tilt=74), 0.42, id="plank"),
    ],
)
def test_people_who_do_not_stand_are_not_set_upright(joints, hip_height, azimuth):
    error, world = find_world(joints, pitch=25, azimuth=azimuth)
    assert error < 4
    np.testing.assert_allclose(world[0, HIPS, 1], hip_height, atol=0.04)
    assert world[..., 1].min() > -0.02


@pytest.mark.parametrize("azimuth", [90, 270, 0])
def test_somebody_who_lies_on_the_side_does_not_lie_on_the_back_under_a_camera(azimuth):
    """A straight body is flat either way. So the vertical of the level camera stands."""
    joints = Rotation.from_euler("x", 90, degrees=True).apply(posture()[0, :14])[None]
    assert find_world(joints, azimuth=azimuth)[0] < 8


def test_a_person_hangs_under_the_hands():
    """The bent knees and the feet do not show the vertical."""
    error, _ = find_world(posture(hip=20, knee=90, arm=180), pitch=-15, roll=10)
    assert error < 3


def exercise(hip_height, **extremes):
    """The puppet moves between two postures, while its hips stay at this height."""
    angles = {name: np.linspace(*values, 12) for name, values in extremes.items()}
    joints = np.concatenate([posture(**{k: v[n] for k, v in angles.items()}) for n in range(12)])
    return joints - joints[:, HIPS].mean(1, keepdims=True) + [0, hip_height, 0]


ROWING = exercise(0.5, hip=(135, 40), knee=(110, 5), arm=(105, 10), tilt=(20, -35))


@pytest.mark.parametrize("azimuth", [0, 50, 240])
@pytest.mark.parametrize(
    "joints",
    [
        pytest.param(ROWING, id="rowing"),
        pytest.param(
            exercise(0.9, hip=(115, 75), knee=(110, 35), arm=(90, 90), tilt=(45, 45)), id="cycling"
        ),
        pytest.param(exercise(0.4, hip=(115, 75), knee=(90, 15), tilt=(-60, -60)), id="leg press"),
        pytest.param(
            exercise(0.6, hip=(80, 80), knee=(90, 10), tilt=(-15, -15)), id="leg extension"
        ),
        pytest.param(
            exercise(0.5, hip=(25, 25), knee=(80, 80), arm=(125, 60), tilt=(-55, -55)),
            id="incline bench",
        ),
    ],
)
def test_a_level_camera_wins_if_a_machine_carries_the_person(joints, azimuth):
    assert find_world(joints, azimuth=azimuth)[0] < 5


@pytest.mark.parametrize("azimuth", [90, 270])
def test_a_level_camera_also_wins_in_front_of_a_rower_and_behind_them(azimuth):
    assert find_world(ROWING, azimuth=azimuth)[0] < 5


def test_a_rower_who_also_stands_shows_a_tilted_camera():
    joints = np.concatenate([posture(), posture(), ROWING[::2]])
    assert find_world(joints, pitch=25, roll=12, azimuth=0)[0] < 5


def test_stairs_are_not_made_level():
    """Ten steps of 17 by 29 cm. The ground is the lowest one."""
    joints = posture() + np.arange(10)[:, None, None] * [0.29, 0.17, 0]
    error, world = find_world(joints, pitch=20)
    assert error < 3
    np.testing.assert_allclose(world[:, FEET, 1], joints[:, FEET, 1], atol=0.12)


def test_a_walk_shows_the_floor_although_the_person_leans():
    joints = posture(tilt=6) + np.arange(10)[:, None, None] * [0.5, 0, 0]
    assert find_world(joints, pitch=20)[0] < 1


def test_jumps_do_not_lift_the_ground():
    heights = np.array([0, 0, 0.2, 0.3, 0.4, 0.3, 0.2])
    _, world = find_world(posture() + heights[:, None, None] * [0, 1, 0])
    np.testing.assert_allclose(world[:, FEET, 1].mean(1), heights, atol=0.01)


@pytest.mark.parametrize("guess", [np.nan, 0.3])
def test_legs_outside_the_image_do_not_tilt_the_trunk(guess):
    joints = posture()
    legs = KNEES + ANKLES + FEET
    joints[:, legs, 0] += guess
    confidence = np.ones((1, 18))
    confidence[:, legs] = 0
    assert find_world(joints, pitch=30, confidence=confidence)[0] < 3


def test_a_person_faces_x_and_starts_above_the_origin():
    """Also if they turn round and walk most of the way back."""
    there = posture() + np.arange(6)[:, None, None] * [0.5, 0, 0]
    back = posture() * [-1, 1, -1] + np.arange(5, 0, -1)[:, None, None] * [0.5, 0, 0]
    _, world = find_world(np.concatenate([there, back]), pitch=10, azimuth=130)
    np.testing.assert_allclose(normalize(left_to_right(world, HIPS))[0], [0, 0, 1], atol=0.01)
    np.testing.assert_allclose(
        world[[0, 5]][:, HIPS].mean(1)[:, [0, 2]], [[0, 0], [2.5, 0]], atol=0.01
    )
