"""The refinement of a 3D pose, on people whose true pose is known."""

from dataclasses import replace

import numpy as np
import pytest
from estimate_noise import MEDIAPIPE_LIKE, METRO_LIKE, Rates, noisy_sequence
from refining import refine_pose, smooth
from scipy.spatial.transform import Rotation
from walker import SIZE, AffineFlow, JointFlow, Scene, captured, film_joints, walker

from flowpose.errors import InputError
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import HIPS, METRO_14, swap_permutations
from flowpose.guided.refinement import solver
from flowpose.guided.refinement.initialisation import compute_height_scale, equalise_bone_lengths
from flowpose.settings import EnergySettings
from flowpose.types.pose import EstimateTraits, Keypoints

T = 20
# The stated error of a pose whose shape is exact. The lifting network leaves it alone.
GOOD_MM = 30
# The walker's feet slide a little, so that planting them would move him away from his true pose.
UNPLANTED = {"plant_feet": False}
WRIST, HEAD = METRO_14.index["r_wrist"], METRO_14.index["head"]
FEET, KNEES = ([METRO_14.index[f"{side}_{joint}"] for side in "rl"] for joint in ("ankle", "knee"))


@pytest.fixture
def unrounded(monkeypatch):
    """The stage rounds its inputs. That moves the result by 0.3 mm, and hides smaller errors."""
    monkeypatch.setattr("flowpose.guided.refine_pose._round", lambda initial: initial)
    # It rounds its result, too, so two almost equal values could differ by a whole step.
    monkeypatch.setattr("flowpose.Pose.round", lambda pose: pose)


@pytest.fixture(scope="module")
def walk() -> Scene:
    return walker()


@pytest.fixture(scope="module")
def noise():
    """Errors as estimates have them, m: some are constant and some are not."""
    rng = np.random.default_rng(0)
    return rng.normal(0, 0.04, (1, 14, 3)) + rng.normal(0, 0.02, (T, 14, 3))


def make_rotation(degrees, axis):
    matrix = Rotation.from_rotvec(np.radians(degrees) * np.eye(3)[axis]).as_matrix()
    return lambda joints: joints @ matrix.T


def distance(one, other):
    """The mean distance between the joints of two poses, m."""
    return np.linalg.norm(one.joints_camera - other.joints_camera, axis=-1).mean()


@pytest.mark.usefixtures("unrounded")
def test_a_pose_that_fits_everything_stays(body):
    """A statue that is carried past at a constant speed."""
    time = np.arange(8) / 10
    scene = film_joints(body + [-0.3, 0, 4] + time[:, None, None] * [0.8, 0.1, -0.5], time)
    refined = scene.refined(scene.estimate(), error_mm=GOOD_MM)
    np.testing.assert_allclose(refined.joints_camera, scene.joints, atol=1e-5)
    assert refined.repairs.summary() == []
    assert refined.loss.max() < 1e-3


def test_a_long_absence_does_not_change_the_size_of_a_person(body):
    """He turns round while he is away, so the interpolated poses between are flat."""
    time = np.arange(60) / 10
    turned = np.interp(time, [0.9, 5], [1, -1])[:, None, None] * [1, 0, 1] + [0, 1, 0]
    scene = film_joints(body * turned + [0, 0, 4], time)
    missing = range(10, 50)
    estimate = replace(
        scene.estimate(), missing=tuple(missing), traits=EstimateTraits(needs_lifting=True)
    )
    confidence = np.ones((60, 14))
    confidence[missing] = 0
    keypoints = Keypoints(scene.camera.project(scene.joints), confidence)
    joints = scene.refined(estimate, keypoints, network=False).joints_3d
    shoulder_width = np.linalg.norm(joints[[3, 56], 8] - joints[[3, 56], 9], axis=-1)
    np.testing.assert_allclose(shoulder_width, 0.36, atol=0.04)


