"""Triangulation, resampling and the comparison of sounds, in cases with a known result."""

from dataclasses import replace

import numpy as np
import pytest
from phones import Phone, load_motion
from sounds import RATE_HZ, make_noises, write_with_sound

from flowpose.errors import InputError
from flowpose.geometry.skeletons import HIPS, MIRRORED
from flowpose.geometry.vectors import normalize, transform_points
from flowpose.views.cameras import fit_to_video
from flowpose.views.sound import read_sound
from flowpose.views.synchronisation import correlate_postures, correlate_sounds
from flowpose.views.triangulation import SIGMA_ACROSS_M, SIGMA_ALONG_M, triangulate
from flowpose.views.view_pose import ViewPose
from flowpose.views.voting import weigh_by_agreement

BOXING = load_motion("box")
EXTRINSICS = np.array([Phone("", degrees).calibration.extrinsics for degrees in (0, 90)])


@pytest.fixture(scope="module")
def view():
    filmed = Phone("a", 20).film(BOXING)
    return ViewPose.from_refined(filmed.first, filmed.refined)


def see(joints):
    return np.array([transform_points(joints, extrinsics) for extrinsics in EXTRINSICS])


def test_a_wrong_distance_of_the_whole_person_is_taken_out():
    joints = BOXING(np.arange(3.0))
    points = see(joints)
    points[0] += 0.4 * normalize(points[0])
    result = triangulate(points, np.ones(points.shape[:3]), EXTRINSICS)
    np.testing.assert_allclose(result.joints, joints, atol=0.001)
    np.testing.assert_allclose(result.shifts, [[-0.4] * 3, [0] * 3], atol=0.003)


def test_a_wrong_depth_of_one_joint_counts_by_its_variance():
    joints = np.tile([0, 1.3, 0], (1, 500, 1))
    points = see(joints)
    points[0, 0, 0] += 0.1 * normalize(points[0, 0, 0])
    result = triangulate(points, np.ones(points.shape[:3]), EXTRINSICS)
    share = SIGMA_ACROSS_M**2 / (SIGMA_ACROSS_M**2 + SIGMA_ALONG_M**2)
    np.testing.assert_allclose(result.joints[0, 0], [0, 1.3, -0.1 * share], atol=1e-4)


def test_a_joint_comes_from_the_cameras_that_have_it():
    joints = BOXING(np.zeros(1))
    points = see(joints)
    points[0, 0, 3] = points[:, 0, 4] = joints[0, 4] = np.nan
    result = triangulate(points, np.ones(points.shape[:3]), EXTRINSICS)
    np.testing.assert_allclose(result.joints, joints, atol=1e-6)


def test_of_three_cameras_the_one_with_a_wrong_joint_loses_its_weight():
    extrinsics = np.array([Phone("", degrees).calibration.extrinsics for degrees in (0, 90, 200)])
    points = np.array([transform_points(BOXING(np.zeros(1)), each) for each in extrinsics])
    points[1, 0, 6, 1] += 0.3
    factors = weigh_by_agreement(points, np.ones(points.shape[:3]), extrinsics)
    assert factors[1, 0, 6] < 0.15
    assert np.delete(factors, 6, axis=2).min() > 0.99 and factors[[0, 2], 0, 6].min() > 0.9


def test_resampled_flow_adds_up_and_ends_with_the_video(view):
    old, new = view.observations, view.resample(np.arange(-0.1, 3.2, 0.1)).observations
    np.testing.assert_allclose(
        new.joint_flow[1:30], old.joint_flow[:87].reshape(29, 3, 14, 2).sum(1), atol=1e-9
    )
    assert new.flow_weights[1:30].all() and not new.flow_weights[[0, 30, 31]].any()
    assert new.confidence[1:31].all() and not new.confidence[[0, 31, 32]].any()


def test_zooming_keeps_the_pixels(view):
    zoomed = view.zoom(1.5)
    pixels = [each.calibration.project(each.keypoints_3d) for each in (view, zoomed)]
    np.testing.assert_allclose(*pixels, atol=0.2)
    np.testing.assert_allclose(zoomed.root[:, 2], 1.5 * view.root[:, 2])


