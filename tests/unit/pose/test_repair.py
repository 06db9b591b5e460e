"""Faults that were put into estimates of a doll that sways its limbs and turns."""

from dataclasses import dataclass

import numpy as np
import pytest

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14, swap_permutations
from flowpose.geometry.vectors import person_height
from flowpose.io import hdf5
from flowpose.io.pose_file import read_repairs, write_pose
from flowpose.pose.refinement.flow_weights import carry
from flowpose.pose.refinement.repair import find_errors
from flowpose.types.pose import Keypoints, Pose, RefinedPose

T, SIDE = 24, 96
NOBODY = np.zeros((T, 3), bool)
# Hips, legs below them, arms.
EVERYTHING, LEGS, SHINS, ARMS = (1, 1, 1), (1, 1, 0), (0, 1, 0), (0, 0, 1)
CAMERA = PinholeCamera(np.full((T, 2), 200.0), np.full((T, 2), SIDE / 2))
TRUSTED = np.ones((T - 1, 14))


@dataclass
class Scene:
    """An estimate (m), its detections (px), and flow that follows the joints; all with errors."""

    joints: np.ndarray
    detections: np.ndarray
    flow: np.ndarray
    height: float

    def errors(self, trust=TRUSTED):
        return find_errors(self.joints, self.detections, self.flow, trust, CAMERA)

    def exchange(self, by_seen, by_pose):
        self.detections, self.joints = (
            np.take_along_axis(points, swap_permutations(frames)[..., None], axis=1)
            for points, frames in ((self.detections, by_seen), (self.joints, by_pose))
        )

    def hide(self, missed):
        """Nobody is found in these frames, where the pose is interpolated."""
        self.detections[missed] = np.nan
        known, frames = np.flatnonzero(~missed), np.flatnonzero(missed)
        for joint in self.joints.reshape(T, -1).T:
            joint[frames] = np.interp(frames, known, joint[known])


def scene(body, seed, turn=0.0):
    """Args:
    turn: of the person in the middle of the sequence, rad.
    """
    rng = np.random.default_rng(seed)
    joints = np.tile(body, (T, 1, 1))
    time = np.arange(T) / 10
    swing = np.sin(2 * np.pi * rng.uniform(0.5, 1) * time + rng.uniform(0, 6))
    swing *= rng.uniform(0.1, 0.3)
    for joint, share in ((0, 1), (1, 0.5), (5, -1), (4, -0.5), (6, -1), (7, -0.5), (11, 1)):
        joints[:, joint, 2] += share * swing
        joints[:, joint, 0] += 0.3 * share * swing
    yaw = rng.uniform(0, 6) + rng.uniform(-0.5, 0.5) * time + turn * (time >= T / 20)
    cos, sin, zero = np.cos(yaw), np.sin(yaw), 0 * yaw
    rotation = np.array([[cos, zero, sin], [zero, zero + 1, zero], [-sin, zero, cos]])
    joints = np.einsum("abt,tjb->tja", rotation, joints)
    pixels = CAMERA.project(joints + np.stack([0.1 * np.sin(time), zero, zero + 4.5], -1)[:, None])
    height = person_height(pixels)
    place = np.moveaxis(np.mgrid[:SIDE, :SIDE], 0, -1)[..., ::-1]
    flow = np.zeros((T - 1, SIDE, SIDE, 2), np.float32)
    for t in range(T - 1):
        distance = np.linalg.norm(place[:, :, None] - pixels[t], axis=-1)
        motion = (pixels[t + 1] - pixels[t])[distance.argmin(-1)]
        flow[t] = np.where(distance.min(-1)[..., None] < 0.06 * height, motion, 0)
        flow[t] += 0.015 * height * rng.standard_normal(2)
    detections = pixels + 0.012 * height * rng.standard_normal(pixels.shape)
    estimate = joints + 0.03 * rng.standard_normal((1, 14, 3))
    estimate += 0.02 * rng.standard_normal(joints.shape)
    return Scene(estimate, detections, flow, height)


def test_a_sequence_without_faults_is_left_as_it_is(body):
    """test_repair_rates.py tries many more."""
    repairs = scene(body, 0).errors()
    assert not repairs.repaired.any()
    assert not repairs.outliers.any()
    assert repairs.summary() == []


