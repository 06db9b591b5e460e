"""BVH as an independent reader of the format understands it."""

import logging
import re
from dataclasses import replace
from itertools import product
from pathlib import Path

import bvhio
import numpy as np
import pytest
from bvh_reader import read_back
from pose_files import HEADER, write_pose_files
from puppet import changed, filmed, puppet, squats
from scipy.spatial.transform import Rotation

from benchmarks.mocap import read_recordings
from flowpose.exports.bvh import _unwrap_euler, write_bvh
from flowpose.exports.rig import NODES, _find_shortest_arc, _fit_animation, _measure_offsets
from flowpose.exports.trajectories import ground_aligned_joints
from flowpose.geometry.skeletons import HEAD, HIPS, METRO_14, MIRRORED, NECK, TRUNK, WITH_FEET
from flowpose.people.person import read_person

NODE_NAMES = {node.joint: node.name for node in NODES if node.joint in METRO_14.index}
LEG = ("hip", "knee", "ankle", "heel", "toe")


def fit(joints):
    return _fit_animation(joints, _measure_offsets(joints), 30)


def make_motion(body, n=6):
    """Rotate a body and all its limbs, with constant and symmetric bone lengths."""
    left = [joint.startswith("l_") for joint in METRO_14.joints]
    body = np.where(np.c_[left], body[MIRRORED] * [-1, 1, 1], body)
    body[[METRO_14.index["neck"], METRO_14.index["head"]], 0] = 0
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
    at_rest = fit(np.tile(rest_pose(rng), (2, 1, 1)))
    for node in at_rest.nodes:
        assert np.abs(at_rest.rotations[node.name].magnitude()).max() < 1e-7, node.name


def rest_pose(rng):
    """METRO_14 joints in the rest pose, y up."""
    positions = {"Hips": np.zeros(3)}
    for node in NODES[1:]:
        length = 0.4 if node.joint == "neck" else rng.uniform(0.1, 0.5)
        if node.joint.endswith("hip"):
            length = 0.13
        positions[node.name] = positions[node.parent] + length * np.array(node.direction)
    return np.array([positions[NODE_NAMES[joint]] for joint in METRO_14.joints])


@pytest.mark.parametrize(
    ("node", "pair"), [("Hips", ("l_hip", "r_hip")), ("Spine", ("l_shoulder", "r_shoulder"))]
)
def test_a_degenerate_frame_has_the_rotation_of_the_nearest_frame(body, node, pair):
    joints = make_motion(body)
    expected = fit(joints).rotations[node]
    left, right = (METRO_14.index[joint] for joint in pair)
    spine = joints[:, METRO_14.index["neck"]] - joints[:, list(HIPS)].mean(1)
    # Both joints coincide in frame 0, and are collinear with the spine in frame 3.
    joints[0, left] = joints[0, right]
    midpoint = joints[3, [left, right]].mean(0)
    joints[3, [left, right]] = [midpoint + 0.2 * spine[3], midpoint - 0.2 * spine[3]]
    actual = fit(joints).rotations[node]
    np.testing.assert_allclose(
        (actual.inv() * expected[[1, 1, 2, 2, 4, 5]]).magnitude(), 0, atol=1e-9
    )


def test_hips_and_shoulders_that_always_coincide_have_a_valid_rotation(body):
    joints = np.tile(body, (3, 1, 1))
    for pair in (("l_hip", "r_hip"), ("l_shoulder", "r_shoulder")):
        left, right = (METRO_14.index[joint] for joint in pair)
        joints[:, left] = joints[:, right]
    errors = fit(joints).compute_errors(joints)
    assert np.isfinite(errors).all() and errors[:, TRUNK].max() < 1e-9


def test_a_straight_limb_has_no_twist(rng):
    """A raised arm rotates about an axis perpendicular to it."""
    joints = rest_pose(rng)
    arm = [METRO_14.index[joint] for joint in ("r_elbow", "r_wrist")]
    shoulder = joints[METRO_14.index["r_shoulder"]]
    raised = Rotation.from_euler("yz", [20, 50], degrees=True)
    joints[arm] = shoulder + raised.apply(joints[arm] - shoulder)
    animation = fit(joints[None])
    (node,) = (node for node in NODES if node.name == "RightArm")
    rotation_vector = (
        animation.rotations[node.parent].inv() * animation.rotations[node.name]
    ).as_rotvec()[0]
    assert np.linalg.norm(rotation_vector) > 0.5 and abs(rotation_vector[0]) < 1e-9
    (forearm,) = (node for node in NODES if node.name == "RightForeArm")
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
    assert values.shape == (26, 3 + 3 * (len(NODES) - 2))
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