@pytest.mark.usefixtures("unrounded")
def test_the_root_and_the_translation_of_the_estimate_do_not_matter(walk, noise, rng):
    estimate = walk.estimate(lambda joints: joints + noise)
    offsets = rng.normal(0, 0.2, (T, 3))
    other = replace(
        estimate,
        joints_3d=estimate.joints_3d + offsets[:, None],
        root_translation=offsets + [0, 1, 9],
    )
    one, other = (walk.refined(pose) for pose in (estimate, other))
    np.testing.assert_allclose(one.joints_camera, other.joints_camera, atol=1e-9)


@pytest.mark.parametrize("axis", [0, 1, 2])
def test_an_estimate_that_is_only_rotated_is_rotated_back(walk, axis):
    estimate = walk.estimate(make_rotation(8, axis))
    assert walk.errors(estimate)[0] > 0.025
    joints, hips = walk.errors(walk.refined(estimate, error_mm=70, network=False))
    assert joints < 0.003
    assert hips < 0.01


def test_noise_in_depth_falls_by_two_fifths(walk, rng):
    """Only there, keypoints do not correct it. Upright bones hardly show it, so it is stated."""
    estimate = walk.estimate(lambda joints: joints + rng.normal(0, [0, 0, 0.05], joints.shape))
    joints, hips = walk.errors(walk.refined(estimate, error_mm=60))
    assert joints < 0.6 * walk.errors(estimate)[0]
    assert hips < 0.03


@pytest.mark.slow
@pytest.mark.parametrize("size", [0.9, 1.1])
def test_an_estimate_of_the_wrong_size_gets_the_persons(walk, size):
    """Without a height, the person stays too small, and is seen nearer to the camera."""
    estimate = walk.estimate(lambda joints: size * joints)
    height = 1 / compute_height_scale(walk.joints, 1.0)
    joints, hips = walk.errors(walk.refined(estimate, height=height, error_mm=GOOD_MM, **UNPLANTED))
    assert joints < 0.003
    assert hips < 0.01
    small = walk.refined(estimate, error_mm=GOOD_MM).root_translation[:, 2].mean()
    assert small == pytest.approx(size * walk.joints[:, HIPS, 2].mean(), rel=0.005)


def test_the_height_scales_thighs_shins_and_trunk(body):
    """Together 1.3 m in most frames: 0.4, 0.35 and 0.55."""
    joints = np.tile(body, (5, 1, 1))
    for name, y in (("hip", 0), ("knee", 0.4), ("ankle", 0.75), ("shoulder", -0.55)):
        for side, x in (("r", -0.1), ("l", 0.1)):
            joints[:, METRO_14.index[f"{side}_{name}"]] = x, y, 0
    joints[:2] *= 0.5
    assert compute_height_scale(joints, 1.8) == pytest.approx(0.768 * 1.8 / 1.3)


def test_limbs_that_shrink_for_a_while_get_their_length_back(body):
    body[:, 2] = 0
    body[[5, 4, 3, 9, 10, 11]] = body[[0, 1, 2, 8, 7, 6]] * [-1, 1, 1]
    joints = np.tile(body, (5, 1, 1))
    joints[:2, :6] *= 0.8
    equalised = equalise_bone_lengths(joints, np.ones(5, bool))
    np.testing.assert_allclose(equalised, np.tile(body, (5, 1, 1)), atol=1e-12)


def scaled(walk, factor, shift, size):
    """The same scene in other frames: px are multiplied, then moved."""
    camera = PinholeCamera(factor * walk.camera.focal, factor * walk.camera.centre + shift)
    return replace(walk, camera=camera, size=size)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factor", "shift", "size"),
    [(2, 0.5, (320, 240)), (1, [-30, -20], (100, 90))],
    ids=["larger", "cropped"],
)
@pytest.mark.usefixtures("unrounded")
def test_other_frames_give_the_same_pose(walk, noise, factor, shift, size):
    one, other = (
        scene.refined(
            scene.estimate(lambda joints: joints + noise),
            flow=AffineFlow(scene.pixels, scene.size),
        )
        for scene in (walk, scaled(walk, factor, shift, size))
    )
    np.testing.assert_allclose(other.joints_camera, one.joints_camera, atol=1e-5)


