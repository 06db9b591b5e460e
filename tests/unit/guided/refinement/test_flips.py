"""Flips between front and back are repaired or left out, and real turns are kept."""

import numpy as np
import pytest
from puppet import filmed, find_visible, squats
from scipy.spatial.transform import Rotation

from flowpose.geometry.skeletons import HIPS, MIRRORED
from flowpose.geometry.vectors import root_relative
from flowpose.guided.refinement.flips import find_flipped_frames, undo_depth_flips

SQUATS, TIME = squats(3)
JOINTS = root_relative(SQUATS[:, :14])
ALL = np.ones(len(TIME), bool)


def turn(joints, degrees):
    """Turn the joints about the vertical, by one angle or by one for each frame."""
    degrees = np.broadcast_to(degrees, len(joints))[:, None]
    return joints @ Rotation.from_euler("y", degrees, degrees=True).as_matrix().mT


def blend(joints, flipped, start, end, seconds=0.2):
    """The pose is `flipped` from start to end. It takes `seconds` to get there, and back."""
    share = np.interp(TIME, [start - seconds, start, end, end + seconds], [0, 1, 1, 0])
    return joints + share[:, None, None] * (flipped - joints)


@pytest.mark.parametrize("view_deg", [0, 45, 90])
@pytest.mark.parametrize("seconds", [0.01, 0.2])
def test_a_mirrored_depth_is_repaired(view_deg, seconds):
    joints = turn(JOINTS, view_deg)
    seen = blend(joints, joints * [1, 1, -1], 2.8, 3.3, seconds)
    is_clear = (TIME < 2.6) | (TIME > 3.5) | (np.abs(TIME - 3.05) < 0.25)
    np.testing.assert_allclose(
        undo_depth_flips(seen, TIME, ALL)[is_clear], joints[is_clear], atol=1e-9
    )


def test_the_depth_is_kept_if_a_lone_flip_does_not_show_which_side_is_right():
    seen = blend(JOINTS, JOINTS * [1, 1, -1], 3.1, 9)
    np.testing.assert_array_equal(undo_depth_flips(seen, TIME, ALL), seen)


@pytest.mark.parametrize(("start", "end"), [(2.8, 3.3), (2.95, 3.05), (-1, 1.2), (4.8, 9)])
def test_the_shorter_side_of_a_flip_is_not_visible(start, end):
    visible = find_visible(blend(JOINTS, JOINTS[:, MIRRORED], start, end))
    assert not visible[(start - 0.1 < TIME) & (end + 0.1 > TIME)].any()
    assert visible[(start - 0.5 > TIME) | (end + 0.5 < TIME)].all()


@pytest.mark.parametrize("rate", [10, 30])
@pytest.mark.parametrize("start", [0, 4])
def test_a_smoothed_flip_of_a_wavering_trunk_is_found(start, rate):
    time = np.arange(6 * rate) / rate
    degrees = np.interp(time - start, [-0.5, 0, 0.3, 0.8], [-70, 0, 170, 240])
    joints = turn(np.tile(JOINTS[0], (len(time), 1, 1)), degrees)
    is_flipped = find_flipped_frames(joints, time, np.ones(len(time), bool))
    is_wrong = time > 4.1 if start else time < 0.2
    assert is_flipped[is_wrong].all() and is_flipped.sum() <= is_wrong.sum() + 0.3 * rate


@pytest.mark.parametrize(("degrees", "is_possible"), [(80, True), (170, False)])
def test_the_hips_cannot_turn_round_without_the_shoulders(degrees, is_possible):
    joints = JOINTS.copy()
    twist = np.interp(TIME, [2, 2.5, 3.5, 4], [0, degrees, degrees, 0])
    joints[:, HIPS] = turn(JOINTS[:, HIPS], twist)
    is_flipped = find_flipped_frames(joints, TIME, ALL)
    assert (is_flipped[twist > 70] != is_possible).all() and not is_flipped[twist < 40].any()


@pytest.mark.slow
def test_a_flip_at_the_bottom_of_a_squat_does_not_double_the_range_of_the_hips():
    pose = filmed(blend(SQUATS, SQUATS * [1, 1, -1], 2.8, 3.3), TIME)
    flexion = pose.compute_angles(pose.joints_camera)["flexion"][:, HIPS]
    flexion[pose.find_uncertain_angles()["flexion"][:, HIPS]] = np.nan
    assert np.nanmax(flexion) - np.nanmin(flexion) == pytest.approx(65, abs=3)


@pytest.mark.parametrize(
    ("degrees", "seconds"), [(180, 0.5), (360, 0.9), (1080, 2.0)], ids=["half", "whole", "three"]
)
def test_turning_jumps_and_pirouettes_are_kept(degrees, seconds):
    progress = (1 - np.cos(np.pi * np.clip((TIME - 2) / seconds, 0, 1))) / 2
    joints = turn(JOINTS, degrees * progress)
    assert not find_flipped_frames(joints, TIME, ALL).any()
    np.testing.assert_array_equal(undo_depth_flips(joints, TIME, ALL), joints)


def test_somebody_may_turn_round_while_they_are_not_seen():
    joints = turn(JOINTS, 180 * (TIME > 3))
    assert not find_flipped_frames(joints, TIME, np.abs(TIME - 3) > 0.3).any()
    assert not find_flipped_frames(joints, TIME, ~ALL).any()
