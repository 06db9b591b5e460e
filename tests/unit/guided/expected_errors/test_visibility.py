"""Which joints are seen, and the expected errors of their angles."""

import json
from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, detected, filmed, find_visible, puppet, squats
from scipy.spatial.transform import Rotation
from walker import JointFlow, walker

from flowpose.estimates.assemble_estimates import _warn_of_unsure_poses
from flowpose.estimates.sources.keypoints import BODY_25
from flowpose.exports.coco_keypoints import convert_to_coco
from flowpose.exports.pose_formats import write_coco, write_openpose
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import COCO_17, LIMBS, NECK, WITH_FEET
from flowpose.guided.expected_errors.visibility import estimate_angle_errors
from flowpose.guided.world.ground import estimate_camera_to_world
from flowpose.io.storage.pose_file import write_initial_estimate
from flowpose.people.person import read_person
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints
from flowpose.viz.summary import list_caveats

RIGHT_FOOT = {"r_ankle", "r_heel", "r_toe"}
ANKLE, KNEE, HIP = (WITH_FEET.index[f"r_{name}"] for name in ("ankle", "knee", "hip"))
FAULT = slice(60, 90)
UP = np.array([0.0, -1, 0])


def estimate_errors(joints, time, residual=None, up=UP, *, is_lifted=False):
    """The expected errors of joints that are all seen, 40 m from the camera."""
    seen = np.ones(joints.shape[:2], bool)
    return estimate_angle_errors(joints + [0, 0, 40], time, seen, residual, up, is_lifted=is_lifted)


def turn(joints, axis, degrees):
    return joints @ Rotation.from_euler(axis, degrees, degrees=True).as_matrix().T


def stand():
    """Joints and times of somebody who stands, and faces to the right."""
    return puppet(np.zeros((3, 2)), 0), np.arange(3) / 30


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


@pytest.mark.slow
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
    residual = np.zeros((len(time), 14))
    residual[:, KNEE] = 0.06
    errors = estimate_errors(joints, time, residual)["flexion"][0]
    # 150 degrees for each m of the mean of three joints, or of the ankle's four.
    np.testing.assert_allclose(errors[[HIP, KNEE, ANKLE]], [5, 9, 6.25], atol=0.01)
    np.testing.assert_allclose(errors[LIMBS[:, 1, 1]], 6)
    assert np.isnan(errors[LIMBS[1, 2]]).all()


def test_a_wrong_keypoint_raises_the_expected_error_for_the_same_time_at_any_frame_rate():
    spreads_s = []
    for fps in 25, 100:
        time = np.arange(-fps, fps + 1) / fps
        joints = np.tile(squats(1)[0][0], (len(time), 1, 1))
        residual = np.zeros((len(time), 14))
        residual[fps, KNEE] = 0.6
        errors = estimate_errors(joints, time, residual)["flexion"][:, KNEE]
        spreads_s.append(np.sqrt(np.average(time**2, weights=errors - errors[0])))
    assert 1 / 25 < spreads_s[0] == pytest.approx(spreads_s[1], rel=0.01)


def test_a_lifted_forearm_that_points_at_the_camera_has_a_large_error():
    joints, time = squats(1)
    side, front = (
        estimate_errors(points, time, is_lifted=True)["flexion"][0, LIMBS[1, 1, 0]]
        for points in (joints, joints[..., ::-1] * [1, 1, -1])
    )
    assert side == pytest.approx(6, abs=0.1) and front >= 20


def test_a_side_view_shows_the_hips_flexion_and_a_frontal_view_its_adduction():
    """4 cm of depth tilt a thigh of 42 cm by 5.4 degrees, and a trunk of 50 cm by 4.6."""
    joints, time = stand()
    side, front = (estimate_errors(turn(joints, "y", a), time, is_lifted=True) for a in (0, 90))
    found = [view[name][0, HIP] for view in (side, front) for name in ("flexion", "adduction")]
    np.testing.assert_allclose(found, [2, 2 + 5.4, 2 + np.hypot(5.4, 4.6), 2], atol=0.2)
    for degrees, is_marked in (0, True), (90, False):
        person = changed(filmed(turn(joints, "y", degrees), time), is_lifted=True)
        assert (person.uncertain.filter(like="adduction") == is_marked).all(axis=None)


def test_an_upper_arm_that_points_at_the_camera_has_an_uncertain_elevation():
    joints, time = stand()
    shoulder, elbow, wrist = LIMBS[1, :, 0]
    joints[:, [elbow, wrist]] = joints[:, [shoulder]] + [[0.3, 0, 0], [0.55, 0, 0]]
    side, front = (
        estimate_errors(turn(joints, "y", a), time, is_lifted=True)["elevation"][0, shoulder]
        for a in (0, 90)
    )
    assert side < 4 and front > 20