def export(folder, joints, fps=30):
    """Write joints with y up as BVH. Return the file, and each node's curves by their axis."""
    person = filmed(puppet(np.zeros((len(joints), 2)), 0), np.arange(len(joints)) / fps)
    path = folder / "pose.bvh"
    write_bvh(path, changed(person, joints_camera=joints, camera_to_world=np.eye(4)))
    hierarchy, motion = path.read_text().split("Frame Time")
    columns = iter(np.loadtxt(motion.splitlines()[1:]).T[3:])
    nodes = re.findall(r"(?:ROOT|JOINT) (\w+).*?(\w)rotation (\w)\w+ (\w)", hierarchy, re.DOTALL)
    return path, {name: {axis: next(columns) for axis in order} for name, *order in nodes}


def move_limbs(limb, rotations, flexion):
    """A T-pose whose right "Arm" or "Leg" is turned and flexed, and the left one likewise."""
    names, along, bend = {
        "Arm": (("shoulder", "elbow", "wrist"), [-1, 0, 0], [0, 0, 1]),
        "Leg": (("hip", "knee", "ankle"), [0, -1, 0], [0, 0, -1]),
    }[limb]
    joints = np.tile(rest_pose(np.random.default_rng(0)), (len(flexion), 1, 1))
    angle = np.radians(flexion)[:, None]
    upper = 0.3 * rotations.apply(along)
    lower = 0.3 * rotations.apply(np.cos(angle) * along + np.sin(angle) * bend)
    start, middle, end = map(METRO_14.sides, names)
    for index, bone in (middle, upper), (end, upper + lower):
        joints[:, index] = joints[:, start] + bone[..., None, :] * [[1, 1, 1], [-1, 1, 1]]
    return joints


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limb", "swing", "twist"),
    [
        ("Arm", (0, 0), 90),  # Hands up.
        ("Arm", (45, 0), -90),  # Hands on the hips.
        ("Arm", (-80, 0), 190),  # A hand behind the neck.
        ("Arm", (0, 90), 90),  # A boxer's guard.
        ("Leg", (-80, 0), 100),  # A wide squat.
        ("Leg", (0, 0), -30),
    ],
)
def test_knees_and_elbows_are_hinges(tmp_path, limb, swing, twist):
    flexion = np.linspace(50, 140, 30)
    turned = Rotation.from_euler("ZY", swing, degrees=True)
    turned *= Rotation.from_euler("X" if limb == "Arm" else "Y", -twist, degrees=True)
    _, curves = export(tmp_path, move_limbs(limb, turned, flexion))
    hinges = {"Arm": [("RightForeArm", "Y", 1), ("LeftForeArm", "Y", -1)]}
    for node, hinge, sign in hinges.get(limb, [("RightLeg", "X", 1), ("LeftLeg", "X", 1)]):
        np.testing.assert_allclose(sign * curves[node].pop(hinge), flexion, atol=0.1)
        np.testing.assert_allclose(list(curves[node].values()), 0, atol=1)


@pytest.mark.slow
@pytest.mark.parametrize("fps", [15, 120])
def test_the_twist_passes_smoothly_through_a_straight_arm(tmp_path, rng, fps):
    """The hand is up, then the arm is straight for 1 s with noise, and then the hand is down."""
    time = np.arange(3 * fps) / fps
    flexion = np.interp(time, [0, 1, 2, 3], [90, 0, 0, 90])
    twist = Rotation.from_euler("X", np.where(time < 1.5, -80, 80)[:, None], degrees=True)
    joints = move_limbs("Arm", twist, flexion)
    joints[fps : 2 * fps, METRO_14.index["r_wrist"]] += rng.normal(0, 0.015, (fps, 3))
    curve = export(tmp_path, joints, fps)[1]["RightArm"]["X"]
    np.testing.assert_allclose(curve[[0, -1]], [-80, 80], atol=0.1)
    assert np.abs(np.diff(curve)).max() * fps < 180