@pytest.mark.slow
@pytest.mark.parametrize("grows", [False, True])
@pytest.mark.usefixtures("unrounded")
def test_frames_that_follow_the_person_give_the_same_pose(walk, noise, rng, grows):
    """It differs only because the flow's error grows with the motion in the frames."""
    energy = UNPLANTED if grows else {"sigma_flow_per_speed": 1e-12}
    one, other = (
        scene.refined(
            scene.estimate(lambda joints: joints + noise),
            flow=AffineFlow(scene.pixels, scene.size),
            **energy,
        )
        for scene in (walk, scaled(walk, 1, rng.uniform(-15, 15, (T, 2)), (200, 160)))
    )
    assert distance(one, other) < (0.015 if grows else 1e-6)


def drifting(scene, noise):
    """The errors in the frames of a scene of 2 s, with those of `noise` at 10 Hz."""
    columns = noise.reshape(T, -1).T
    return np.stack([np.interp(scene.time, np.arange(T) / 10, row) for row in columns], -1).reshape(
        -1, 14, 3
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("frames", "tolerance_m"),
    [(range(96), 0.006), ([*range(0, 30, 3), *range(30, 60, 10), *range(60, 96, 5)], 0.015)],
    ids=["50 Hz", "uneven"],
)
def test_other_frame_rates_give_nearly_the_same_pose(walk, noise, frames, tolerance_m):
    """Compared in the frames that both have. At 50 Hz, faster motion is kept than at 10 Hz."""
    scene = walker(frames)
    result = scene.refined(
        scene.estimate(lambda joints: joints + drifting(scene, noise)), **UNPLANTED
    )
    expected = walk.refined(walk.estimate(lambda joints: joints + noise), **UNPLANTED)
    _, ours, theirs = np.intersect1d(np.array(frames), np.arange(0, 100, 5), return_indices=True)
    assert len(ours) > 8
    offsets = np.linalg.norm(result.joints_camera[ours] - expected.joints_camera[theirs], axis=-1)
    assert offsets.mean() < tolerance_m


def test_the_flow_makes_joints_move_as_it_does(walk, rng):
    """Keypoints jitter by 1 px, and have a low confidence."""
    keypoints = Keypoints(walk.pixels + rng.normal(0, 1, (T, 14, 2)), np.full((T, 14), 0.3))
    estimate = walk.estimate(lambda joints: joints + rng.normal(0, 0.03, (T, 14, 3)))

    def error(**options):
        motion = np.diff(walk.refined(estimate, keypoints, **options).joints_2d, axis=0)
        return np.abs(motion - np.diff(walk.pixels, axis=0)).mean()

    assert error() < 0.6 * error(follow_flow=False)
    assert error(flow=JointFlow(walk.pixels, error=1.5)) > 1.5 * error()


@pytest.mark.slow
def test_flow_with_a_large_fb_error_is_ignored(walk, noise):
    """Of a joint in one pair of frames, or of all."""
    estimate = walk.estimate(lambda joints: joints + noise)
    right, wrong = np.zeros((T - 1, 14, 2)), np.zeros((T - 1, 14, 2))
    wrong[7, WRIST] = 5, 2
    fb_errors = np.zeros((T - 1, *SIZE[::-1]), np.float32)
    x, y = walk.pixels[7, WRIST].round().astype(int)
    fb_errors[7, y - 3 : y + 4, x - 3 : x + 4] = 1e6
    for error, maps in ((wrong, fb_errors), (np.array([5.0, 2.0]), np.full_like(fb_errors, 1e6))):
        one, other = (
            walk.refined(estimate, flow=JointFlow(walk.pixels, error=flow_error), fb_errors=maps)
            for flow_error in (right, error)
        )
        np.testing.assert_allclose(one.joints_camera, other.joints_camera, atol=1e-9)
        unweighted = walk.refined(estimate, flow=JointFlow(walk.pixels, error=error))
        assert np.abs(unweighted.joints_camera - one.joints_camera).max() > 1e-4