@pytest.mark.parametrize("where", ["both", "detections", "pose"])
def test_exchanged_sides_are_found(body, where):
    """In three frames and in one."""
    found = total = wrong = 0
    for seed in range(12):
        parts = (EVERYTHING, LEGS, SHINS, ARMS)[seed % 4]
        one, fault = scene(body, seed), NOBODY.copy()
        fault[4 + seed : 7 + seed] = fault[17 + seed % 4] = parts
        by_seen = NOBODY if where == "pose" else fault
        by_pose = NOBODY if where == "detections" else fault
        one.exchange(by_seen, by_pose)
        repairs = one.errors()
        for is_wrong, got in (
            (by_seen, repairs.keypoints_swapped),
            (by_pose, repairs.pose_swapped),
        ):
            found += (is_wrong & got).sum()
            wrong += (~is_wrong & got).sum()
            total += is_wrong.sum()
    assert total > 80
    assert wrong <= 0.02 * total
    assert found >= 0.95 * total


def test_a_frame_that_mixes_both_sides_does_not_hide_an_exchange(body):
    """As MediaPipe does at the end of one: here, in frame 14, joints are between both sides."""
    for seed in range(6):
        one, fault = scene(body, seed), NOBODY.copy()
        fault[6:14] = EVERYTHING
        one.exchange(fault, fault)
        mirrored = swap_permutations(np.ones(3, bool))
        for points in (one.detections, one.joints):
            points[14] = 0.5 * (points[14] + points[14, mirrored])
        repairs = one.errors()
        clear = np.arange(T) != 14
        np.testing.assert_array_equal(repairs.keypoints_swapped[clear], fault[clear])
        np.testing.assert_array_equal(repairs.pose_swapped[clear], fault[clear])


def test_a_joint_that_was_never_detected_has_no_part_in_it(body):
    """If there are only detections, it is unknown in the pose, too."""
    one, fault = scene(body, 0), NOBODY.copy()
    fault[8:10] = EVERYTHING
    one.exchange(fault, fault)
    ankle = METRO_14.index["l_ankle"]
    one.joints[:, ankle] = one.detections[:, ankle] = np.nan
    repairs = one.errors()
    np.testing.assert_array_equal(repairs.pose_swapped, fault)
    np.testing.assert_array_equal(repairs.keypoints_swapped, fault)


@pytest.mark.parametrize("gap", [1, 2])
def test_sides_are_followed_past_frames_in_which_nobody_was_found(body, gap):
    """In some of these scenes limbs lie on one another there, and nothing tells them apart."""
    right = 0
    for seed in range(12):
        one, fault, missed = scene(body, seed), NOBODY.copy(), np.zeros(T, bool)
        missed[8 : 8 + gap] = fault[8 + gap : 10 + gap] = True
        one.exchange(fault, fault)
        one.hide(missed)
        repairs = one.errors()
        found = np.stack([repairs.keypoints_swapped, repairs.pose_swapped])
        right += (found == fault)[:, ~missed].all()
    assert right >= 8


@pytest.mark.parametrize("parts", [LEGS, ARMS])
def test_halves_of_a_body_belong_together(body, parts):
    """After so many frames in which nobody was found, only the trunk tells."""
    for seed in range(12):
        one, fault, missed = scene(body, seed), NOBODY.copy(), np.zeros(T, bool)
        missed[7:11] = True
        fault[11:] = parts
        one.exchange(fault, fault)
        one.hide(missed)
        repairs = one.errors()
        for found in (repairs.keypoints_swapped, repairs.pose_swapped):
            differ = found[:, 0] != found[:, 2]
            np.testing.assert_array_equal(differ[~missed], fault.any(1)[~missed])


@pytest.mark.parametrize(("gap", "followed"), [(2, True), (3, False)])
def test_a_person_may_turn_while_nobody_sees_them(body, gap, followed):
    """After a short gap, the flow shows that sides are exchanged. After a long one, it cannot."""
    exchanged = []
    for seed in range(6):
        one, missed = scene(body, seed, turn=np.pi), np.zeros(T, bool)
        missed[12 - gap : 12] = True
        one.flow[11 - gap : 12] = 0
        one.hide(missed)
        repairs = one.errors()
        exchanged.append(repairs.repaired[~missed].any())
    assert any(exchanged) == followed