def test_an_arm_twists_on_past_the_end_of_its_range(tmp_path):
    twist = np.linspace(-120, -260, 60)
    turned = Rotation.from_euler("X", twist[:, None], degrees=True)
    curve = export(tmp_path, move_limbs("Arm", turned, np.full(60, 90)))[1]["RightArm"]["X"]
    np.testing.assert_allclose(np.diff(curve), np.diff(twist), atol=0.1)


def test_an_overextended_knee_does_not_turn_the_thigh_round(tmp_path):
    flexion = np.interp(range(90), [0, 30, 89], [60, -25, -25])
    turned = Rotation.from_euler("Y", 10, degrees=True)
    _, curves = export(tmp_path, move_limbs("Leg", turned, flexion))
    assert np.abs(curves["RightUpLeg"]["Y"]).max() < 10.1
    np.testing.assert_allclose(curves["RightLeg"]["X"], flexion, atol=0.5)


def test_a_deep_squat_has_one_curve_for_each_flexion(tmp_path):
    deep = np.outer(np.linspace(0, 1, 40), [1, 1])
    _, curves = export(tmp_path, puppet(120 * deep, 140 * deep, 30 * deep) * [1, -1, -1])
    for node, flexion in ("LeftUpLeg", -120), ("LeftLeg", 140), ("LeftFoot", -30):
        np.testing.assert_allclose(curves[node].pop("X"), flexion * deep[:, 0], atol=0.5)
        np.testing.assert_allclose(list(curves[node].values()), 0, atol=0.01)


@pytest.mark.slow
def test_motion_capture_has_one_order_of_channels_and_smooth_hinges(tmp_path):
    recordings = read_recordings(Path(__file__).parents[3] / "resources/mocap/feet", "validation")
    for recording in recordings:
        _, curves = export(tmp_path, recording.joints[:90])
        assert {"".join(axes) for axes in curves.values()} == {"ZXY"}
        for side, (node, hinge) in product(("Left", "Right"), [("Leg", "X"), ("ForeArm", "Y")]):
            others = [curve for axis, curve in curves[side + node].items() if axis != hinge]
            assert np.abs(others).max() < 25, (recording.name, node)
            assert np.abs(np.diff(others)).max() < 20, (recording.name, node)


