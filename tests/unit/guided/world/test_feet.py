"""Foot contacts, the ground that follows from them, and the planting, in known motions."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation
from stepper import on_treadmill, stepping

from benchmarks.mocap import read_recordings
from flowpose.exports.pose_formats import write_npz
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, KNEES, WITH_FEET
from flowpose.geometry.vectors import bone_lengths, norm, normalize
from flowpose.guided.refine_pose import refine_pose
from flowpose.guided.refinement import solver
from flowpose.guided.world.contacts import find_contacts
from flowpose.guided.world.ground import add_world_frame, check_slope, keep_last_distance
from flowpose.guided.world.planting import plant_feet
from flowpose.io.storage.pose_file import read_pose, write_pose
from flowpose.io.storage.provenance import Provenance
from flowpose.people.person import Person
from flowpose.settings import PoseSettings
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import CameraEstimate, Keypoints, Pose

MOCAP = Path(__file__).parents[4] / "resources" / "mocap"
FPS, SOLES = 30, slice(14, 18)
ELBOWS, WRISTS, SHOULDERS = (WITH_FEET.sides(name) for name in ("elbow", "wrist", "shoulder"))
# From the world, where the person faces +x, to the axes of a level camera.
VIEWS = {"side": np.diag([1, -1, -1]), "front": np.array([[0, 0, -1], [0, -1, 0], [-1, 0, 0]])}
WALK = stepping()[0]
STANDING = np.tile(WALK[0], (90, 1, 1))


def film(world, view="side"):
    """The exact pose of a motion at 30 Hz and its header, from 7 m away at the height of 1 m."""
    middle = world[:, HIPS].mean((0, 1)) * [1, 0, 1] + [0, 1, 0]
    joints = (world - middle) @ VIEWS[view].T + [0, 0, 7]
    video = VideoInfo((1000, 1000), FPS, len(world), focal_length="800 px")
    header = FramesHeader.for_all_frames(video, np.arange(len(world)) / FPS)
    hips, body = joints[:, HIPS].mean(1), joints[:, :14]
    feet = joints[:, SOLES] - joints[:, ANKLE_OF] if world.shape[1] > 14 else None
    pixels = PinholeCamera.from_header(header).project(body)
    return Pose(body - hips[:, None], hips, pixels, feet=feet), header


def place(pose, header):
    return add_world_frame(replace(pose, contact=find_contacts(pose, header)), header.time)


def plant(world, view="side"):
    """The planted joints in the world that flowpose finds."""
    pose, header = film(world, view)
    pose = plant_feet(place(pose, header), header.time, PoseSettings())
    return pose.joints_and_feet @ pose.camera_to_world[:3, :3].T + pose.camera_to_world[:3, 3]


def measure_speeds(joints):
    return norm(np.diff(joints, axis=0)) * FPS


def wobble(joints, rng):
    """Add slow errors of 1 cm to the path, and of 5 mm to each joint."""
    errors = gaussian_filter1d(rng.normal(size=(len(joints), 19, 3)), 5, axis=0)
    errors /= errors.std()
    return joints + 0.01 * errors[:, 18:] + 0.005 * errors[:, : joints.shape[1]]


def record_walk():
    """A real walk of 3.3 m along +x."""
    with np.load(MOCAP / "feet" / "clips.npz") as file:
        joints = file["02_01"][:, [*range(14), 14, 16, 15, 17]] / 1000
    x, _, z = np.diff(joints[[0, -1]][:, HIPS].mean(1), axis=0)[0]
    return joints @ (np.array([[x, 0, -z], [0, np.hypot(x, z), 0], [z, 0, x]]) / np.hypot(x, z))


@pytest.mark.slow
@pytest.mark.parametrize("view", VIEWS)
@pytest.mark.parametrize("activity", ["walking", "running"])
def test_resting_heels_and_toes_are_found_and_moving_ones_are_not(activity, view):
    recordings = read_recordings(MOCAP / "feet", "training")
    motions = [clip.joints for clip in recordings if clip.activity == activity][:8]
    found = np.concatenate([find_contacts(*film(joints, view))[:-1] for joints in motions])
    speeds = np.concatenate([measure_speeds(joints[:, SOLES]) for joints in motions])
    assert found[:, SOLES][speeds < 0.1].mean() > 0.8
    assert found[:, SOLES][speeds > 0.5].mean() < 0.03
    assert not found[:, :14].any()


def test_a_pose_without_feet_rests_on_its_ankles():
    found = find_contacts(*film(WALK[:, :14]))
    rests = measure_speeds(WALK[:, ANKLES]) < 0.01
    assert found.shape[1] == 14 and found.sum() == found[:, ANKLES].sum()
    assert found[:-1, ANKLES][rests].mean() > 0.9


def pedal():
    """The feet circle once in 2 s. From the front, each foot seems to stop twice in a turn."""
    joints, angle = STANDING.copy(), np.pi * np.arange(len(STANDING)) / FPS
    circle = 0.17 * np.stack([np.cos(angle), np.sin(angle), 0 * angle], -1)[:, None]
    joints[:, [0, 14, 15]] += circle
    joints[:, [5, 16, 17]] -= circle
    return joints


def raise_arms(joints):
    raised = joints.copy()
    raised[:, ELBOWS] = joints[:, SHOULDERS] + [0, 0.3, 0]
    raised[:, WRISTS] = joints[:, SHOULDERS] + [0, 0.55, 0]
    return raised


def go_and_return(n_frames):
    """Goes smoothly from 0 to 1 and back."""
    return np.sin(np.linspace(0, np.pi, n_frames)) ** 2


def pull_up():
    """A still hang, a pull-up, and a still hang again. The hands stay on the bar."""
    hanging = raise_arms(STANDING)
    joints = hanging + np.pad(0.4 * go_and_return(50), 20)[:, None, None] * [0, 1, 0]
    joints[:, WRISTS] = hanging[:, WRISTS]
    return joints


@pytest.mark.parametrize("view", VIEWS)
@pytest.mark.parametrize(
    "joints",
    [on_treadmill(*stepping(n=16))[40:-40], pedal(), pull_up()],
    ids=["treadmill", "bicycle", "pull-up"],
)
def test_nothing_rests(joints, view):
    assert not find_contacts(*film(joints, view)).any()


@pytest.mark.parametrize(("view", "speed"), [("side", 0.05), ("side", 0.2), ("front", 0.15)])
def test_a_slow_glide_is_no_contact(view, speed):
    joints = STANDING + np.arange(90)[:, None, None] / FPS * [speed, 0, 0]
    assert not find_contacts(*film(joints, view)).any()


@pytest.mark.parametrize("first", [STANDING, raise_arms(STANDING)], ids=["raised", "held"])
def test_a_person_with_the_arms_overhead_still_stands(first):
    joints = np.concatenate([first, raise_arms(STANDING)])
    assert find_contacts(*film(joints))[:, SOLES].all()


def raise_heels(n_frames, hold=0):
    """The feet turn about the toes by 25 degrees and back, and lift the body."""
    lift = np.insert(go_and_return(n_frames), n_frames // 2, np.ones(hold))
    angle = np.radians(25) * np.pad(lift, 15)
    turn = Rotation.from_rotvec(angle[:, None] * [0, 0, -1]).as_matrix()
    stance, toe = STANDING[0], STANDING[0, 15] * [1, 1, 0]
    turned = toe + (stance - toe) @ turn.mT
    joints = stance + (turned - stance)[:, ANKLES[:1]]
    joints[:, SOLES] = turned[:, SOLES]
    return joints


@pytest.mark.slow
@pytest.mark.parametrize("view", VIEWS)
@pytest.mark.parametrize(("n_frames", "hold"), [(60, 0), (240, 0), (60, 60)])
def test_the_planting_keeps_a_heel_raise(view, n_frames, hold):
    joints = raise_heels(n_frames, hold)
    planted = plant(joints, view)
    for joint in 14, HIPS[0]:
        assert np.ptp(planted[:, joint, 1]) == pytest.approx(np.ptp(joints[:, joint, 1]), rel=0.1)
    assert np.ptp(planted[:, 15], axis=0).max() < 0.002


def test_a_wrong_contact_gives_way_to_the_picture():
    """The person glides by 30 cm, but all heels and toes are said to rest."""
    pose, header = film(STANDING + np.linspace(0, 0.3, 90)[:, None, None] * [1, 0, 0])
    pose = replace(place(pose, header), contact=np.tile(np.arange(18) >= 14, (90, 1)))
    planted = plant_feet(pose, header.time, PoseSettings())
    before, after = (normalize(each.joints_camera) for each in (pose, planted))
    assert 7 * norm(after - before).max() < 1.1 * PoseSettings().sigma_keypoint_m


def test_nothing_rests_where_it_is_not_measured():
    pose, header = film(STANDING)
    confidence, travels = np.ones((90, 18)), np.arange(90) >= 60
    confidence[:, ANKLES[0]] = 0.05
    pose = replace(pose, confidence=confidence, camera_estimate=CameraEstimate(travels=travels))
    found = find_contacts(pose, header)
    assert found[:59, 16:].all() and not found[59:].any() and not found[:, 14:16].any()


@pytest.mark.slow
@pytest.mark.parametrize("view", VIEWS)
@pytest.mark.parametrize("window", [600, 100])
def test_planted_feet_rest_on_the_ground_with_rigid_legs(rng, monkeypatch, view, window):
    monkeypatch.setattr(solver, "_WINDOW_FRAMES", window)
    monkeypatch.setattr(solver, "_OVERLAP_FRAMES", 30)
    noisy, true_speeds = wobble(WALK, rng), measure_speeds(WALK[:, SOLES])
    planted, rests = plant(noisy, view), true_speeds < 0.001
    assert measure_speeds(noisy[:, SOLES])[rests].mean() > 0.06
    assert measure_speeds(planted[:, SOLES])[rests].mean() < 0.025
    assert (measure_speeds(planted[:, SOLES])[true_speeds > 0.5] > 0.3).mean() > 0.98
    assert np.abs(planted[1:, SOLES, 1][rests]).mean() < 0.005
    lengths = bone_lengths(planted, [(0, 1), (5, 4), (1, 2), (4, 3)]).reshape(-1, 2, 2)
    assert np.ptp(lengths, axis=(0, 2)).max() < 0.004


def test_a_real_foot_still_rolls_and_no_knee_pops(rng):
    def measure_jerk(joints):
        return np.abs(np.diff(joint_angles(joints[:, :14])["flexion"][:, KNEES], 2, axis=0)).max()

    def measure_roll(joints):
        return np.ptp(joints[:, [14, 16], 1] - joints[:, [15, 17], 1])

    walk = record_walk()
    planted = plant(wobble(walk, rng))
    assert measure_jerk(planted) < 1.15 * measure_jerk(walk)
    assert measure_roll(planted) == pytest.approx(measure_roll(walk), rel=0.1)


@pytest.mark.slow
def test_stairs_and_jumps_keep_their_height(rng):
    stairs = stepping((0.28, 0.28), way=(1, 0.6, 0))[0]
    jump = STANDING + np.maximum(0.3 - 4.9 * (np.arange(90) / FPS - 1.5) ** 2, 0)[:, None, None] * [
        0,
        1,
        0,
    ]
    for joints in stairs, jump:
        heights = plant(wobble(joints, rng))[:, HIPS, 1].mean(1)
        assert np.ptp(heights) == pytest.approx(np.ptp(joints[:, HIPS, 1]), rel=0.12)


def test_guessed_feet_do_not_set_the_ground():
    """At the end, the detector is unsure, and the person seems to be 0.8 m lower."""
    joints, confidence = WALK.copy(), np.ones(WALK.shape[:2])
    joints[-20:, :, 1] -= 0.8
    confidence[-20:] = 0.3
    pose, header = film(joints)
    pose = place(replace(pose, confidence=confidence), header)
    assert pose.camera_to_world[1, 3] == pytest.approx(1, abs=0.05)


@pytest.mark.slow
def test_feet_that_rest_in_the_air_do_not_set_the_floor():
    """On parallel bars, the legs swing, and are then held level."""
    angle = np.r_[0.5 * np.sin(np.linspace(0, 4 * np.pi, 30)), np.linspace(0, 1.5, 15), [1.5] * 90]
    turn = Rotation.from_rotvec(angle[:, None] * [0, 0, 1]).as_matrix()
    stance, legs = STANDING[0], [*ANKLES, *KNEES, 14, 15, 16, 17]
    joints, hips = np.tile(stance, (len(angle), 1, 1)), stance[HIPS].mean(0)
    joints[:, legs] = hips + (stance[legs] - hips) @ turn.mT
    assert find_contacts(*film(joints))[60:, SOLES].all()
    assert plant(joints)[..., 1].min() == pytest.approx(0, abs=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("low", [0.1, 0.6])
def test_an_estimate_that_falls_apart_keeps_the_last_good_distance(low):
    """At the end, the confidence falls, and the person seems to shoot away to twice as far."""
    pose, header = film(WALK)
    scale, confidence = np.ones((len(WALK), 1)), np.ones(WALK.shape[:2])
    scale[-20:, 0], confidence[-20:] = np.linspace(1, 2, 20), low
    wrong = replace(pose, root_translation=scale * pose.root_translation, confidence=confidence)
    kept = keep_last_distance(place(wrong, header), header.time).root_translation
    np.testing.assert_allclose(kept, pose.root_translation, atol=0.15)
    np.testing.assert_allclose(kept[:-20], pose.root_translation[:-20])


@pytest.mark.parametrize(("end", "kept_end"), [(1.15, 1.15), (2, 1)])
def test_only_an_impossible_speed_overrules_a_sure_trunk(end, kept_end):
    """The legs are hidden, and the person recedes under the floor, as down a flight of stairs."""
    pose, header = film(np.tile(STANDING, (2, 1, 1)))
    pose = replace(pose, root_translation=pose.root_translation + [0, 1, 0])
    scale, confidence = np.ones((180, 1)), np.ones((180, 18))
    scale[-40:, 0], confidence[-40:, [*KNEES, *ANKLES, 14, 15, 16, 17]] = np.linspace(1, end, 40), 0
    seen = replace(pose, root_translation=scale * pose.root_translation, confidence=confidence)
    kept = keep_last_distance(place(seen, header), header.time).root_translation
    np.testing.assert_allclose(kept[-1], kept_end * pose.root_translation[-1], atol=0.01)


@pytest.mark.slow
@pytest.mark.parametrize(("lean_deg", "is_marked"), [(0, False), (25, True)])
@pytest.mark.parametrize(
    ("axis", "view", "way"), [("z", "side", "forward"), ("x", "front", "right")]
)
def test_a_lean_on_a_wall_is_marked(axis, view, way, lean_deg, is_marked):
    """The straight body looks just like an upright one before a rolled camera."""
    turn = Rotation.from_euler(axis, -lean_deg, degrees=True).as_matrix()
    uncertain = Person(*refine(STANDING @ turn.T, view)).uncertain
    assert (uncertain[f"trunk lean {way}"] == is_marked).all()


@pytest.mark.parametrize(("slope", "warns"), [(0, False), (0.15, True), (0.6, False)])
def test_a_slope_that_is_flatter_than_stairs_gets_a_warning(caplog, slope, warns):
    pose, header = film(stepping((0.4, 0.4), way=(1, slope, 0))[0])
    check_slope(replace(pose, camera_to_world=np.diag([1.0, -1, -1, 1])), header.time)
    assert ("If the ground is level" in caplog.text) == warns


def refine(world, view, **settings):
    pose, header = film(world[:, :14], view)
    pixels, n_frames = pose.joints_2d, len(world)
    later = np.pad(pixels, ((0, TRACK_STEPS), (0, 0), (0, 0)), constant_values=np.nan)
    tracks = np.array([later[step + 1 :][:n_frames] for step in range(TRACK_STEPS)])
    flow = JointFlow(tracks, np.zeros((n_frames - 1, 14)))
    initial = InitialEstimate(header, pose, Keypoints(pixels, np.ones((n_frames, 14))), flow)
    return initial, refine_pose(initial, PoseSettings(**settings))


@pytest.mark.slow
@pytest.mark.parametrize(("view", "tolerance"), [("side", 0.02), ("front", 0.1)])
def test_a_walk_toward_the_camera_keeps_its_length(view, tolerance):
    """A foot that swings along the line of sight hardly moves in the image, but does not rest."""
    walk = record_walk()
    found = refine(walk, view)[1].root_translation
    true = walk[:, HIPS].mean(1)
    assert norm(found[-1] - found[0]) == pytest.approx(norm(true[-1] - true[0]), rel=tolerance)


@pytest.mark.slow
def test_the_files_have_the_contacts_and_a_setting_turns_the_planting_off(rng, tmp_path):
    noisy, speeds, residuals = wobble(WALK, rng), {}, {}
    for plants in True, False:
        initial, pose = refine(noisy, "side", plant_feet=plants)
        residuals[plants] = pose.residual
        write_pose(tmp_path / "pose.h5", pose, Provenance("test", {}, 1, "", {}))
        write_npz(tmp_path / "pose.npz", Person(initial, read_pose(tmp_path / "pose.h5")))
        with np.load(tmp_path / "pose.npz") as file:
            np.testing.assert_array_equal(file["contact"], pose.contact)
            speeds[plants] = measure_speeds(file["joints_world"])[pose.contact[:-1]].mean()
        np.testing.assert_allclose(
            pose.joints_2d, initial.camera.project(pose.joints_camera), atol=0.05
        )
    # Otherwise, the planting would make more angles uncertain.
    np.testing.assert_array_equal(residuals[True], residuals[False])
    assert speeds[True] < 0.01 < 0.025 < speeds[False]
