"""BVH as an independent reader of the format understands it."""

import logging
from dataclasses import replace

import bvhio
import numpy as np
import pytest
from scipy.spatial.transform import Rotation
from test_pose_exports import HEADER, files

from flowpose.geometry.skeletons import HIPS, METRO_14
from flowpose.io.exports.pose_bvh import (
    BONES,
    _without_jumps,
    fit_rigid_body,
    smallest_rotation,
    write_bvh,
)
from flowpose.io.pose_file import read_exported_pose

NODES = {bone.joint: bone.name for bone in BONES if bone.joint in METRO_14.index}


def turned(body, n=6):
    """A man who turns, bends, and moves all his limbs; all of his bones keep their length."""
    middle = body[list(HIPS)].mean(0)
    joints = np.tile(body - middle, (n, 1, 1))
    chains = [
        ("r_knee", ["r_ankle"], "x", 60),
        ("l_hip", ["l_knee", "l_ankle"], "x", -80),
        ("r_elbow", ["r_wrist"], "y", 120),
        ("l_shoulder", ["l_elbow", "l_wrist"], "z", 85),
        ("neck", ["head"], "x", 30),
    ]
    for about, moved, axis, degrees in chains:
        pivot = joints[:, METRO_14.index[about], None]
        which = [METRO_14.index[joint] for joint in moved]
        turns = Rotation.from_euler(axis, np.linspace(0, degrees, n)[:, None], degrees=True)
        for t in range(n):
            joints[t, which] = pivot[t] + turns[t].apply(joints[t, which] - pivot[t])
    # The whole of him by more than a full turn.
    for t, degrees in enumerate(np.linspace(0, 400, n)):
        joints[t] = Rotation.from_euler("yx", [degrees, 20], degrees=True).apply(joints[t])
    return joints + np.linspace(0, 0.5, n)[:, None, None] * [1, 0.2, 0]


def read_back(path, n=26):
    """Where the nodes are, by name, y up (m)."""
    root = bvhio.readAsHierarchy(str(path))
    places = {bone.name: np.empty((n, 3)) for bone in BONES}
    for t in range(n):
        root.loadPose(t)
        for joint, *_ in root.layout():
            if joint.Name in places:
                places[joint.Name][t] = joint.PositionWorld
    return places


def write(folder, joints, provenance):
    """Write pose.bvh; its path, and the joints that it should have."""
    path, pose = folder / "pose.bvh", read_exported_pose(*files(folder, joints, provenance))
    write_bvh(path, pose)
    return path, pose.ground_aligned_joints(path)


def test_forward_kinematics_gives_the_joints_back(tmp_path, body, provenance):
    """All frames are used here: between frames, bones would change their length."""
    path, pose = (
        tmp_path / "pose.bvh",
        read_exported_pose(*files(tmp_path, turned(body), provenance)),
    )
    pose = replace(pose, header=replace(HEADER, index=np.arange(6)))
    write_bvh(path, pose)
    places, expected = read_back(path, 6), pose.ground_aligned_joints(path)
    for joint, node in NODES.items():
        of_joint = expected[:, METRO_14.index[joint]]
        np.testing.assert_allclose(places[node], of_joint, atol=1e-4, err_msg=joint)
    np.testing.assert_allclose(places["Hips"], expected[:, HIPS].mean(1), atol=1e-5)


def test_the_log_says_how_far_constant_bones_move_joints(tmp_path, walk, provenance, caplog):
    caplog.set_level(logging.INFO)
    path, expected = write(tmp_path, walk, provenance)
    places = read_back(path)
    found = np.stack([places[NODES[joint]] for joint in METRO_14.joints if joint != "neck"], 1)
    kept = [i for i, joint in enumerate(METRO_14.joints) if joint != "neck"]
    distances = 1000 * np.linalg.norm(found - expected[:, kept], axis=-1)
    (message,) = [m for m in caplog.messages if "bones have" in m]
    assert distances.max() > 10
    assert f"at most {distances.max():.2f} mm" in message


def test_the_file_has_the_frames_and_their_rate(tmp_path, body, provenance):
    path, _ = write(tmp_path, turned(body), provenance)
    bvh = bvhio.readAsBvh(str(path))
    assert bvh.FrameCount == 26 and bvh.FrameTime == pytest.approx(1 / 50)
    assert bvh.Root.Name == "Hips" and len(bvh.Root.Channels) == 6
    assert HEADER.fps == pytest.approx(10)


def test_a_man_at_rest_has_no_rotations(rng):
    """Arms out, legs down, looking at the camera, whatever his size."""
    at_rest = fit_rigid_body(np.tile(rest_pose(rng), (2, 1, 1)))
    for bone in at_rest.bones:
        assert np.abs(at_rest.rotations[bone.name].magnitude()).max() < 1e-7, bone.name


