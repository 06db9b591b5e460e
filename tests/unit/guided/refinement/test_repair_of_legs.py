"""Legs that swap their names when they meet, seen from the side and without any flow."""

import numpy as np
import pytest
from puppet import SIZE, detected, puppet
from refining import detect_repairs, refine_pose
from stepper import on_treadmill, stepping
from walker import JointFlow, captured

from benchmarks.check_repair import turn_sides
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import MIRRORED
from flowpose.guided.refinement.repair import undo_pose_swaps

RIGHT, LEFT = [0, 1], [5, 4]


def from_the_side(joints, time):
    """METRO_14 in the axes of a camera that follows the person at 5 m."""
    return (on_treadmill(joints, time)[:, :14] - [0, 0.9, 0]) * [1, -1, -1] + [0, 0, 5]


def detect(joints, time):
    camera = PinholeCamera(np.full((len(time), 2), 500.0), np.zeros((len(time), 2)))
    noise = np.random.default_rng(0).normal(0, 1, (len(time), 14, 2))
    tracks = np.full((3, len(time), 14, 2), np.nan)
    relative = joints - joints[:, 2:4].mean(1, keepdims=True)
    keypoints = camera.project(joints) + noise
    return detect_repairs(relative, keypoints, tracks, camera, time)


@pytest.mark.parametrize("fps", [15, 30, 60])
@pytest.mark.parametrize("merged", [False, True])
def test_legs_pass_each_other(fps, merged):
    """For two seconds, the front leg is called the left one. Each stays at the depth of its hip."""
    joints, time = stepping((0.55, 0.55), fps=fps)
    true = from_the_side(joints, time)
    lead = (true[:, RIGHT, 0] - true[:, LEFT, 0]).mean(1)
    swapped = (lead > 0) & (time > 1.5) & (time < 3.8)
    estimate = true.copy()
    if merged:
        hidden = np.abs(lead) < 0.1
        estimate[np.ix_(hidden, LEFT, [0, 1])] = true[np.ix_(hidden, RIGHT, [0, 1])]
    estimate[np.ix_(swapped, RIGHT + LEFT, [0, 1])] = estimate[
        np.ix_(swapped, LEFT + RIGHT, [0, 1])
    ]

    repairs = detect(estimate, time)
    apart = np.abs(lead) > 0.15
    assert (swapped & apart).sum() > 0.8 * fps
    np.testing.assert_array_equal(
        repairs.keypoints_swapped[apart], np.outer(swapped, [0, 1, 0])[apart]
    )
    np.testing.assert_allclose(undo_pose_swaps(estimate, repairs.pose_swapped)[apart], true[apart])


def test_legs_that_were_swapped_as_a_whole_get_their_depth_back_too():
    true = from_the_side(*stepping())
    swapped = np.zeros((len(true), 3), bool)
    swapped[30:50, 1] = True
    estimate = true.copy()
    estimate[30:50, RIGHT + LEFT] = true[30:50, LEFT + RIGHT]
    np.testing.assert_array_equal(undo_pose_swaps(estimate, swapped), true)


@pytest.mark.parametrize("step_time", [0.5, 0.9])
def test_a_foot_may_stop_beside_the_other_one(step_time):
    joints, time = stepping((0.45, 0), (step_time, step_time))
    assert not detect(from_the_side(joints, time), time).repaired.any()


@pytest.mark.parametrize("clip", ["07_01", "09_01"])
def test_a_real_walk_and_a_run_are_left_alone(clip):
    joints, time = captured(clip)
    travel = np.ptp(joints[:, 2], axis=0)
    if travel[2] > travel[0]:
        joints = joints[..., ::-1] * [1, 1, -1]
    assert not detect(from_the_side(joints, time), time).repaired.any()


def test_a_foot_that_taps_beside_the_other_once_is_no_gait():
    """From the side, the legs come together and part again, as if they had bounced."""
    time = np.arange(120) / 30
    thigh = np.interp(time, [2.3, 2.5, 2.7], [25, 0, 25])
    joints = puppet(np.outer(thigh, [1, 0]), 0)[:, :14] + [0, 0, 5]
    assert not detect(joints, time).repaired.any()


@pytest.mark.parametrize("degrees", [130, 180])
@pytest.mark.parametrize("step", [1, -1], ids=["flips and drifts back", "drifts and flips back"])
def test_the_exact_frames_beside_a_flip_are_not_swapped(degrees, step):
    """Somebody keeps still, seen from the side. The estimate is wrong from 0.4 to 1.2 s."""
    time = np.arange(90) / 30
    joints = puppet(np.full((90, 2), 28), 40)[:, :14] + [0, 0, 5]
    turn = degrees * np.interp(time, [0.6, 1.2], [1, 0]) * (time >= 0.4)
    repairs = detect(turn_sides(joints, turn[::step]), time)
    assert not repairs.repaired[turn[::step] == 0].any()


def test_a_swap_at_the_end_of_a_quarter_turn_is_repaired():
    """MediaPipe does this when somebody turns their back to the camera."""
    time = np.arange(12) / 10
    turn = np.interp(time, [0.3, 0.9], [0, 95])
    joints = turn_sides(puppet(np.full((12, 2), 5), 10)[:, :14], turn)
    joints[9:] = joints[9:, MIRRORED]
    repairs = detect(joints + [0, 0, 5], time)
    np.testing.assert_array_equal(repairs.pose_swapped.all(1), time >= 0.9)


def test_feet_and_confidences_are_swapped_back_with_their_legs():
    time = np.arange(12) / 10
    joints = puppet(np.tile([50, -20], (12, 1)), 10, [20, -20])
    confidence = np.linspace(0.6, 1, 18)
    estimate, keypoints, header = detected(joints, time, confidence)
    flow = JointFlow(keypoints.joints_2d.copy(), SIZE)
    for values in (keypoints.joints_2d, keypoints.confidence):
        values[5:8] = values[5:8, MIRRORED]
    keypoints.feet[5:8] = keypoints.feet[5:8, [2, 3, 0, 1]]
    pose = refine_pose(estimate, keypoints, flow, PinholeCamera.from_header(header), time)
    np.testing.assert_allclose(pose.feet[6], pose.feet[0], atol=1e-3)
    np.testing.assert_allclose(pose.confidence[6], confidence, atol=1e-3)