@pytest.mark.parametrize("parts", [EVERYTHING, SHINS])
def test_of_two_consistent_labellings_the_one_of_most_frames_is_right(body, parts):
    for most in (False, True):
        one, fault = scene(body, 1), NOBODY.copy()
        fault[:9] = parts
        one.exchange(*2 * [fault ^ (np.array(parts, bool) & most)])
        repairs = one.errors()
        np.testing.assert_array_equal(repairs.keypoints_swapped, fault)
        np.testing.assert_array_equal(repairs.pose_swapped, fault)


def with_jumps(body, seed):
    one, fault = scene(body, seed), np.zeros((T, 14), bool)
    fault[6, METRO_14.index["r_wrist"]] = fault[[14, 15], METRO_14.index["l_ankle"]] = True
    for t, joint in np.argwhere(fault):
        way = SIDE / 2 - one.detections[t, joint]
        one.detections[t, joint] += 0.45 * one.height * way / np.linalg.norm(way)
    return one, fault


def test_detections_that_jump_are_left_out_and_no_others(body):
    jumps = found = wrong = 0
    for seed in range(10):
        one, fault = with_jumps(body, seed)
        masked = one.errors().outliers
        jumps += fault.sum()
        found += (fault & masked).sum()
        wrong += (~fault & masked).sum()
    assert wrong == 0
    assert found >= 0.9 * jumps


def test_jumps_count_only_where_the_flow_before_or_after_them_leads_back(body):
    one, fault = with_jumps(body, 0)
    np.testing.assert_array_equal(one.errors().outliers, fault)
    wrist, ankle = METRO_14.index["r_wrist"], METRO_14.index["l_ankle"]
    trust = TRUSTED.copy()
    trust[5, wrist] = trust[14, ankle] = 0.4
    np.testing.assert_array_equal(one.errors(trust).outliers, fault)
    trust[6, wrist] = trust[[13, 15], ankle] = 0.4
    assert not one.errors(trust).outliers.any()


def test_a_missing_detection_is_not_an_error(body):
    one = scene(body, 2)
    one.detections[5:8, ::3] = one.detections[10] = one.detections[:, [2, 3, 12, 13]] = np.nan
    repairs = one.errors()
    assert not repairs.repaired.any()
    assert not repairs.outliers.any()


def test_points_are_carried_over_several_frames():
    flow = np.zeros((3, 20, 20, 2), np.float32)
    flow[0, 5, 5], flow[1, 5, 7], flow[2, 8, 7] = (2, 0), (0, 3), (1, 1)
    points = np.full((4, 14, 2), np.nan)
    points[0, 0], points[1, 1], points[2, 2] = (5, 5), (19, 19.5), (3, 3)
    one, two, three = carry(flow, points, 3)
    np.testing.assert_array_equal([one[0, 0], two[0, 0], three[0, 0]], [(7, 5), (7, 8), (8, 9)])
    assert np.isnan(one[1, 1]).all()  # off the image
    np.testing.assert_array_equal(one[2, 2], (3, 3))
    assert np.isnan(two[2, 2]).all()  # after the end
    assert np.isnan(one[3]).all()


def test_the_log_and_the_file_say_what_was_repaired(body, tmp_path, provenance):
    one, fault = scene(body, 0), NOBODY.copy()
    right = one.detections.copy()
    fault[7:9] = ARMS
    one.exchange(fault, NOBODY)
    repairs = one.errors()
    assert repairs.summary() == ["detections: left and right arms exchanged in frames [7, 8]"]
    pose = Pose(one.joints, np.zeros((T, 3)), one.detections)
    write_pose(tmp_path / "pose_1.h5", RefinedPose(pose, repairs), provenance)
    with hdf5.open_file(tmp_path / "pose_1.h5") as h5:
        assert np.flatnonzero(h5["repaired"]).tolist() == [7, 8]
        np.testing.assert_array_equal(h5["keypoints_swapped"][:], fault)
        assert not h5["pose_swapped"][:].any()
        assert h5["outliers"].shape == (T, 14)
    # By the file, scores compare poses with the detections that they were refined toward.
    keypoints = Keypoints(one.detections, np.ones((T, 14)))
    used = keypoints.apply_repairs(read_repairs(tmp_path / "pose_1.h5")).detected_joints()
    np.testing.assert_array_equal(used, right)
