"""Faults that were put into estimates of a doll that sways its limbs and turns."""

import re
from dataclasses import dataclass, replace

import numpy as np
import pytest
from refining import detect_repairs

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14, swap_permutations
from flowpose.geometry.vectors import normalize, person_height
from flowpose.guided.refinement.flow_weights import sample_joint_flow
from flowpose.guided.refinement.repair import detect_outliers
from flowpose.io.storage import hdf5
from flowpose.io.storage.pose_file import read_pose, write_pose
from flowpose.types.pose import Keypoints, Pose

T, SIDE = 24, 96
NO_SWAPS = np.zeros((T, 3), bool)
# Hips, legs below them, arms.
EVERYTHING, LEGS, SHINS, ARMS = (1, 1, 1), (1, 1, 0), (0, 1, 0), (0, 0, 1)
CAMERA = PinholeCamera(np.full((T, 2), 200.0), np.full((T, 2), SIDE / 2))


@dataclass
class Scene:
    """An estimate (m), its keypoints (px), and flow that follows the joints; all with errors."""

    joints: np.ndarray
    keypoints: np.ndarray
    flow: np.ndarray
    height: float

    def detect(self):
        tracks = sample_joint_flow(self.flow, self.keypoints).tracks
        return detect_repairs(self.joints, self.keypoints, tracks, CAMERA, np.arange(T) / 10)

    def swap(self, keypoints_swapped, pose_swapped):
        self.keypoints, self.joints = (
            np.take_along_axis(points, swap_permutations(frames)[..., None], axis=1)
            for points, frames in ((self.keypoints, keypoints_swapped), (self.joints, pose_swapped))
        )

    def hide(self, missing):
        """Nobody is found in these frames, where the pose is interpolated."""
        self.keypoints[missing] = np.nan
        valid, frames = np.flatnonzero(~missing), np.flatnonzero(missing)
        for joint in self.joints.reshape(T, -1).T:
            joint[frames] = np.interp(frames, valid, joint[valid])


def make_scene(body, seed, turn=0.0):
    """Make a scene in whose middle the person turns around by `turn`, rad."""
    rng = np.random.default_rng(seed)
    joints = np.tile(body, (T, 1, 1))
    time = np.arange(T) / 10
    swing = np.sin(2 * np.pi * rng.uniform(0.5, 1) * time + rng.uniform(0, 6))
    swing *= rng.uniform(0.1, 0.3)
    for joint, amplitude in ((0, 1), (1, 0.5), (5, -1), (4, -0.5), (6, -1), (7, -0.5), (11, 1)):
        joints[:, joint, 2] += amplitude * swing
        joints[:, joint, 0] += 0.3 * amplitude * swing
    yaw = rng.uniform(0, 6) + rng.uniform(-0.5, 0.5) * time + turn * (time >= T / 20)
    cos, sin, zero = np.cos(yaw), np.sin(yaw), 0 * yaw
    rotation = np.array([[cos, zero, sin], [zero, zero + 1, zero], [-sin, zero, cos]])
    joints = np.einsum("abt,tjb->tja", rotation, joints)
    pixels = CAMERA.project(joints + np.stack([0.1 * np.sin(time), zero, zero + 4.5], -1)[:, None])
    height = person_height(pixels)
    grid = np.moveaxis(np.mgrid[:SIDE, :SIDE], 0, -1)[..., ::-1]
    flow = np.zeros((T - 1, SIDE, SIDE, 2), np.float32)
    for t in range(T - 1):
        distance = np.linalg.norm(grid[:, :, None] - pixels[t], axis=-1)
        motion = (pixels[t + 1] - pixels[t])[distance.argmin(-1)]
        flow[t] = np.where(distance.min(-1)[..., None] < 0.06 * height, motion, 0)
        flow[t] += 0.015 * height * rng.standard_normal(2)
    keypoints = pixels + 0.012 * height * rng.standard_normal(pixels.shape)
    estimate = joints + 0.03 * rng.standard_normal((1, 14, 3))
    estimate += 0.02 * rng.standard_normal(joints.shape)
    return Scene(estimate, keypoints, flow, height)


def test_a_sequence_without_faults_is_left_as_it_is(body):
    """test_repair_rates.py tries many more."""
    repairs = make_scene(body, 0).detect()
    assert not repairs.repaired.any()
    assert repairs.summary() == []