@pytest.mark.slow
def test_flow_is_ignored_at_joints_that_were_not_detected(walk, noise):
    """Something may be in front of them, in the first or in the second frame of a pair."""
    estimate, keypoints = walk.estimate(lambda joints: joints + noise), walk.keypoints
    keypoints.joints_2d[8:10, HEAD], keypoints.confidence[8:10, HEAD] = np.nan, 0
    error = np.zeros((T - 1, 14, 2))
    error[7:10, HEAD] = 4
    one, other = (
        walk.refined(estimate, keypoints, JointFlow(walk.pixels, error=flow_error))
        for flow_error in (0.0, error)
    )
    np.testing.assert_array_equal(one.joints_camera, other.joints_camera)
    error[10, HEAD] = 4
    other = walk.refined(estimate, keypoints, JointFlow(walk.pixels, error=error))
    assert np.abs(one.joints_camera - other.joints_camera).max() > 1e-4


def test_flow_outside_the_image_is_not_known(walk):
    """The man's legs are below the frames. If they stood still there, he would, too."""
    scene = replace(walk, size=(160, 70))
    joints, hips = scene.errors(scene.refined(scene.estimate(), error_mm=GOOD_MM, **UNPLANTED))
    assert joints < 0.003
    assert hips < 0.01


def test_feet_that_do_not_move_in_the_image_do_not_slide(walk, rng):
    """Also after a frame in which one of them was detected elsewhere."""
    joints = walker(speed=0).joints
    joints[:, :6] = joints[0, :6]
    scene = replace(walk, joints=joints)
    estimate = scene.estimate(lambda joints: joints + rng.normal(0, [0, 0, 0.03], joints.shape))
    keypoints = replace(scene.keypoints, joints_2d=scene.pixels + rng.normal(0, 0.5, (T, 14, 2)))
    keypoints.joints_2d[9, FEET[0]] += 30

    def steps(pose, joints):
        return np.linalg.norm(np.diff(pose.joints_camera[:, joints], axis=0), axis=-1)

    refined = scene.refined(estimate, keypoints)
    assert steps(estimate, FEET).mean() > 0.03
    assert steps(refined, FEET).mean() < 0.005
    assert steps(refined, FEET).mean() < 0.5 * steps(refined, KNEES).mean()
    assert steps(refined, FEET)[9].max() < 0.01


def test_a_fast_limb_keeps_its_range_of_motion(body):
    """A fist goes 0.55 m forth and back within 0.4 s. A Gaussian filter keeps 0.6 of it."""
    joints = np.tile(body, (9, 1, 1))
    for t, angle in ((3, -40), (4, -80), (5, -30)):
        arm = joints[t, 6:8] - body[8]
        joints[t, 6:8] = body[8] + make_rotation(angle, 1)(arm)
    scene = film_joints(joints + [0, 0, 4], np.arange(9) / 10)
    stroke = joints[4, WRIST] - joints[0, WRIST]

    def kept(result):
        refined = result.joints_3d[:, WRIST]
        return (refined[4] - refined[0]) @ stroke / (stroke @ stroke)

    assert kept(scene.refined(scene.estimate())) > 0.9
    smoothed = smooth(scene.estimate(), scene.keypoints, scene.camera, scene.time)
    assert kept(smoothed) == pytest.approx(0.61, abs=0.02)


@pytest.mark.slow
def test_windows_of_a_long_sequence_fit_together(monkeypatch, rng):
    """If the errors change over time, each window finds another rotation of the whole estimate."""
    scene = walker(range(0, 6500, 5), speed=0)
    bias = rng.normal(0, 0.04, (14, 3))
    estimate, flow = scene.estimate(lambda joints: joints + bias), AffineFlow(scene.pixels)
    windows = []

    def progress(starts):
        windows.append(len(starts))
        return starts

    def run():
        return scene.refined(estimate, flow=flow, repair=False, progress=progress)

    windowed = run()
    monkeypatch.setattr(solver, "_WINDOW_FRAMES", 5000)
    whole = run()
    assert windows == [3, 1]
    assert np.linalg.norm(windowed.joints_camera - whole.joints_camera, axis=-1).max() < 0.001


EVERYTHING, LEGS, SHINS, ARMS = (1, 1, 1), (1, 1, 0), (0, 1, 0), (0, 0, 1)


def swap_order(groups):
    """The order of joints that swaps left and right in frames 5, 6 and 15."""
    swapped = np.zeros((T, 3), bool)
    swapped[[5, 6, 15]] = groups
    return swap_permutations(swapped)


