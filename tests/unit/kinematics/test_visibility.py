"""Which joints are seen, and the expected errors of their angles."""

import json
from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, detected, filmed, find_visible, squats
from scipy.spatial.transform import Rotation
from scipy.stats import norm
from walker import JointFlow, walker

from flowpose.exports.coco_keypoints import convert_to_coco
from flowpose.exports.pose_formats import write_coco, write_openpose
from flowpose.geometry.skeletons import COCO_17, LIMBS, WITH_FEET
from flowpose.io.storage.pose_file import write_keypoints, write_pose
from flowpose.kinematics.visibility import estimate_angle_errors
from flowpose.people.person import read_person
from flowpose.people.sources.keypoints import BODY_25
from flowpose.types.pose import Keypoints

RIGHT_FOOT = {"r_ankle", "r_heel", "r_toe"}
ANKLE, KNEE, HIP = (WITH_FEET.index[f"r_{name}"] for name in ("ankle", "knee", "hip"))
FAULT = slice(60, 90)


def find_unseen(joints, residual=None):
    """The names of the joints that are not visible during the fault. No other frame has any."""
    unseen = ~find_visible(joints, residual)
    assert not np.delete(unseen, FAULT, axis=0).any() and (unseen[FAULT] == unseen[75]).all()
    return set(np.array(WITH_FEET.joints)[unseen[75]].tolist())


def test_a_joint_that_stays_far_from_its_keypoint_is_not_seen():
    joints, _ = squats(3)
    residual = np.zeros((len(joints), 14))
    # A fast kick lags behind for a moment only.
    residual[FAULT, ANKLE] = residual[120:124, ANKLE] = 0.2
    assert find_unseen(joints, residual) == RIGHT_FOOT


@pytest.mark.parametrize(
    ("usual", "peak", "is_seen"), [(0.3, 0.8, True), (0.3, 0.3, False), (0.1, 0.8, False)]
)
def test_a_doubtful_leg_keeps_its_angles_and_is_marked_only_if_it_is_hidden(usual, peak, is_seen):
    """A runner's far knee is confident once in each stride."""
    joints, time = squats(1)
    confidence = np.ones(joints.shape[:2])
    confidence[:, KNEE] = np.where(np.arange(len(time)) % 20 == 10, peak, usual)
    person = filmed(joints, time, confidence)
    assert (person.seen[:, KNEE] == is_seen).all()
    assert person.angles["right knee flexion"].max() == pytest.approx(90, abs=0.1)
    assert (person.uncertain["right knee flexion"] != is_seen).all()
    assert not person.uncertain["left knee flexion"].any()


def test_dorsiflexion_needs_the_heel_and_an_ankle_that_was_not_lost():
    joints, time = squats(1)
    person = filmed(joints, time, np.where(np.array(WITH_FEET.joints) == "r_heel", 0.1, 1))
    person.carried[5, WITH_FEET.index["l_ankle"]] = True
    assert person.uncertain["right ankle dorsiflexion"].all()
    assert np.flatnonzero(person.uncertain["left ankle dorsiflexion"]).tolist() == [5]


def test_the_expected_error_grows_with_the_residuals_of_an_angles_joints():
    joints, time = squats(1)
    residual, seen = np.zeros((len(time), 14)), np.ones(joints.shape[:2], bool)
    residual[:, KNEE] = 0.06
    errors = estimate_angle_errors(joints + [0, 0, 4], time, seen, residual, is_lifted=False)[0]
    # 150 degrees for each m of the mean of three joints, or of the ankle's four.
    np.testing.assert_allclose(errors[[HIP, KNEE, ANKLE]], [9, 9, 8.25], atol=0.01)
    np.testing.assert_allclose(errors[LIMBS[:, :2, 1]], 6)
    assert np.isnan(errors[LIMBS[1, 2]]).all()


@pytest.mark.parametrize("fps", [25, 100])
def test_a_wrong_keypoint_raises_the_expected_error_of_the_frames_around_it(fps):
    """The added error is a Gaussian over time, with a sigma of 0.08 s at any frame rate."""
    time = np.arange(-fps, fps + 1) / fps
    joints = np.tile(squats(1)[0][0] + [0, 0, 4], (len(time), 1, 1))
    residual, seen = np.zeros((len(time), 14)), np.ones(joints.shape[:2], bool)
    residual[fps, KNEE] = 0.6
    errors = estimate_angle_errors(joints, time, seen, residual, is_lifted=False)[:, KNEE]
    gaussian = norm.pdf(time, scale=0.08) / fps
    np.testing.assert_allclose(errors, 6 + 150 * 0.6 / 3 * gaussian, atol=0.01)


def test_a_lifted_forearm_that_points_at_the_camera_has_a_large_error():
    joints, time = squats(1)
    seen, elbow = np.ones(joints.shape[:2], bool), LIMBS[1, 1, 0]
    side, front = (
        estimate_angle_errors(points + [0, 0, 40], time, seen, None, is_lifted=True)[0, elbow]
        for points in (joints, joints[..., ::-1] * [1, 1, -1])
    )
    assert side == pytest.approx(6, abs=0.1) and front >= 20


@pytest.mark.parametrize(("turn", "factor"), [(0, 1), (90, 1), (-90, 0.1), (180, 1)])
def test_a_face_that_is_seen_from_behind_has_a_low_score(turn, factor):
    """The puppet faces to the right. A turn of 90 degrees makes it face the camera."""
    joints, time = squats(1)
    person = filmed(joints @ Rotation.from_euler("y", turn, degrees=True).as_matrix().T, time)
    face = np.tile([160, 50, 0.9], (len(time), 5, 1))
    coco = convert_to_coco(changed(person, track=replace(person.track, face=face)))
    np.testing.assert_allclose(coco.scores[0, :5], 0.9 * np.array([factor] * 3 + [1, 1]))
    assert coco.seen[0, :5].tolist() == [factor == 1] * 3 + [True] * 2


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
