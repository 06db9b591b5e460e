"""BVH as an independent reader of the format understands it."""

import logging
from dataclasses import replace

import bvhio
import numpy as np
import pytest
from bvh_reader import read_back
from pose_files import HEADER, write_pose_files
from puppet import changed
from scipy.spatial.transform import Rotation

from flowpose.exports.bvh import (
    _NODES,
    _find_shortest_arc,
    _fit_animation,
    _unwrap_euler,
    write_bvh,
)
from flowpose.exports.trajectories import ground_aligned_joints
from flowpose.geometry.skeletons import HIPS, METRO_14
from flowpose.people.person import read_person

NODE_NAMES = {node.joint: node.name for node in _NODES if node.joint in METRO_14.index}


def make_motion(body, n=6):
    """Rotate a body and all its limbs, with constant bone lengths."""
    midpoint = body[list(HIPS)].mean(0)
    joints = np.tile(body - midpoint, (n, 1, 1))
    chains = [
        ("r_knee", ["r_ankle"], "x", 60),
        ("l_hip", ["l_knee", "l_ankle"], "x", -80),
        ("r_elbow", ["r_wrist"], "y", 120),
        ("l_shoulder", ["l_elbow", "l_wrist"], "z", 85),
        ("neck", ["head"], "x", 30),
    ]
    for pivot_joint, descendants, axis, degrees in chains:
        pivot = joints[:, METRO_14.index[pivot_joint], None]
        indices = [METRO_14.index[joint] for joint in descendants]
        rotations = Rotation.from_euler(axis, np.linspace(0, degrees, n)[:, None], degrees=True)
        for t in range(n):
            joints[t, indices] = pivot[t] + rotations[t].apply(joints[t, indices] - pivot[t])
    # Rotate the whole body by more than 360 degrees.
    for t, degrees in enumerate(np.linspace(0, 400, n)):
        joints[t] = Rotation.from_euler("yx", [degrees, 20], degrees=True).apply(joints[t])
    return joints + np.linspace(0, 0.5, n)[:, None, None] * [1, 0.2, 0]


def write(folder, joints, provenance):
    """Write pose.bvh; its path, and the joints that it should have."""
    path = folder / "pose.bvh"
    pose = read_person(*write_pose_files(folder, joints, provenance))
    write_bvh(path, pose)
    return path, ground_aligned_joints(pose, path)


def test_forward_kinematics_gives_the_joints_back(tmp_path, body, provenance):
    """All frames are used here: between frames, bones would change their length."""
    path = tmp_path / "pose.bvh"
    pose = read_person(*write_pose_files(tmp_path, make_motion(body), provenance))
    pose = changed(pose, header=replace(HEADER, index=np.arange(6), time=np.arange(6) / 10))
    write_bvh(path, pose)
    positions = read_back(path, 6)
    expected = ground_aligned_joints(pose, path)
    for joint, node in NODE_NAMES.items():
        trajectory = expected[:, METRO_14.index[joint]]
        np.testing.assert_allclose(positions[node], trajectory, atol=1e-4, err_msg=joint)
    np.testing.assert_allclose(positions["Hips"], expected[:, HIPS].mean(1), atol=1e-5)


def test_the_log_says_how_far_constant_bones_move_joints(tmp_path, walk, provenance, caplog):
    caplog.set_level(logging.INFO)
    path, expected = write(tmp_path, walk, provenance)
    positions = read_back(path)
    actual = np.stack(
        [positions[NODE_NAMES[joint]] for joint in METRO_14.joints if joint != "neck"], 1
    )
    kept = [i for i, joint in enumerate(METRO_14.joints) if joint != "neck"]
    distances = 1000 * np.linalg.norm(actual - expected[:, kept], axis=-1)
    assert distances.max() > 10
    assert f" {distances.max():.2f} mm" in caplog.text


def test_the_file_has_the_frames_and_their_rate(tmp_path, body, provenance):
    path, _ = write(tmp_path, make_motion(body), provenance)
    bvh = bvhio.readAsBvh(str(path))
    assert bvh.FrameCount == 26 and bvh.FrameTime == pytest.approx(1 / 50)
    assert bvh.Root.Name == "Hips" and len(bvh.Root.Channels) == 6
    assert HEADER.fps == pytest.approx(10)


def test_the_rest_pose_has_no_rotations(rng):
    """Arms out, legs down, looking at the camera, with any bone lengths."""
    at_rest = _fit_animation(np.tile(rest_pose(rng), (2, 1, 1)))
    for node in at_rest.nodes:
        assert np.abs(at_rest.rotations[node.name].magnitude()).max() < 1e-7, node.name


def rest_pose(rng):
    """METRO_14 joints in the rest pose, y up."""
    positions = {"Hips": np.zeros(3)}
    for node in _NODES[1:]:
        length = 0.5 if node.joint == "neck" else rng.uniform(0.1, 0.5)
        if node.joint.endswith("hip"):
            length = 0.13
        positions[node.name] = positions[node.parent] + length * np.array(node.direction)
    return np.array([positions[NODE_NAMES[joint]] for joint in METRO_14.joints])