def test_swapping_all_sides_turns_the_body_around_instead_of_inside_out(view):
    def measure_handedness(body):
        right = body[:, HIPS[0]] - body[:, HIPS[1]]
        return np.vecdot(np.cross(right, body[:, 12]), body[:, 6] + body[:, 11])

    swapped = view.swap_sides(np.ones((len(view.time), 3), bool))
    np.testing.assert_array_equal(
        swapped.observations.keypoints, view.observations.keypoints[:, MIRRORED]
    )
    assert np.mean(measure_handedness(swapped.body) * measure_handedness(view.body) > 0) > 0.95


def test_the_postures_give_the_offset_and_the_rotation_of_a_copy(view):
    rotation = EXTRINSICS[1, :3, :3]
    part = view.resample(view.time[20:70])
    observations = replace(part.observations, time=part.time - part.time[0])
    copy = replace(part, joints=part.joints @ rotation.T, observations=observations)
    best = correlate_postures(view, copy).find_candidates(1)[0]
    assert (best.offset, best.overlap) == pytest.approx((20 / 30, 50 / 30))
    np.testing.assert_allclose(best.rotation, rotation, atol=1e-9)


def test_a_calibration_is_scaled_to_a_smaller_copy_of_its_video():
    camera = Phone("", 0).calibration
    points = BOXING(np.zeros(1))
    half = fit_to_video(camera, (640, 360), "here")
    np.testing.assert_allclose(half.project(points) + 0.5, (camera.project(points) + 0.5) / 2)
    with pytest.raises(InputError, match="here: it is for 1280 x 720 px, but the video has 720 x"):
        fit_to_video(camera, (720, 1280), "here")


def test_points_outside_the_field_of_view_do_not_fold_back_into_the_image():
    camera = replace(Phone("", 0, distortion=(-0.2, 0, 0, 0)).calibration, extrinsics=np.eye(4))
    # The polynomial has a root at x / z = 2.24.
    points = np.array([[[0.3, 0, 1], [2.24, 0, 1], [0, 0, -1]]])
    assert camera.is_in_image(points).tolist() == [[True, False, False]]


@pytest.mark.parametrize("video_start", [0, 0.5])
def test_the_sound_gives_the_offset_of_the_first_frames(tmp_path, rng, video_start):
    noises = make_noises(6)
    quiet = 0.3 * noises[2 * RATE_HZ :] + rng.normal(0, 0.003, 4 * RATE_HZ)
    first = read_sound(write_with_sound(tmp_path / "a.mp4", noises[: 4 * RATE_HZ]))
    other = read_sound(write_with_sound(tmp_path / "b.mp4", quiet, video_start))
    assert correlate_sounds(first, other) == pytest.approx(2 + video_start, abs=0.011)
    assert correlate_sounds(other, first) == pytest.approx(-2 - video_start, abs=0.011)


def test_one_clap_is_enough(rng):
    first, other = rng.normal(0, 0.01, (2, 40000))
    for sound, start in ((first, 30000), (other, 9000)):
        sound[start : start + 800] += rng.normal(0, 0.5, 800) * np.exp(-np.arange(800) / 200)
    assert correlate_sounds(first, other) == pytest.approx(21000 / 8000, abs=0.011)


def test_the_silence_with_which_recordings_begin_is_no_clap(rng):
    first, other = rng.normal(0, 0.01, (2, 80000))
    first[:400] = other[:4000] = 0
    assert correlate_sounds(first, other) is None


def test_other_noises_a_rhythm_and_silence_give_no_offset():
    assert correlate_sounds(make_noises(5, seed=1), make_noises(5, seed=2)) is None
    rhythm = np.tile(make_noises(0.5), 10)
    assert correlate_sounds(rhythm, rhythm[3000:]) is None
    assert correlate_sounds(np.zeros(20000), make_noises(2)) is None


def test_a_folder_of_images_has_no_sound(tmp_path):
    assert read_sound(tmp_path) is None