@pytest.mark.parametrize(("length_m", "is_uncertain"), [(0.29, False), (0.23, True)])
def test_an_upper_arm_that_is_too_short_may_be_raised_toward_the_camera(length_m, is_uncertain):
    """The trunk has 0.5 m. An arm of 0.29 m looks as short as 0.23 m if it is raised by 38°."""
    joints, time = stand()
    shoulder, elbow, wrist = LIMBS[1, :, 0]
    joints[:, [elbow, wrist]] = joints[:, [shoulder]] + [[0, length_m, 0], [0, 0.5, 0]]
    error = estimate_errors(joints, time, is_lifted=True)["elevation"][0, shoulder]
    assert (error > 10) == is_uncertain


@pytest.mark.parametrize(("pitch", "expected"), [(0, 2 + 4), (60, 2 + 8)])
def test_the_error_of_the_lean_includes_that_of_the_vertical(pitch, expected):
    joints, time = stand()
    errors = estimate_errors(turn(joints, "x", pitch), time, up=turn(UP, "x", pitch))
    for name in "lean_forward", "lean_right":
        assert errors[name][0, NECK] == pytest.approx(expected, abs=0.1)
    assert errors["flexion"][0, HIP] == pytest.approx(2)


@pytest.mark.parametrize("roll", [-60, 60])
def test_a_side_plank_has_no_certain_lean_forward(roll):
    """The hips are nearly above one another, so their depths decide which way is forward."""
    joints, time = stand()
    plank = turn(turn(joints, "y", 90), "z", roll)
    assert estimate_errors(plank, time, is_lifted=True)["lean_forward"][0, NECK] > 20


@pytest.mark.parametrize("bend", [-30, 20, 33])
def test_a_side_bend_that_is_held_is_not_taken_for_lying_under_the_camera(bend):
    joints, _ = stand()
    joints = turn(joints, "y", 90)
    joints[:, 6:14] = turn(joints[:, 6:14] * [1, 1, 0], "z", bend)
    joints = joints[:, :14] * [1, 1, 0] + [0, 0, 4]
    angles = joint_angles(joints, estimate_camera_to_world(joints)[1, :3])
    leans = [abs(angles[name][0, NECK]) for name in ("lean_forward", "lean_right")]
    np.testing.assert_allclose(leans, [0, abs(bend)], atol=10)


@pytest.mark.parametrize(
    ("y_m", "score", "is_cut_off"), [(-0.4, 0.45, True), (-0.4, 0.7, False), (0.2, 0.45, False)]
)
def test_a_trunk_that_is_squeezed_into_the_picture_is_uncertain(y_m, score, is_cut_off, caplog):
    """It takes both a low score, and a neck that is near the edge."""
    joints, time = stand()
    person = filmed(joints + [0, y_m, 0], time)
    scores = np.full(3, score, np.float32)
    person = changed(person, track=replace(person.track, scores=scores, doubt="it is dim"))
    assert (person.uncertain.filter(regex="hip|lean") == is_cut_off).all(axis=None)
    _warn_of_unsure_poses(person.pose, replace(person.track, person=1), person.header)
    for text in caplog.text, " ".join(list_caveats(person)):
        assert ("outside" in text, "animal" in text) == (is_cut_off, not is_cut_off)


@pytest.mark.slow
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
    estimate = InitialEstimate(header, pose, keypoints)
    write_initial_estimate(tmp_path / "pose.h5", tmp_path / "keypoints.h5", estimate, provenance)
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


@pytest.mark.parametrize("size", [0.6, 1.2])
def test_a_side_view_hides_the_adduction_of_a_child_and_of_a_tall_person(size):
    joints, time = stand()
    errors = estimate_errors(size * joints, time, is_lifted=True)
    assert errors["adduction"][0, HIP] == pytest.approx(2 + 5.4, abs=0.2)


@pytest.mark.parametrize(("yaw", "is_certain"), [(0, True), (90, False)])
def test_upside_down_is_a_lean_forward_in_a_somersault_but_not_in_a_cartwheel(yaw, is_certain):
    upright = turn(stand()[0][0], "y", yaw)
    joints = np.array([turn(upright, "z", degrees) for degrees in range(0, 360, 10)])
    errors = estimate_errors(joints, np.arange(36) / 30)["lean_forward"][:, NECK]
    assert errors[0] < 10 and ((errors[16:21] < 10) == is_certain).all()


@pytest.mark.parametrize(("roll", "is_certain"), [(35, True), (50, False), (-50, False)])
def test_hips_that_are_nearer_to_vertical_than_to_level_do_not_show_forward(roll, is_certain):
    """In a real side plank, their depths are off by more than the usual error."""
    joints, time = stand()
    errors = estimate_errors(turn(turn(joints, "y", 90), "z", roll), time)
    assert errors["lean_right"][0, NECK] < 10 if is_certain else errors["lean_right"][0, NECK] > 45
    assert is_certain or errors["lean_forward"][0, NECK] > 45
