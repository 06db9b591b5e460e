"""The refinement keeps the peaks of fast motions, and the poses of people who are not upright."""

from pathlib import Path

import numpy as np
import pytest
from refining import refine_pose
from scipy.spatial.transform import Rotation

from flowpose.estimates.lifting.lifter import lift_pose
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES
from flowpose.geometry.vectors import norm, normalize, root_relative
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.pose import Keypoints, Pose

SCENES = Path(__file__).parents[4] / "resources" / "mocap" / "scenes.npz"
RATE = 30


def film(scene, yaw_deg, pitch_deg=0):
    """Show motion capture to a camera 6 m away: its joints, the camera, and the times."""
    with np.load(SCENES) as file:
        joints = file[scene][:, :14] / 1000
    rotation = Rotation.from_euler("yx", [yaw_deg, 180 + pitch_deg], degrees=True).as_matrix()
    joints = (joints - joints.mean((0, 1))) @ rotation.T + [0, 0, 6]
    ones = np.ones((len(joints), 2))
    return joints, PinholeCamera(1000 * ones, 500 * ones), np.arange(len(joints)) / RATE


def measure_knee_ranges(joints):
    thighs = normalize(joints[:, KNEES] - joints[:, HIPS])
    shanks = normalize(joints[:, ANKLES] - joints[:, KNEES])
    return np.ptp(np.degrees(np.arccos(np.vecdot(thighs, shanks))), axis=0)


@pytest.mark.slow
@pytest.mark.parametrize("yaw_deg", [0, 90])
def test_an_exact_runner_keeps_the_range_of_the_knees(yaw_deg):
    joints, camera, time = film("run", yaw_deg)
    pixels = camera.project(joints)
    tracks = np.full((TRACK_STEPS, *pixels.shape), np.nan)
    for step, track in enumerate(tracks, 1):
        track[:-step] = pixels[step:]
    ones = np.ones(pixels.shape[:2])
    estimate = Pose(root_relative(joints), joints[:, HIPS].mean(1), pixels)
    flow = JointFlow(tracks, 0 * ones[1:])
    refined = refine_pose(estimate, Keypoints(pixels, ones), flow, camera, time)
    ranges = measure_knee_ranges(refined.joints_3d)
    np.testing.assert_allclose(ranges, measure_knee_ranges(joints), atol=2)


@pytest.mark.parametrize("pitch_deg", [-80, 120, -120])
def test_the_lifter_knows_people_who_are_not_upright(pitch_deg):
    """The person is tipped toward the camera, as in a vault."""
    joints, camera, time = film("jacks", 30, pitch_deg)
    estimate = root_relative(joints)
    confidence = np.ones(joints.shape[:2])
    lifted = lift_pose(camera.project(joints), confidence, camera, time, estimate)
    # The upright person is 0.04 m off. Without such poses in the training, these are 0.09 to 0.15.
    assert norm(lifted - estimate).mean() < 0.07
