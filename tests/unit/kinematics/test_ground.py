"""Aligning poses with the ground plane, for formats with y up."""

import numpy as np
import pytest

from flowpose.geometry.skeletons import HIPS, METRO_14
from flowpose.kinematics.ground import align_to_ground

ANKLES = [METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]]
ANKLE_M = 0.08
STEP_M = 0.6
STEP_S = 0.5
N_STEPS = 5


@pytest.fixture
def standing(body):
    """A person on the ground, with the hips above x = z = 0: x right, y up, z toward the camera."""
    joints = body * [1, -1, -1]
    joints[:, 1] += 0.85 + ANKLE_M
    joints[ANKLES, 1] = ANKLE_M
    joints[METRO_14.index["neck"], 2] = joints[ANKLES, 2].mean()
    return joints


def to_camera(joints, pitch=0.0):
    """Joints in the axes of a camera that is 1.5 m high, 7 m away and pitched down, degrees."""
    x, y, z = np.moveaxis(np.array([0, 1.5, 7]) - joints, -1, 0)
    sin, cos = np.sin(np.radians(pitch)), np.cos(np.radians(pitch))
    return np.stack([-x, y * cos - z * sin, y * sin + z * cos], -1)


@pytest.mark.parametrize("fps", [10, 30, 60])
@pytest.mark.parametrize("pitch", [0, 8])
def test_a_person_who_walks_toward_a_camera_stays_on_the_ground(standing, fps, pitch):
    """By 3 m, in five steps."""
    time = np.arange(round(N_STEPS * STEP_S * fps) + 1) / fps
    steps = time / STEP_S
    joints = standing + STEP_M * steps[:, None, None] * [0, 0, 1]
    for foot, ankle in enumerate(ANKLES):
        # In every other step, a foot swings forward by two steps.
        swing = np.clip(steps[:, None] - np.arange(foot, N_STEPS, 2), 0, 1)
        forward = (swing**2 * (3 - 2 * swing)).sum(1)
        joints[:, ankle, 1] = ANKLE_M + 0.1 * np.sin(np.pi * swing).sum(1)
        joints[:, ankle, 2] = STEP_M * (foot - 0.5 + 2 * forward)
    aligned = align_to_ground(to_camera(joints, pitch), time)
    np.testing.assert_allclose(aligned, joints, atol=0.02)
    assert np.ptp(aligned[:, HIPS, 2].mean(1)) == pytest.approx(3, abs=1e-3)


@pytest.mark.parametrize(("pitch", "tolerance"), [(0, 1e-3), (25, 0.025)])
def test_a_person_who_jumps_leaves_the_ground(standing, pitch, tolerance):
    """0.4 m high, twice in 2 s. Only the upright body shows how the camera is tilted."""
    time = np.arange(61) / 30
    height = np.maximum(0, 0.4 - 4.9 * ((time % 1) - 0.5) ** 2)
    joints = standing + height[:, None, None] * [0, 1, 0]
    np.testing.assert_allclose(
        align_to_ground(to_camera(joints, pitch), time), joints, atol=tolerance
    )


def test_a_person_who_lies_is_on_the_ground(standing):
    """On the back, with the head away from the camera."""
    lying = standing[:, [0, 2, 1]] * [1, 1, -1]
    lying += [0, ANKLE_M - lying[ANKLES, 1].mean(), standing[HIPS, 1].mean()]
    joints = np.tile(lying, (30, 1, 1))
    aligned = align_to_ground(to_camera(joints), np.arange(30) / 30)
    np.testing.assert_allclose(aligned, joints, atol=5e-3)


def test_a_person_who_stands_with_one_heel_up_is_not_tilted(standing):
    """For 10 s, with one ankle 6 cm above the other."""
    standing[ANKLES, 1] += [0.03, -0.03]
    joints = np.tile(standing, (300, 1, 1))
    aligned = align_to_ground(to_camera(joints), np.arange(300) / 30)
    np.testing.assert_allclose(aligned, joints, atol=0.02)
