import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.spatial.transform import Rotation

from flowpose.geometry.joint_angles import ANGLES, angle_differences, joint_angles, unwrap_degrees
from flowpose.geometry.skeletons import METRO_14, MIRRORED

# ISB's axes (forward, up, right) of somebody who faces the camera, in camera coordinates.
ISB = np.array([[0, 0, -1], [0, -1, 0], [-1, 0, 0]])
# A person who stands upright with straight limbs, m from the middle of the hips, in ISB's axes.
STANDING = {
    "neck": (0, 0.5, 0),
    "head": (0, 0.75, 0),
    **{
        f"{side}_{joint}": (0, up, sign * out)
        for side, sign in (("r", 1), ("l", -1))
        for joint, up, out in (
            ("hip", 0, 0.1),
            ("knee", -0.4, 0.1),
            ("ankle", -0.8, 0.1),
            ("shoulder", 0.5, 0.2),
            ("elbow", 0.2, 0.2),
            ("wrist", -0.1, 0.2),
        )
    },
}
LIMBS = {
    "hip": ("knee", "ankle"),
    "knee": ("ankle",),
    "shoulder": ("elbow", "wrist"),
    "elbow": ("wrist",),
}
seeds = st.integers(0, 10**6)


def angles_after_rotating(**rotations):
    """The angles of each joint after rotating joints of a standing person, in ISB's axes."""
    joints = {joint: np.array(position, float) for joint, position in STANDING.items()}
    for joint, rotation in rotations.items():
        side, _, name = joint.partition("_")
        for distal in (f"{side}_{child}" for child in LIMBS[name]):
            joints[distal] = joints[joint] + rotation.apply(joints[distal] - joints[joint])
    return angles_by_joint(np.array([joints[joint] for joint in METRO_14.joints]) @ ISB)


def angles_by_joint(pose):
    angles = joint_angles(pose[None])
    return {
        joint: {name: angles[name][0, i] for name in ANGLES if np.isfinite(angles[name][0, i])}
        for joint, i in METRO_14.index.items()
    }


def rotation_about(axis, degrees):
    return Rotation.from_euler(axis, degrees, degrees=True)


def test_a_person_who_stands_upright_has_angles_of_0():
    leans = {"lean_forward": 0, "lean_right": 0}
    expected = {
        "neck": leans,
        "head": {},
        "ankle": leans,
        "knee": {"flexion": 0},
        "hip": {"flexion": 0, "adduction": 0},
        "shoulder": {"elevation": 0},
        "elbow": {"flexion": 0},
        "wrist": {},
    }
    for joint, angles in angles_after_rotating().items():
        assert angles == pytest.approx(expected[joint.rpartition("_")[2]], abs=1e-9), joint


def test_sitting_with_the_arms_out_has_right_angles():
    """Thighs forward, shanks down, arms abducted by 90 degrees, the left forearm forward."""
    sitting = {f"{side}_hip": rotation_about("Z", 90) for side in "rl"}
    sitting |= {f"{side}_knee": rotation_about("Z", -90) for side in "rl"}
    arms = {
        "r_shoulder": rotation_about("X", -90),
        "l_shoulder": rotation_about("X", 90),
        "l_elbow": rotation_about("Y", -90),
    }
    angles = angles_after_rotating(**sitting, **arms)
    for side in "rl":
        assert angles[f"{side}_hip"] == pytest.approx({"flexion": 90, "adduction": 0}, abs=1e-9)
        assert angles[f"{side}_knee"] == pytest.approx({"flexion": 90})
        assert angles[f"{side}_ankle"] == pytest.approx(
            {"lean_forward": 0, "lean_right": 0}, abs=1e-9
        )
        assert angles[f"{side}_shoulder"] == pytest.approx(
            {"elevation": 90, "elevation_plane": 0}, abs=1e-9
        )
    assert angles["r_elbow"]["flexion"] == pytest.approx(0, abs=1e-9)
    assert angles["l_elbow"]["flexion"] == pytest.approx(90)


@given(st.floats(-60, 130), st.floats(-60, 40), st.floats(-90, 90))
def test_a_hip_has_the_angles_by_which_it_was_rotated(flexion, adduction, axial):
    """ISB: flexion about Z, then adduction about X, then axial rotation, which is unobservable."""
    for side, sign in (("r", 1), ("l", -1)):
        rotation = Rotation.from_euler("ZXY", [flexion, sign * adduction, axial], degrees=True)
        expected = {"flexion": flexion, "adduction": adduction}
        assert angles_after_rotating(**{f"{side}_hip": rotation})[f"{side}_hip"] == pytest.approx(
            expected, abs=1e-6
        )


def test_a_leg_that_is_lifted_to_the_side_has_no_flexion_and_no_jumps():
    """At 90 degrees, flexion is not defined."""
    for side, sign in (("r", 1), ("l", -1)):
        for abduction in range(2, 140, 5):
            rotation = Rotation.from_euler("ZX", [3, -sign * abduction], degrees=True)
            expected = {"adduction": -abduction}
            if abs(abduction - 90) >= 20:
                expected["flexion"] = 3
            angles = angles_after_rotating(**{f"{side}_hip": rotation})[f"{side}_hip"]
            assert angles == pytest.approx(expected, abs=1e-6), abduction


