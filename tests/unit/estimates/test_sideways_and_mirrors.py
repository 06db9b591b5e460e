"""The warnings about a camera that was turned, and about a person's reflection."""

import re
from dataclasses import replace

import numpy as np
import pytest
from doll_body import METRO_14 as IN_HUMAN36M
from given_people import from_arrays, video
from scipy.spatial.transform import Rotation
from walker import walking

from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.sideways import find_rotation
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import ANKLES, KNEES, METRO_14, SHOULDERS
from flowpose.settings import VideoSettings
from flowpose.types.flow import BackgroundFlow

T = 20
HEADER = video(T, (640, 640))
CENTRE = np.array([0, 0, 5])
ELBOWS, WRISTS = METRO_14.sides("elbow"), METRO_14.sides("wrist")
# A man seen from his right side. He walks on the spot, as on a treadmill.
WALK = walking(range(0, 60, 3), speed=0)[:, IN_HUMAN36M] + [0.8, 0, 0]
STAND = np.tile(WALK.mean(0), (T, 1, 1))
GLIDE = STAND + np.linspace(-1, 1, T)[:, None, None] * [1, 0, 0]
SQUAT = STAND + np.sin(np.linspace(0, np.pi, T))[:, None, None] * [0, 0.4, 0]
SQUAT[:, ANKLES] = STAND[:, ANKLES]
SQUAT[:, KNEES] = STAND[:, KNEES] + (SQUAT - STAND)[:, KNEES][..., [1, 1, 2]] * [0.8, 0.4, 0]


def with_arms(body, direction):
    """Stretch both arms in a direction of the camera's axes."""
    body = body.copy()
    for joints, length in (ELBOWS, 0.28), (WRISTS, 0.53):
        body[:, joints] = body[:, SHOULDERS] + length * np.array(direction)
    return body


def turn(body, degrees):
    """Turn a body clockwise in the picture."""
    return (body - CENTRE) @ Rotation.from_euler("z", degrees, True).as_matrix().T + CENTRE


def assemble(*bodies, **keys):
    """Join the estimates of these people, whose keypoints have an error of 1 px."""
    pixels = np.concatenate([PinholeCamera.from_header(HEADER).project(body) for body in bodies])
    pixels += np.random.default_rng(0).normal(0, 1, pixels.shape)
    arrays = {"joints_2d": pixels, "joints_3d": np.concatenate(bodies)}
    people = from_arrays("a.npz", HEADER, np.tile(range(T), len(bodies)), **arrays)
    # The checks of a tool's file would take most of the time.
    people = replace(people, needs_checks=False, clamped_to_image=False, may_have_bad_frames=False)
    return assemble_estimates(people, people, VideoSettings(**keys), header=HEADER)


@pytest.mark.parametrize("body", [WALK, SQUAT, GLIDE], ids=["walk", "squat", "glide"])
@pytest.mark.parametrize("needed", [90, 180, 270])
def test_the_warning_names_the_rotation_that_makes_the_person_upright(caplog, body, needed):
    assemble(turn(body, -needed))
    (message,) = caplog.messages
    assert re.search(rf"person 1: .*rotate={needed}\)", message)


def test_a_rotation_in_the_wrong_direction_is_corrected(caplog):
    assemble(turn(WALK, 180), rotate=90)
    assert "rotate=270" in caplog.text


@pytest.mark.parametrize(
    "body",
    [
        pytest.param(WALK, id="upright"),
        pytest.param(turn(STAND, -90), id="lying"),
        pytest.param(turn(with_arms(WALK, [0, -1, 0]), 180), id="handstand with moving legs"),
        pytest.param(turn(with_arms(SQUAT, [1, 0, 0]), 80), id="rocking in a plank"),
        pytest.param(np.stack([turn(WALK[t], 9 * t) for t in range(T)]), id="turning over"),
    ],
)
def test_other_postures_are_no_reason_to_rotate(caplog, body):
    assemble(body)
    assert not caplog.messages


def test_a_camera_that_pans_along_a_lying_person_is_no_reason_to_rotate():
    shifts_m = np.linspace(-0.5, 0.5, T)[:, None, None] * [1, 0, 0]
    estimate = assemble(turn(STAND, -90) + shifts_m)
    assert find_rotation(estimate) == 90
    pan = np.tile(np.eye(3), (T, 1, 1))
    pan[:, 0, 2] = np.diff(estimate.pose.joints_2d[..., 0], axis=0).mean()
    background = BackgroundFlow(pan, np.zeros((T, 2)), np.ones((T, 2)))
    assert find_rotation(replace(estimate, background=background)) == 0


def reflect(body, normal, point):
    """Give a reflection the joints that a detector sees: its left knee is the body's right one."""
    normal = np.divide(normal, np.linalg.norm(normal))
    reflected = body - 2 * ((body - point) @ normal)[..., None] * normal
    return reflected[:, METRO_14.mirror_permutation()]


@pytest.mark.parametrize("body", [WALK, SQUAT], ids=["walk", "squat"])
@pytest.mark.parametrize("normal", [(1, 0, 1), (0, 0, 1)], ids=["oblique", "behind"])
def test_only_the_reflection_gets_the_warning_which_names_the_real_person(caplog, body, normal):
    body = body - [2, 0, 1]
    reflection, messages = reflect(body, normal, [-1.5, 0, 5]), {}
    for number in 1, 2:
        caplog.clear()
        is_real = assemble(body, reflection, person=number).pose.joints_camera[..., 2].mean() < 4.5
        messages[is_real] = number, caplog.text
    (real, silence), (unreal, warning) = messages[True], messages[False]
    assert not silence
    assert re.search(rf"person {unreal}: .*mirror.*person={real}\)", warning)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        pytest.param(WALK, WALK, id="walking in step"),
        pytest.param(SQUAT, SQUAT, id="squatting together"),
        pytest.param(WALK, reflect(WALK[::-1], (1, 0, 0), CENTRE), id="facing, out of step"),
        pytest.param(STAND, reflect(STAND, (1, 0, 0), CENTRE), id="facing, at rest"),
    ],
)
def test_two_real_people_get_no_warning(caplog, first, second):
    for number in 1, 2:
        assemble(first - [1, 0, 0], second + [1, 0, 0], person=number)
    assert not caplog.messages