def rest_pose(rng):
    """METRO_14 joints of a man at rest, y up."""
    places = {"Hips": np.zeros(3)}
    for bone in BONES[1:]:
        length = 0.5 if bone.joint == "neck" else rng.uniform(0.1, 0.5)
        if bone.joint.endswith("hip"):
            length = 0.13
        places[bone.name] = places[bone.parent] + length * np.array(bone.direction)
    return np.array([places[NODES[joint]] for joint in METRO_14.joints])


@pytest.mark.parametrize(
    ("node", "same"), [("Hips", ("l_hip", "r_hip")), ("Spine", ("l_shoulder", "r_shoulder"))]
)
def test_a_frame_without_a_clear_rotation_has_that_of_the_nearest_frame(body, node, same):
    joints = turned(body)
    expected = fit_rigid_body(joints).rotations[node]
    left, right = (METRO_14.index[joint] for joint in same)
    spine = joints[:, METRO_14.index["neck"]] - joints[:, list(HIPS)].mean(1)
    # In one place; in line with the spine.
    joints[0, left] = joints[0, right]
    middle = joints[3, [left, right]].mean(0)
    joints[3, [left, right]] = [middle + 0.2 * spine[3], middle - 0.2 * spine[3]]
    found = fit_rigid_body(joints).rotations[node]
    np.testing.assert_allclose(
        (found.inv() * expected[[1, 1, 2, 2, 4, 5]]).magnitude(), 0, atol=1e-9
    )


def test_hips_and_shoulders_that_are_never_apart_have_some_rotation(body):
    joints = np.tile(body, (3, 1, 1))
    for same in (("l_hip", "r_hip"), ("l_shoulder", "r_shoulder")):
        left, right = (METRO_14.index[joint] for joint in same)
        joints[:, left] = joints[:, right]
    found = fit_rigid_body(joints)
    assert found.distances(joints).max() < 1e-9


def test_limbs_do_not_turn_about_themselves(rng):
    """A raised arm is turned about an axis across it."""
    joints = rest_pose(rng)
    arm = [METRO_14.index[joint] for joint in ("r_elbow", "r_wrist")]
    shoulder = joints[METRO_14.index["r_shoulder"]]
    raised = Rotation.from_euler("yz", [20, 50], degrees=True)
    joints[arm] = shoulder + raised.apply(joints[arm] - shoulder)
    body = fit_rigid_body(joints[None])
    (bone,) = (bone for bone in BONES if bone.name == "RightArm")
    turn = (body.rotations[bone.parent].inv() * body.rotations[bone.name]).as_rotvec()[0]
    assert np.linalg.norm(turn) > 0.5 and abs(turn[0]) < 1e-9
    (fore,) = (bone for bone in BONES if bone.name == "RightForeArm")
    assert (body.rotations[fore.parent].inv() * body.rotations[fore.name]).magnitude()[0] < 1e-7


def test_programs_can_interpolate_each_angle_by_itself(rng):
    """Rotations near the gimbal lock, of two frames that differ by 2 degrees."""
    for _ in range(200):
        first = Rotation.from_euler(
            "ZXY", rng.uniform([-180, 80, -180], [180, 100, 180]), degrees=True
        )
        second = first * Rotation.from_rotvec(rng.normal(0, 0.02, 3))
        both = Rotation.concatenate([first, second])
        angles = both.as_euler("ZXY", degrees=True, suppress_warnings=True)
        written = _without_jumps(angles)
        same = Rotation.from_euler("ZXY", written, degrees=True)
        assert (same.inv() * both).magnitude().max() < 1e-6
        assert (
            np.abs(np.diff(written, axis=0)).sum() <= np.abs(np.diff(angles, axis=0)).sum() + 1e-6
        )


def test_channels_have_no_jumps_by_whole_turns(tmp_path, body, provenance):
    """A man who turns by 400 degrees over 61 frames."""
    joints = turned(body, 61)[::12][:6]
    path, _ = write(tmp_path, joints, provenance)
    rows = path.read_text().partition("Frame Time")[2].splitlines()[1:]
    values = np.array([row.split() for row in rows], float)
    assert values.shape == (26, 3 + 3 * (len(BONES) - 2))
    heading = values[:, 5]
    assert abs(heading[-1] - heading[0]) > 360 and np.abs(np.diff(heading)).max() < 100


def test_the_smallest_rotation_to_the_opposite_is_half_a_turn():
    rest = np.array([0.0, 1.0, 0.0])
    to = np.array([[0, -2.0, 0], [0, 3.0, 0], [1.0, 0, 0], [0, 0, 0]])
    turns = smallest_rotation(rest, to)
    np.testing.assert_allclose(turns.magnitude(), [np.pi, 0, np.pi / 2, 0], atol=1e-12)
    np.testing.assert_allclose(
        turns.apply(rest), [[0, -1, 0], [0, 1, 0], [1, 0, 0], [0, 1, 0]], atol=1e-12
    )
