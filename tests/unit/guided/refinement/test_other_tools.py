"""The pose of one tool with the keypoints of another, and with a few impossible frames."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation
from walker import captured, film_joints

from flowpose.estimates.lifting.lifter import WEIGHTS_FILE
from flowpose.geometry.skeletons import HEAD, HIPS, METRO_14, NECK
from flowpose.geometry.vectors import norm, root_relative
from flowpose.guided.refinement.initialisation import _compute_correction
from flowpose.guided.refinement.other_tools import infer_error_mm
from flowpose.types.pose import EstimateTraits, Keypoints

T = 60


@pytest.fixture
def turns():
    """One whole turn in six seconds."""
    return Rotation.from_rotvec(np.linspace(0, 2 * np.pi, T)[:, None] * [0, 1, 0]).as_matrix()


@pytest.fixture
def scene(body, turns):
    return film_joints(body @ turns.mT + [0, 0, 4], np.arange(T) / 10)


@pytest.fixture
def other_keypoints(scene, body, turns):
    """Their hips are 7 cm lower and 4 cm narrower, and their neck and head are elsewhere, too."""
    other = body.copy()
    other[HIPS] += [0, 0.07, 0] - 0.04 * np.sign(body[HIPS]) * [1, 0, 0]
    other[NECK] += [0, 0.06, 0]
    other[HEAD] += [0, 0.05, -0.08]
    return Keypoints(scene.camera.project(other @ turns.mT + [0, 0, 4]), np.ones((T, 14)))


def test_other_definitions_of_the_joints_hardly_move_a_right_pose(scene, other_keypoints):
    error, _ = scene.errors(scene.refined(scene.estimate(), other_keypoints))
    assert error < 0.018


def test_such_keypoints_still_correct_a_tilt(scene, other_keypoints):
    tilt = Rotation.from_rotvec([0, 0, np.radians(10)]).as_matrix()
    estimate = scene.estimate(lambda joints: joints @ tilt.T)
    error, _ = scene.errors(scene.refined(estimate, other_keypoints))
    assert scene.errors(estimate)[0] > 0.08 and error < 0.02


def test_an_error_of_one_side_in_some_frames_is_no_offset(scene):
    estimate = scene.estimate()
    estimate.joints_3d[20:35, 6, 1] += 0.15
    refined = scene.refined(estimate)
    assert np.abs(refined.joints_camera - scene.joints)[22:33, 6, 1].mean() < 0.04


@pytest.mark.slow
def test_bad_frames_are_interpolated_and_marked(scene):
    estimate = scene.estimate()
    estimate.joints_3d[20:23] *= 0.3
    traits = EstimateTraits(bad_frames=(20, 21, 22))
    estimate = replace(estimate, missing=traits.bad_frames, traits=traits)
    # The body turns as on a turntable, which planted feet would resist except in the bad frames.
    refined, expected = (scene.refined(p, plant_feet=False) for p in (estimate, scene.estimate()))
    assert np.abs(refined.joints_camera - expected.joints_camera).max() < 0.02
    assert refined.missing == (20, 21, 22) and not refined.traits.bad_frames


def test_an_error_of_both_wrists_is_no_offset(body):
    """No two tools define a wrist 15 cm apart, so exact keypoints correct it."""
    scene = film_joints(np.tile(body + [0, 0, 4], (T, 1, 1)), np.arange(T) / 10)
    estimate, wrists = scene.estimate(), METRO_14.sides("wrist")
    estimate.joints_3d[:, wrists, 1] -= 0.15
    errors = norm(scene.refined(estimate).joints_camera - scene.joints)
    assert errors[:, wrists].mean() < 0.075


@pytest.mark.slow
def test_rigid_bones_do_not_protect_a_joint_that_is_far_from_its_keypoint(body):
    """Both forearms are turned by 40 degrees in the picture. A stated error does protect them."""
    scene = film_joints(np.tile(body + [0, 0, 4], (T, 1, 1)), np.arange(T) / 10)
    estimate, wrists, elbows = scene.estimate(), METRO_14.sides("wrist"), METRO_14.sides("elbow")
    forearms = Rotation.from_euler("z", 40, degrees=True).apply(body[wrists] - body[elbows])
    estimate.joints_3d[:, wrists] = estimate.joints_3d[:, elbows] + forearms
    inferred, stated = (
        norm(scene.refined(estimate, error_mm=error_mm).joints_camera - scene.joints)[:, wrists]
        for error_mm in (None, 30)
    )
    assert inferred.mean() < 0.6 * stated.mean()


def test_keypoints_that_are_worse_than_the_pose_hardly_spoil_it(scene, rng):
    """They err by 25 mm in each direction, and their errors last for a second."""
    errors = gaussian_filter1d(rng.normal(0, 1, (T, 14, 3)), 5, axis=0)
    joints = scene.joints + 0.025 * errors / errors.std()
    keypoints = Keypoints(scene.camera.project(joints), np.ones((T, 14)))
    error, _ = scene.errors(scene.refined(scene.estimate(), keypoints))
    assert error < 0.02


@pytest.mark.slow
def test_the_smaller_the_stated_error_the_less_wrong_keypoints_move_a_pose(scene, rng):
    joints = scene.joints + 0.1 * gaussian_filter1d(rng.normal(0, 1, (T, 14, 3)), 5, axis=0)
    keypoints = Keypoints(scene.camera.project(joints), np.ones((T, 14)))
    poses = (
        scene.refined(scene.estimate(), keypoints, error_mm=error_mm, network=False)
        for error_mm in (15, 60, 120)
    )
    small, usual, large = (scene.errors(pose)[0] for pose in poses)
    assert 3 * small < usual < large / 1.2


@pytest.mark.parametrize(("sigma_m", "error_mm"), [(0, 30), (0.005, 30), (0.013, 43), (0.05, 60)])
def test_the_inferred_error_grows_with_the_variation_of_the_bones(body, rng, sigma_m, error_mm):
    """A length then has the median absolute deviation 0.95 sigma. Gross errors are not typical."""
    joints = body + rng.normal(0, sigma_m, (1000, 14, 3))
    joints[:20] *= 3
    assert infer_error_mm(joints) == pytest.approx(error_mm, abs=2)


@pytest.mark.slow
@pytest.mark.parametrize(("sigma_m", "max_error_m"), [(0, 0.007), (0.01, 0.018), (0.04, 0.052)])
def test_without_a_stated_error_a_good_pose_stays_good_and_a_poor_one_gains(
    scene, rng, sigma_m, max_error_m
):
    """The poses are off by 0, 18 and 74 mm, and the keypoints by 25 mm in each direction."""
    errors = gaussian_filter1d(rng.normal(0, 1, (2, T, 14, 3)), 2, axis=1)
    in_pose, in_keypoints = errors / errors.std()
    estimate = scene.estimate(lambda joints: joints + sigma_m * in_pose)
    keypoints = Keypoints(
        scene.camera.project(scene.joints + 0.025 * in_keypoints), np.ones((T, 14))
    )
    assert scene.errors(scene.refined(estimate, keypoints))[0] < max_error_m


@pytest.mark.slow
def test_interpolated_frames_do_not_count_as_rigid_bones(scene, rng):
    """In most frames, the pose has been filled in with the first estimate."""
    estimate = scene.estimate(
        lambda joints: joints + rng.normal(0, 0.04, joints.shape), tuple(range(40))
    )
    estimate.joints_3d[:40] = estimate.joints_3d[40]
    inferred, stated = (scene.refined(estimate, error_mm=error_mm) for error_mm in (None, 60))
    np.testing.assert_array_equal(inferred.joints_camera, stated.joints_camera)


@pytest.mark.slow
def test_nothing_is_inferred_for_a_pose_that_is_lifted(scene):
    estimate = scene.estimate(needs_lifting=True)
    default, stated = (scene.refined(estimate, error_mm=error_mm) for error_mm in (None, 110))
    np.testing.assert_array_equal(default.joints_camera, stated.joints_camera)


@pytest.mark.slow
@pytest.mark.parametrize("n_frames", [20, 500])
def test_tilted_keypoints_do_not_tilt_a_good_pose_however_long_the_video_is(body, n_frames):
    scene = film_joints(np.tile(body + [0, 0, 4], (n_frames, 1, 1)), np.arange(n_frames) / 10)
    tilted = np.tile(Rotation.from_euler("z", 3, degrees=True).apply(body), (n_frames, 1, 1))
    keypoints = Keypoints(scene.camera.project(tilted + [0, 0, 4]), np.ones((n_frames, 14)))
    pose = scene.refined(scene.estimate(), keypoints, error_mm=15)
    assert scene.errors(pose)[0] < 0.3 * norm(tilted - body).mean()


@pytest.mark.slow
def test_the_network_corrects_a_lasting_error_of_the_depths_far_from_the_axis(rng):
    """Neither keypoints nor smoothing can see it, as the joints move along their rays."""
    joints, time = captured("07_01")
    scene = film_joints((joints - joints.mean((0, 1))) * [1, -1, -1] + [3, 0, 6], time)
    moved = root_relative(scene.joints * rng.normal(1, 0.015, (14, 1)))
    estimate = scene.estimate(lambda _: moved)
    lifted, plain = (
        scene.errors(scene.refined(estimate, error_mm=110, network=network))[0]
        for network in (True, False)
    )
    assert lifted < 0.8 * plain


def test_the_correction_does_not_turn_a_right_pose_at_the_side_of_the_image():
    joints, time = captured("07_01")
    scene = film_joints((joints - joints.mean((0, 1))) * [1, -1, -1] + [3, 3, 6], time)
    pose = scene.estimate()
    inputs = pose.joints_3d, pose.root_translation, scene.camera, time
    assert norm(_compute_correction(*inputs, WEIGHTS_FILE)).mean() < 0.06