@pytest.fixture
def noisy_keypoints(walk, rng):
    """Keypoints with noise, of which each has another confidence."""
    return Keypoints(walk.pixels + rng.normal(0, 0.5, (T, 14, 2)), rng.uniform(0.3, 1, (T, 14)))


@pytest.mark.slow
@pytest.mark.parametrize("groups", [EVERYTHING, LEGS, SHINS, ARMS])
def test_swapped_keypoints_are_swapped_back(walk, noise, noisy_keypoints, groups):
    """With their confidences."""
    order = swap_order(groups)
    wrong = Keypoints(
        np.take_along_axis(noisy_keypoints.joints_2d, order[..., None], axis=1),
        np.take_along_axis(noisy_keypoints.confidence, order, axis=1),
    )
    estimate = walk.estimate(lambda joints: joints + noise)
    expected, result = (walk.refined(estimate, keypoints) for keypoints in (noisy_keypoints, wrong))
    assert result.repairs.repaired.sum() == 3
    np.testing.assert_array_equal(result.joints_camera, expected.joints_camera)
    np.testing.assert_array_equal(result.fused_2d, expected.fused_2d)
    without = walk.refined(estimate, wrong, repair=False)
    assert without.repairs is None
    assert distance(without, expected) > 0.003


@pytest.mark.slow
@pytest.mark.parametrize("groups", [EVERYTHING, LEGS, SHINS, ARMS])
def test_swapped_poses_are_swapped_back_and_count_less(walk, noise, noisy_keypoints, groups):
    """As little as the pose in frames without an estimate, which is interpolated."""
    estimate = walk.estimate(lambda joints: joints + noise)
    wrong = np.take_along_axis(estimate.joints_3d, swap_order(groups)[..., None], axis=1)
    result = walk.refined(replace(estimate, joints_3d=wrong), noisy_keypoints, **UNPLANTED)
    missing = replace(estimate, missing=(5, 6, 15))
    expected = walk.refined(missing, noisy_keypoints, **UNPLANTED)
    np.testing.assert_allclose(result.joints_camera, expected.joints_camera, atol=1e-9)
    assert distance(walk.refined(estimate, noisy_keypoints, **UNPLANTED), expected) > 1e-4


@pytest.mark.slow
def test_errors_of_unreliable_frames_are_reduced_more(walk):
    def error(missing=(), outlier_px=0.0, confidence=1.0):
        """Of the depth of the wrist in a frame in which the estimate is wrong by 10 cm, m."""
        estimate = walk.estimate(missing=missing)
        estimate.joints_3d[9, WRIST, 2] += 0.1
        keypoints = walk.keypoints
        keypoints.joints_2d[9, WRIST] += outlier_px
        keypoints.confidence[9, WRIST] = confidence
        refined = walk.refined(estimate, keypoints)
        assert refined.repairs.outliers[9, WRIST] == (outlier_px > 0)
        return refined.joints_camera[9, WRIST, 2] - walk.joints[9, WRIST, 2]

    assert error(missing=(9,)) < 0.6 * error()
    assert error(outlier_px=30.0) < 0.6 * error(confidence=0.0)


def test_outliers_are_ignored(walk, noise):
    """They move nothing, and are not in the result."""
    estimate, keypoints = walk.estimate(lambda joints: joints + noise), walk.keypoints
    keypoints.joints_2d[9, WRIST] += [20, -20]
    one = walk.refined(estimate, keypoints)
    keypoints.joints_2d[9, WRIST] += [10, 0]
    other = walk.refined(estimate, keypoints)
    assert np.argwhere(one.repairs.outliers).tolist() == [[9, WRIST]]
    np.testing.assert_array_equal(one.joints_camera, other.joints_camera)
    np.testing.assert_array_equal(one.fused_2d[9, WRIST], one.joints_2d[9, WRIST])
    np.testing.assert_allclose(one.fused_2d[8], walk.pixels[8], atol=1 / 256)
    assert np.linalg.norm(one.joints_2d[9, WRIST] - walk.pixels[9, WRIST]) < 1