@pytest.mark.parametrize(
    ("node", "pair"), [("Hips", ("l_hip", "r_hip")), ("Spine", ("l_shoulder", "r_shoulder"))]
)
def test_a_degenerate_frame_has_the_rotation_of_the_nearest_frame(body, node, pair):
    joints = make_motion(body)
    expected = _fit_animation(joints).rotations[node]
    left, right = (METRO_14.index[joint] for joint in pair)
    spine = joints[:, METRO_14.index["neck"]] - joints[:, list(HIPS)].mean(1)
    # Both joints coincide in frame 0, and are collinear with the spine in frame 3.
    joints[0, left] = joints[0, right]
    midpoint = joints[3, [left, right]].mean(0)
    joints[3, [left, right]] = [midpoint + 0.2 * spine[3], midpoint - 0.2 * spine[3]]
    actual = _fit_animation(joints).rotations[node]
    np.testing.assert_allclose(
        (actual.inv() * expected[[1, 1, 2, 2, 4, 5]]).magnitude(), 0, atol=1e-9
    )


def test_hips_and_shoulders_that_always_coincide_have_a_valid_rotation(body):
    joints = np.tile(body, (3, 1, 1))
    for pair in (("l_hip", "r_hip"), ("l_shoulder", "r_shoulder")):
        left, right = (METRO_14.index[joint] for joint in pair)
        joints[:, left] = joints[:, right]
    animation = _fit_animation(joints)
    assert animation.compute_errors(joints).max() < 1e-9


def test_limbs_have_no_twist(rng):
    """A raised arm rotates about an axis perpendicular to it."""
    joints = rest_pose(rng)
    arm = [METRO_14.index[joint] for joint in ("r_elbow", "r_wrist")]
    shoulder = joints[METRO_14.index["r_shoulder"]]
    raised = Rotation.from_euler("yz", [20, 50], degrees=True)
    joints[arm] = shoulder + raised.apply(joints[arm] - shoulder)
    animation = _fit_animation(joints[None])
    (node,) = (node for node in _NODES if node.name == "RightArm")
    rotation_vector = (
        animation.rotations[node.parent].inv() * animation.rotations[node.name]
    ).as_rotvec()[0]
    assert np.linalg.norm(rotation_vector) > 0.5 and abs(rotation_vector[0]) < 1e-9
    (forearm,) = (node for node in _NODES if node.name == "RightForeArm")
    assert (
        animation.rotations[forearm.parent].inv() * animation.rotations[forearm.name]
    ).magnitude()[0] < 1e-7


def test_unwrapping_keeps_the_rotation_and_shortens_the_step(rng):
    """Rotations near the gimbal lock, of two frames that differ by 2 degrees."""
    for _ in range(200):
        first = Rotation.from_euler(
            "ZXY", rng.uniform([-180, 80, -180], [180, 100, 180]), degrees=True
        )
        second = first * Rotation.from_rotvec(rng.normal(0, 0.02, 3))
        both = Rotation.concatenate([first, second])
        angles = both.as_euler("ZXY", degrees=True, suppress_warnings=True)
        written = _unwrap_euler(angles)
        decoded = Rotation.from_euler("ZXY", written, degrees=True)
        assert (decoded.inv() * both).magnitude().max() < 1e-6
        assert (
            np.abs(np.diff(written, axis=0)).sum() <= np.abs(np.diff(angles, axis=0)).sum() + 1e-6
        )


def test_channels_do_not_wrap_around(tmp_path, body, provenance):
    """The body rotates by 400 degrees over 61 frames."""
    joints = make_motion(body, 61)[::12][:6]
    path, _ = write(tmp_path, joints, provenance)
    rows = path.read_text().partition("Frame Time")[2].splitlines()[1:]
    values = np.array([row.split() for row in rows], float)
    assert values.shape == (26, 3 + 3 * (len(_NODES) - 2))
    heading = values[:, 5]
    assert abs(heading[-1] - heading[0]) > 360 and np.abs(np.diff(heading)).max() < 100


def test_the_shortest_arc_to_the_opposite_direction_is_180_degrees():
    rest = np.array([0.0, 1.0, 0.0])
    targets = np.array([[0, -2.0, 0], [0, 3.0, 0], [1.0, 0, 0], [0, 0, 0]])
    rotations = _find_shortest_arc(rest, targets)
    np.testing.assert_allclose(rotations.magnitude(), [np.pi, 0, np.pi / 2, 0], atol=1e-12)
    np.testing.assert_allclose(
        rotations.apply(rest), [[0, -1, 0], [0, 1, 0], [1, 0, 0], [0, 1, 0]], atol=1e-12
    )