@pytest.mark.slow
@pytest.mark.parametrize("flexion", [np.full(60, 90), np.linspace(115, 65, 51)])
def test_a_knee_stays_a_hinge_at_the_gimbal_lock_of_its_channels(tmp_path, rng, flexion):
    turned = Rotation.from_euler("Y", rng.normal(20, 5, (len(flexion), 1)), degrees=True)
    curves = export(tmp_path, move_limbs("Leg", turned, flexion), 120)[1]["LeftLeg"]
    np.testing.assert_allclose(curves.pop("X"), flexion, atol=0.1)
    np.testing.assert_allclose(list(curves.values()), 0, atol=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("n_joints", [14, 18])
def test_all_bones_have_a_length_that_is_the_same_on_both_sides(tmp_path, rng, n_joints):
    joints = (squats(1)[0] + rng.normal(0, 0.02, (18, 3)))[:, :n_joints] * [1, -1, -1]
    path, _ = export(tmp_path, joints)
    lengths = {}
    for joint, *_ in bvhio.readAsBvh(str(path)).Root.layout():
        end_site = [] if joint.Children else [joint.EndSite]
        lengths[joint.Name] = np.linalg.norm([joint.Offset, *end_site], axis=1)
    del lengths["Hips"]
    for name, length in lengths.items():
        assert length.min() > 0.03, name
        np.testing.assert_array_equal(length, lengths[name.replace("Left", "Right")])


def test_rigid_legs_keep_the_feet_in_place(tmp_path, rng):
    joints = puppet(*rng.uniform([-20, 10, -20], [90, 120, 20], (20, 2, 3)).transpose(2, 0, 1))
    for side in "r_", "l_":
        hip, *leg = (WITH_FEET.index[side + name] for name in LEG)
        turned = Rotation.from_rotvec(rng.normal(0, 0.3, (20, 3))).as_matrix()
        joints[:, leg] = joints[:, [hip]] + (joints[:, leg] - joints[:, [hip]]) @ turned
    joints *= [1, -1, -1]
    path, _ = export(tmp_path, joints)
    positions = read_back(path, 20)
    for node in NODES:
        if node.joint.endswith(("ankle", "toe")):
            expected = joints[:, WITH_FEET.index[node.joint]]
            np.testing.assert_allclose(positions[node.name], expected, atol=1e-5)
    # BVH has no heel, but the pose's heel must be one fixed point of the foot's bone.
    to_heel = joints[:, WITH_FEET.index["l_heel"]] - positions["LeftFoot"]
    in_foot = fit(joints).rotations["LeftFoot"].inv().apply(to_heel)
    assert np.ptp(in_foot, axis=0).max() < 1e-5


def test_a_foot_rolls_with_its_heel(tmp_path):
    joints = puppet(np.zeros((5, 2)), 0)
    ankle, *foot = (WITH_FEET.index[name] for name in ("l_ankle", "l_heel", "l_toe"))
    rolled = Rotation.from_euler("x", 20, degrees=True).as_matrix()
    joints[:, foot] = joints[:, [ankle]] + (joints[:, foot] - joints[:, [ankle]]) @ rolled.T
    curves = export(tmp_path, joints * [1, -1, -1])[1]["LeftFoot"]
    np.testing.assert_allclose([curves[axis][0] for axis in "XYZ"], [0, 0, 20], atol=0.5)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("turnout", "knee", "ankle"),
    [
        ((45, 45), 0, 0),
        ((-30, -30), 0, 0),  # Turned in.
        ((0, 60), 0, 0),
        ((80, 80), 0, -70),  # On pointe.
        ((70, 70), -15, 0),  # Overextended.
        ((45, 45), np.linspace(0, 80, 30), 0),  # From straight to bent.
        (np.linspace((0, 0), (50, 50), 30), 0, 0),  # Turning out within a second.
    ],
)
def test_a_leg_turns_out_at_the_hip(tmp_path, turnout, knee, ankle):
    turnout = np.broadcast_to(turnout, (30, 2))
    joints = puppet(0 * turnout, np.c_[knee, knee], ankle) * [1, -1, -1]
    for side, degrees in zip("rl", (turnout * [-1, 1]).T, strict=True):
        hip, *leg = (WITH_FEET.index[f"{side}_{name}"] for name in LEG)
        turned = Rotation.from_euler("y", degrees[:, None], degrees=True).as_matrix()
        joints[:, leg] = joints[:, [hip]] + (joints[:, leg] - joints[:, [hip]]) @ turned.mT
    _, curves = export(tmp_path, joints)
    for side, degrees in zip(("Right", "Left"), (turnout * [-1, 1]).T, strict=True):
        np.testing.assert_allclose(curves[f"{side}UpLeg"]["Y"], degrees, atol=0.1)
        for node, axis in product(("Leg", "Foot"), "YZ"):
            np.testing.assert_allclose(curves[side + node][axis], 0, atol=0.1)


@pytest.mark.slow
@pytest.mark.parametrize(("neck", "head"), [(-20, -20), (0, 0), (15, 0), (45, 30)])
def test_the_head_is_upright_although_the_ears_are_ahead_of_the_shoulders(tmp_path, neck, head):
    joints = puppet(np.zeros((5, 2)), 0) * [1, -1, -1]
    lean = np.radians(neck)
    joints[:, HEAD] = joints[:, NECK] + 0.2 * np.array([np.sin(lean), np.cos(lean), 0])
    path, curves = export(tmp_path, joints)
    np.testing.assert_allclose(curves["Neck"]["X"] + curves["Head"]["X"], head, atol=0.01)
    np.testing.assert_allclose(read_back(path, 5)["Head"], joints[:, HEAD], atol=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize(("ankle_m", "share"), [(0.07, 1), (0.0, 1), (0.5, 0)])
def test_the_floor_keeps_a_foot_without_toes_level(tmp_path, ankle_m, share):
    """In the squat, the shanks lean forward by up to 25 degrees."""
    joints = squats(1)[0][:, :14] * [1, -1, -1]
    joints[..., 1] += ankle_m - joints[0, 0, 1]
    _, curves = export(tmp_path, joints)
    lean = curves["LeftUpLeg"]["X"] + curves["LeftLeg"]["X"]
    assert lean.max() == pytest.approx(25)
    np.testing.assert_allclose(curves["LeftFoot"]["X"], -share * lean, atol=0.01)