@pytest.mark.slow
def test_confidence_is_from_a_twentieth_to_1(walk, noise):
    """A keypoint with a very low confidence still tells more than none."""
    estimate = walk.estimate(lambda joints: joints + noise)
    poses = []
    for low, high in ((0.001, 3), (0.05, 1), (0, 1)):
        keypoints = walk.keypoints
        keypoints.confidence[:, ::2], keypoints.confidence[:, 1::2] = low, high
        poses.append(walk.refined(estimate, keypoints))
    np.testing.assert_array_equal(poses[0].joints_camera, poses[1].joints_camera)
    assert distance(poses[1], poses[2]) > 0.001


@pytest.mark.slow
def test_poses_of_crops_are_rotated(walk):
    """The man walks from the left border to the right one, where crops are seen from aside."""
    scene = film_joints(walk.joints + np.linspace(-1, 1.3, T)[:, None, None] * [1, 0, 0], walk.time)
    x, y, z = scene.joints[:, HIPS].mean(1).T
    assert (x / z).min() < -0.3 and (x / z).max() > 0.3
    angle = np.arctan2(np.hypot(x, y), z) / np.hypot(x, y)
    from_person = Rotation.from_rotvec(np.column_stack([y, -x, 0 * x]) * angle[:, None])

    def as_in_crops(joints):
        return np.einsum("tij,tkj->tki", from_person.as_matrix(), joints)

    errors = [
        scene.errors(
            scene.refined(
                scene.estimate(as_in_crops, in_crop_camera=in_crop_camera), error_mm=GOOD_MM
            )
        )[0]
        for in_crop_camera in (True, False)
    ]
    assert errors[0] < 0.005
    assert errors[1] > 0.02
    assert not scene.refined(scene.estimate(as_in_crops, in_crop_camera=True)).traits.in_crop_camera


def test_joints_that_were_never_detected_follow_the_others(walk, noise):
    keypoints = walk.keypoints
    keypoints.joints_2d[:, [0, 8, 12]], keypoints.confidence[:, [0, 8, 12]] = np.nan, 0
    estimate = walk.estimate(lambda joints: joints + noise)
    refined = walk.refined(estimate, keypoints)
    assert walk.errors(refined)[0] < 0.8 * walk.errors(estimate)[0]
    np.testing.assert_array_equal(refined.fused_2d[:, 8], refined.joints_2d[:, 8])


def test_a_person_who_is_not_detected_for_a_while_moves_on(walk, noise):
    keypoints = walk.keypoints
    keypoints.joints_2d[8:12], keypoints.confidence[8:12] = np.nan, 0
    estimate = walk.estimate(lambda joints: joints + noise, missing=(8, 9, 10, 11))
    # Nobody knows where the person was.
    estimate.root_translation[8:12] += 1
    refined = walk.refined(estimate, keypoints)
    assert np.linalg.norm((refined.joints_camera - walk.joints)[8:12], axis=-1).mean() < 0.1
    assert refined.missing == (8, 9, 10, 11)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("noise", "error_mm", "min_gain"), [(MEDIAPIPE_LIKE, 90, 0.08), (METRO_LIKE, 50, 0.12)]
)
def test_estimates_with_faults_become_as_good_as_those_without(noise, error_mm, min_gain):
    """Means over people who move in various ways, see tests/helpers/estimate_noise.py."""

    def errors(rates):
        """Of the estimate, and of the refined pose, m."""
        result = []
        for seed in range(12):
            one = noisy_sequence(seed, noise, rates)
            time = np.arange(len(one.truth)) / 10
            scene = Scene(one.truth, time, one.camera)
            inputs = one.pose, one.keypoints, one.flow, one.camera, time
            refined = refine_pose(*inputs, error_mm=error_mm)
            result.append([scene.errors(pose)[0] for pose in (one.pose, refined)])
        return np.mean(result, axis=0)

    before, after = errors(Rates())
    worse, repaired = errors(Rates(swap_all=0.03, swap_legs=0.03, swap_arms=0.03, outlier=0.02))
    assert after < (1 - min_gain) * before
    assert worse > before + 0.02
    assert repaired < after + 0.004


