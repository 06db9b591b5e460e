"""Joints of which a detector is sure, but which cannot be where it puts them."""

import json
from dataclasses import replace

import numpy as np
import pytest
from puppet import detected, find_visible, puppet, squats
from walker import JointFlow, walker

from flowpose.exports.pose_formats import write_coco, write_openpose
from flowpose.geometry.skeletons import COCO_17, WITH_FEET
from flowpose.io.storage.pose_file import write_keypoints, write_pose
from flowpose.people.person import read_person
from flowpose.people.sources.keypoints import BODY_25
from flowpose.types.pose import Keypoints

RIGHT_FOOT = {"r_ankle", "r_heel", "r_toe"}
RIGHT_LEG = RIGHT_FOOT | {"r_knee"}
ANKLE, KNEE, HIP = (WITH_FEET.index[f"r_{name}"] for name in ("ankle", "knee", "hip"))
FAULT = slice(60, 90)


def find_unseen(joints, residual=None):
    """The names of the joints that are not visible during the fault. No other frame has any."""
    unseen = ~find_visible(joints, residual)
    assert not np.delete(unseen, FAULT, axis=0).any() and (unseen[FAULT] == unseen[75]).all()
    return set(np.array(WITH_FEET.joints)[unseen[75]].tolist())


@pytest.mark.parametrize(("factor", "unseen"), [(0.7, RIGHT_FOOT), (1.4, RIGHT_FOOT), (0.9, set())])
def test_a_shank_keeps_its_length(factor, unseen):
    joints, _ = squats(3)
    joints[FAULT, ANKLE] += (factor - 1) * (joints[FAULT, ANKLE] - joints[FAULT, KNEE])
    assert find_unseen(joints) == unseen


def test_a_bone_that_is_always_tiny_is_never_seen():
    joints, _ = squats(1)
    joints[:, ANKLE] += 0.85 * (joints[:, KNEE] - joints[:, ANKLE])
    assert np.flatnonzero(~find_visible(joints).any(0)).tolist() == [ANKLE, 14, 15]


def test_the_bones_of_a_pose_that_was_not_refined_may_jitter(rng):
    joints, _ = squats(3)
    assert find_visible(joints + rng.normal(0, 0.02, joints.shape)).mean() > 0.99


@pytest.mark.parametrize(
    ("hip", "knee", "unseen"),
    [
        pytest.param(150, 160, set(), id="knee at the chest"),
        pytest.param(-45, 100, set(), id="leg far behind"),
        pytest.param(-130, 0, RIGHT_LEG, id="thigh along the back"),
        pytest.param(20, -70, RIGHT_FOOT, id="knee bent backward"),
        pytest.param(20, 175, RIGHT_FOOT, id="shank in the thigh"),
    ],
)
def test_joints_have_limits(hip, knee, unseen):
    angles = np.zeros((2, 150, 2))
    angles[:, FAULT, 0] = [[hip], [knee]]
    assert find_unseen(puppet(*angles)) == unseen


def test_a_joint_that_stays_far_from_its_keypoint_is_not_seen():
    joints, _ = squats(3)
    residual = np.zeros((len(joints), 14))
    # A fast kick lags behind for a moment only.
    residual[FAULT, ANKLE] = residual[120:124, ANKLE] = 0.2
    assert find_unseen(joints, residual) == RIGHT_FOOT


@pytest.mark.parametrize("way", ["smaller", "farther"])
def test_a_skeleton_that_shrinks_onto_an_arm_is_not_seen_at_all(way):
    joints, _ = squats(4)
    joints[FAULT] = joints[FAULT] * 0.4 if way == "smaller" else joints[FAULT] + [0, 0, 6]
    assert find_unseen(joints) == set(WITH_FEET.joints)


def test_a_wrong_distance_may_last_for_seconds():
    joints, _ = squats(10)
    joints[200:380, :, 2] += 4
    assert np.flatnonzero(~find_visible(joints).all(1)).tolist() == list(range(200, 380))


def test_somebody_may_sprint_toward_the_camera_and_back():
    joints, time = squats(2)
    assert find_visible(joints + 9 * np.abs(time - 2)[:, None, None] * [0, 0, 1]).all()


def test_the_evidence_of_the_refinement_reaches_the_exports(tmp_path, provenance):
    """The right ankle is far from its keypoint."""
    joints, time = squats(1)
    pose, keypoints, header = detected(joints, time)
    residual = np.zeros((len(time), 14))
    residual[:, ANKLE] = 0.3
    pose = replace(pose, residual=residual)
    write_pose(tmp_path / "pose.h5", pose, provenance, header)
    write_keypoints(tmp_path / "keypoints.h5", keypoints, provenance)
    pose = read_person(tmp_path / "pose.h5", tmp_path / "keypoints.h5", tmp_path / "pose.h5")

    write_coco(tmp_path / "coco.json", pose)
    write_openpose(tmp_path / "openpose", pose)
    coco = json.loads((tmp_path / "coco.json").read_text())["annotations"][0]["keypoints"]
    (person,) = json.loads(next((tmp_path / "openpose").iterdir()).read_text())["people"]
    for skeleton, keypoints in ((COCO_17, coco), (BODY_25, person["pose_keypoints_2d"])):
        assert [keypoints[3 * ankle + 2] > 0 for ankle in skeleton.sides("ankle")] == [False, True]


def test_the_refinement_keeps_its_residuals():
    """For three frames, the keypoint of a wrist is 0.5 m too high."""
    scene = walker()
    pixels, wrist = scene.pixels, WITH_FEET.index["r_wrist"]
    pixels[8:11, wrist, 1] -= 0.5 * scene.camera.focal[0, 1] / 5
    keypoints = Keypoints(pixels, np.full(pixels.shape[:2], 0.1))
    pose = scene.refined(scene.estimate(), keypoints, JointFlow(scene.pixels), repair=False)
    np.testing.assert_allclose(pose.residual[8:11, wrist], 0.5, atol=0.05)
    assert np.delete(pose.residual, wrist, axis=1).max() < 0.04