@pytest.mark.slow
@pytest.mark.parametrize("where", ["both", "keypoints", "pose"])
def test_swaps_are_found(body, where):
    """In three frames and in one."""
    true_positives = total = false_positives = 0
    for seed in range(12):
        groups = (EVERYTHING, LEGS, SHINS, ARMS)[seed % 4]
        scene = make_scene(body, seed)
        fault = NO_SWAPS.copy()
        fault[4 + seed : 7 + seed] = fault[17 + seed % 4] = groups
        keypoints_swapped = NO_SWAPS if where == "pose" else fault
        pose_swapped = NO_SWAPS if where == "keypoints" else fault
        scene.swap(keypoints_swapped, pose_swapped)
        repairs = scene.detect()
        for true, reported in (
            (keypoints_swapped, repairs.keypoints_swapped),
            (pose_swapped, repairs.pose_swapped),
        ):
            true_positives += (true & reported).sum()
            false_positives += (~true & reported).sum()
            total += true.sum()
    assert total > 80
    assert false_positives <= 0.02 * total
    assert true_positives >= 0.95 * total


@pytest.mark.slow
def test_a_frame_that_mixes_both_sides_does_not_hide_a_swap(body):
    """As MediaPipe does at the end of one: here, in frame 14, joints are between both sides."""
    for seed in range(6):
        scene = make_scene(body, seed)
        fault = NO_SWAPS.copy()
        fault[6:14] = EVERYTHING
        scene.swap(fault, fault)
        mirrored = swap_permutations(np.ones(3, bool))
        for points in (scene.keypoints, scene.joints):
            points[14] = 0.5 * (points[14] + points[14, mirrored])
        repairs = scene.detect()
        clear = np.arange(T) != 14
        np.testing.assert_array_equal(repairs.keypoints_swapped[clear], fault[clear])
        np.testing.assert_array_equal(repairs.pose_swapped[clear], fault[clear])


def test_a_joint_that_was_never_detected_does_not_matter(body):
    """If there are only keypoints, it is unknown in the pose, too."""
    scene = make_scene(body, 0)
    fault = NO_SWAPS.copy()
    fault[8:10] = EVERYTHING
    scene.swap(fault, fault)
    ankle = METRO_14.index["l_ankle"]
    scene.joints[:, ankle] = scene.keypoints[:, ankle] = np.nan
    repairs = scene.detect()
    np.testing.assert_array_equal(repairs.pose_swapped, fault)
    np.testing.assert_array_equal(repairs.keypoints_swapped, fault)


@pytest.mark.slow
@pytest.mark.parametrize("gap", [1, 2])
def test_sides_are_followed_past_frames_in_which_nobody_was_found(body, gap):
    """In some of these scenes limbs lie on one another there, and nothing tells them apart."""
    n_correct = 0
    for seed in range(12):
        scene = make_scene(body, seed)
        fault = NO_SWAPS.copy()
        missing = np.zeros(T, bool)
        missing[8 : 8 + gap] = fault[8 + gap : 10 + gap] = True
        scene.swap(fault, fault)
        scene.hide(missing)
        repairs = scene.detect()
        reported = np.stack([repairs.keypoints_swapped, repairs.pose_swapped])
        n_correct += (reported == fault)[:, ~missing].all()
    assert n_correct >= 8


@pytest.mark.slow
@pytest.mark.parametrize("groups", [LEGS, ARMS])
def test_halves_of_a_body_belong_together(body, groups):
    """After so many frames in which nobody was found, only the trunk tells."""
    for seed in range(12):
        scene = make_scene(body, seed)
        fault = NO_SWAPS.copy()
        missing = np.zeros(T, bool)
        missing[7:11] = True
        fault[11:] = groups
        scene.swap(fault, fault)
        scene.hide(missing)
        repairs = scene.detect()
        for reported in (repairs.keypoints_swapped, repairs.pose_swapped):
            differ = reported[:, 0] != reported[:, 2]
            np.testing.assert_array_equal(differ[~missing], fault.any(1)[~missing])