def test_a_person_who_lies_on_the_side_leans_neither_forward_nor_to_the_right():
    """The hips are above one another, and do not show which way is forward."""
    pose = np.array([STANDING[joint] for joint in METRO_14.joints])
    for angle in range(2, 110, 5):
        leans = {"lean_forward": 0, "lean_right": angle} if angle < 70 else {}
        lying = angles_by_joint(rotation_about("X", angle).apply(pose) @ ISB)["neck"]
        assert lying == pytest.approx(leans, abs=1e-6), angle


@given(st.floats(-90, 130), st.floats(21, 159), st.floats(-90, 90))
def test_a_shoulder_has_the_angles_by_which_it_was_rotated(plane, elevation, axial):
    """ISB: about Y to the plane of elevation, about X, in which elevation is negative, about Y."""
    for side, sign in (("r", 1), ("l", -1)):
        rotation = Rotation.from_euler(
            "YXY", [sign * plane, -sign * elevation, axial], degrees=True
        )
        expected = {"elevation": elevation, "elevation_plane": plane}
        angles = angles_after_rotating(**{f"{side}_shoulder": rotation})[f"{side}_shoulder"]
        assert angles == pytest.approx(expected, abs=1e-6)


def test_a_trunk_that_bends_forward_leans_and_flexes_the_hips(body):
    pose = np.array([STANDING[joint] for joint in METRO_14.joints])
    legs = [i for i, joint in enumerate(METRO_14.joints) if joint[2:] in ("hip", "knee", "ankle")]
    leaning = rotation_about("Z", -30).apply(pose)
    leaning[legs] = pose[legs]
    angles = angles_by_joint(leaning @ ISB)
    assert angles["neck"] == pytest.approx({"lean_forward": 30, "lean_right": 0}, abs=1e-9)
    assert angles["l_hip"] == pytest.approx({"flexion": 30, "adduction": 0}, abs=1e-9)
    to_the_right = angles_by_joint(rotation_about("X", 10).apply(pose) @ ISB)
    for joint in ("neck", "r_ankle"):
        assert to_the_right[joint] == pytest.approx({"lean_forward": 0, "lean_right": 10}, abs=1e-9)


@given(seeds)
def test_a_mirrored_pose_has_left_and_right_swapped(seed):
    pose = np.random.default_rng(seed).normal(size=(1, 14, 3))
    angles, mirrored = joint_angles(pose), joint_angles((pose * [-1, 1, 1])[:, MIRRORED])
    for name in ANGLES:
        sign = -1 if name == "lean_right" else 1
        np.testing.assert_allclose(mirrored[name][:, MIRRORED], sign * angles[name], atol=1e-6)


@pytest.mark.slow
@given(seeds)
def test_only_the_vertical_matters_and_that_only_to_what_leans(seed):
    rng = np.random.default_rng(seed)
    pose = rng.normal(size=(1, 14, 3))
    angles = joint_angles(pose)
    about_vertical = Rotation.from_euler("y", rng.uniform(0, 360), degrees=True)
    for rotation in (about_vertical, Rotation.random(rng=rng)):
        transformed = joint_angles(3 * pose @ rotation.as_matrix().T + rng.normal(size=3))
        for name in ANGLES:
            if rotation is about_vertical or not name.startswith("lean"):
                np.testing.assert_allclose(transformed[name], angles[name], atol=1e-6)


def test_angles_that_need_a_missing_joint_are_nan(walk):
    incomplete = walk.copy()
    incomplete[2, METRO_14.index["l_ankle"]] = np.nan
    angles, complete = joint_angles(incomplete), joint_angles(walk)
    lost = {
        (name, METRO_14.joints[joint])
        for name in ANGLES
        for frame, joint in np.argwhere(np.isnan(angles[name]) & ~np.isnan(complete[name]))
        if frame == 2
    }
    assert lost == {("flexion", "l_knee"), ("lean_forward", "l_ankle"), ("lean_right", "l_ankle")}


@pytest.mark.parametrize("sign", [1, -1])
def test_a_curve_wraps_only_in_a_whole_turn_and_while_the_head_is_down(sign):
    handstand = sign * np.array([0.0, 60, 120, 175, 200, 178, 190, 120, 60, -5])
    somersault = sign * np.arange(0.0, 361, 20)
    handstand_found, found = (
        unwrap_degrees((a + 180) % 360 - 180) for a in (handstand, somersault)
    )
    np.testing.assert_allclose(handstand_found, handstand)
    (jump,) = np.flatnonzero(np.abs(np.diff(found)) > 21)
    assert abs(found[jump]) >= 160 and found[0] == found[-1] == 0


def test_each_of_several_curves_wraps_on_its_own():
    handstand, walk, unknown = [170, np.nan, -175, -170], [-170, -150, -20, 5], [np.nan] * 4
    found = unwrap_degrees(np.transpose([walk, handstand, unknown]))
    np.testing.assert_allclose(found.T, [walk, [170, np.nan, 185, 190], unknown])


def test_differences_of_angles_go_the_short_way():
    a, b = np.array([170.0, 10.0, -90.0]), np.array([-170.0, 30.0, 90.0])
    assert angle_differences(a, b).tolist() == [20, 20, 180]