@pytest.mark.parametrize("n", [2, 3, 4])
def test_few_frames_are_enough(noise, n):
    scene = walker(range(0, 5 * n, 5))
    estimate = scene.estimate(lambda joints: joints + noise[:n])
    refined = scene.refined(estimate)
    assert scene.errors(refined)[0] < 0.9 * scene.errors(estimate)[0]
    assert (np.diff(refined.loss) < 0).all()


def test_frames_whose_rate_is_not_known_are_refused(walk):
    with pytest.raises(InputError, match=r"frames: .*timestamps"):
        replace(walk, time=np.zeros(T)).refined(walk.estimate())
    with pytest.raises(InputError, match=r"frames: .*timestamps"):
        smooth(walk.estimate(), walk.keypoints, walk.camera, np.zeros(T))


@pytest.mark.parametrize("name", ["flow", "fb_errors"])
def test_flows_of_too_few_frames_are_refused(walk, name):
    too_short = {
        "flow": JointFlow(walker(range(0, 50, 5)).pixels),
        "fb_errors": np.zeros((9, 15, 20), np.float32),
    }
    with pytest.raises(InputError, match=rf"{name}s?: \D*9\D+19\b"):
        walk.refined(walk.estimate(), **{name: too_short[name]})


@pytest.mark.slow
@pytest.mark.parametrize("name", EnergySettings.model_fields)
def test_every_sigma_of_the_energy_changes_the_pose(walk, noise, name):
    estimate = walk.estimate(lambda joints: joints + noise)
    changed = {name: 2 * getattr(EnergySettings(), name)}
    default = walk.refined(estimate, repair=False)
    assert distance(walk.refined(estimate, repair=False, **changed), default) > 1e-7


@pytest.mark.slow
@pytest.mark.parametrize(("clip", "lost"), [("07_01", 1.5), ("09_01", 7)], ids=["walk", "run"])
def test_exact_steps_keep_the_range_of_the_knees(clip, lost):
    """With a cutoff of 4 Hz, the runner would lose 17 degrees: the knee straightens briefly."""
    joints, time = captured(clip)
    # Toward the camera, where only the estimate shows how the knees bend.
    scene = film_joints((joints - joints.mean((0, 1))) * [1, -1, -1] + [0, 0, 6], time)
    refined = scene.refined(scene.estimate(), follow_flow=False, error_mm=GOOD_MM).joints_camera
    result, true = (joint_angles(pose)["flexion"][:, KNEES] for pose in (refined, scene.joints))
    np.testing.assert_allclose(result.max(0), true.max(0), rtol=0.04)
    np.testing.assert_allclose(np.ptp(result, 0), np.ptp(true, 0), atol=lost)


@pytest.mark.slow
def test_jumps_toward_the_camera_are_not_smoothed_away():
    """If the distance were smoothed alike everywhere, the hips would be more than 90 mm off."""
    joints, time = (values[:200] for values in captured("01_01"))
    scene = film_joints((joints - joints.mean((0, 1))) * [1, -1, -1] + [0, 0, 5], time)
    refined = scene.refined(scene.estimate(), follow_flow=False, repair=False, error_mm=GOOD_MM)
    assert scene.errors(refined)[1] < 0.075


@pytest.mark.slow
def test_the_lifting_network_can_be_left_out(walk, monkeypatch):
    unlifted = walk.estimate(needs_lifting=True)
    # The equalised joints must not count as those of another tool.
    monkeypatch.setattr(
        "flowpose.guided.refine_pose.remove_keypoint_offsets",
        lambda *x: x[:2],
    )
    monkeypatch.setattr("flowpose.guided.refine_pose.weigh_pose_and_keypoints", lambda *x: x[:2])
    monkeypatch.setattr("flowpose.guided.refine_pose._scale_sigmas", lambda x, *_: x)
    equalised = walk.refined(
        walk.estimate(lambda joints: equalise_bone_lengths(joints, np.ones(T, bool))),
        network=False,
    )
    assert distance(walk.refined(unlifted, network=False), equalised) < 0.002
    assert distance(walk.refined(unlifted), equalised) > 0.01