@pytest.mark.slow
@pytest.mark.parametrize(("gap", "followed"), [(2, True), (3, False)])
def test_a_person_may_turn_while_nobody_sees_them(body, gap, followed):
    """After a short gap, the flow shows that sides are swapped. After a long one, it cannot."""
    swapped = []
    for seed in range(6):
        scene = make_scene(body, seed, turn=np.pi)
        missing = np.zeros(T, bool)
        missing[12 - gap : 12] = True
        scene.flow[11 - gap : 12] = 0
        scene.hide(missing)
        repairs = scene.detect()
        swapped.append(repairs.repaired[~missing].any())
    assert any(swapped) == followed


@pytest.mark.parametrize("groups", [EVERYTHING, SHINS])
def test_of_two_consistent_labellings_the_one_of_most_frames_is_right(body, groups):
    for majority in (False, True):
        scene = make_scene(body, 1)
        fault = NO_SWAPS.copy()
        fault[:9] = groups
        scene.swap(*2 * [fault ^ (np.array(groups, bool) & majority)])
        repairs = scene.detect()
        np.testing.assert_array_equal(repairs.keypoints_swapped, fault)
        np.testing.assert_array_equal(repairs.pose_swapped, fault)


@pytest.mark.slow
def test_outliers_are_found_and_no_other_keypoints(body):
    fault, n_found = np.zeros((T, 14), bool), 0
    fault[6, METRO_14.index["r_wrist"]] = fault[[14, 15], METRO_14.index["l_ankle"]] = True
    for seed in range(10):
        scene = make_scene(body, seed)
        direction = normalize(SIDE / 2 - scene.keypoints[fault])
        scene.keypoints[fault] += 0.45 * scene.height * direction
        tracks = sample_joint_flow(scene.flow, scene.keypoints).tracks
        outliers = detect_outliers(scene.keypoints, tracks, NO_SWAPS)
        assert not outliers[~fault].any()
        n_found += outliers.sum()
    assert n_found >= 0.8 * 10 * fault.sum()


def test_a_missing_keypoint_is_not_an_error(body):
    scene = make_scene(body, 2)
    scene.keypoints[5:8, ::3] = scene.keypoints[10] = scene.keypoints[:, [2, 3, 12, 13]] = np.nan
    repairs = scene.detect()
    assert not repairs.repaired.any()


def test_points_are_propagated_over_several_frames():
    flow = np.zeros((3, 20, 20, 2), np.float32)
    flow[0, 5, 5], flow[1, 5, 7], flow[2, 8, 7] = (2, 0), (0, 3), (1, 1)
    points = np.full((4, 14, 2), np.nan)
    points[0, 0], points[1, 1], points[2, 2] = (5, 5), (19, 19.5), (3, 3)
    after_1, after_2, after_3 = sample_joint_flow(flow, points).tracks
    np.testing.assert_array_equal(
        [after_1[0, 0], after_2[0, 0], after_3[0, 0]], [(7, 5), (7, 8), (8, 9)]
    )
    assert np.isnan(after_1[1, 1]).all()  # off the image
    np.testing.assert_array_equal(after_1[2, 2], (3, 3))
    assert np.isnan(after_2[2, 2]).all()  # after the end
    assert np.isnan(after_1[3]).all()


def test_the_log_and_the_file_say_what_was_repaired(body, tmp_path, provenance):
    scene = make_scene(body, 0)
    fault = NO_SWAPS.copy()
    original = scene.keypoints.copy()
    fault[7:9] = ARMS
    scene.swap(fault, NO_SWAPS)
    repairs = scene.detect()
    (line,) = repairs.summary()
    assert re.search(r"keypoints: .*\barms\b.*\[7, 8\]", line)
    pose = Pose(scene.joints, np.zeros((T, 3)), scene.keypoints)
    write_pose(tmp_path / "pose_1.h5", replace(pose, repairs=repairs), provenance)
    with hdf5.open_file(tmp_path / "pose_1.h5") as h5:
        assert np.flatnonzero(h5["repaired"]).tolist() == [7, 8]
        np.testing.assert_array_equal(h5["keypoints_swapped"][:], fault)
        assert not h5["pose_swapped"][:].any()
        assert h5["carried"].shape == (T, 14)
    # By the file, scores compare poses with the keypoints that they were refined toward.
    keypoints = Keypoints(scene.keypoints, np.ones((T, 14)))
    used = keypoints.apply_repairs(read_pose(tmp_path / "pose_1.h5").repairs).detected_joints()
    np.testing.assert_array_equal(used, original)
