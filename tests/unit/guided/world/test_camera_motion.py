"""The path of a person is right if the camera turns, and a pan shows the focal length."""

from dataclasses import replace

import numpy as np
import pytest
from film import ALONGSIDE, PASSING, TIME, Film, follow, walk
from scipy.spatial.transform import Rotation

from flowpose.exports.pose_formats import write_npz
from flowpose.io.storage.pose_file import read_pose, write_pose
from flowpose.io.storage.provenance import Provenance
from flowpose.people.person import Person
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import CameraEstimate, Keypoints


@pytest.fixture(scope="module")
def pan():
    film = Film(PASSING, follow(PASSING), focal=1300.0, given=False)
    return film, film.refine(film.background())


@pytest.mark.slow
def test_a_tripod_changes_no_bit_even_if_the_background_is_hidden_or_blank():
    film = Film(PASSING)
    expected = film.refine(None).joints_camera
    for unknown in (slice(20, 50), slice(None)):
        pose = film.refine(film.background(unknown))
        np.testing.assert_array_equal(pose.joints_camera, expected)
        assert pose.camera_estimate == CameraEstimate()


def test_a_pan_gives_the_path_and_the_focal_length(pan):
    film, pose = pan
    assert pose.camera_estimate.focal_length_px == pytest.approx(1300, rel=0.02)
    assert film.path_error(pose) < 0.02
    assert np.abs(pose.joints_2d - film.pixels).mean() < 1


@pytest.mark.slow
def test_a_pan_may_be_wider_than_a_right_angle_and_may_be_blurred_for_a_moment(caplog):
    near = walk([-2.2, 0, 1.3])
    film = Film(near, follow(near), focal=500.0)
    pose = film.refine(film.background(unknown=slice(10, 12)))
    assert pose.camera_estimate.rotation[-1, 2, 2] < np.cos(np.radians(110))
    assert film.path_error(pose) < 0.03 and not caplog.records


def test_files_keep_the_camera_and_feet_project_into_the_moving_image(pan, tmp_path):
    film, pose = pan
    # Feet without a size must be seen at their ankles.
    pose = replace(pose, feet=np.zeros((len(TIME), 4, 3)), confidence=np.ones((len(TIME), 18)))
    write_pose(tmp_path / "pose.h5", pose, Provenance("test", {}, 1, "", {}))
    estimate = replace(film.estimate, feet=pose.feet)
    initial = InitialEstimate(film.header, estimate, Keypoints(film.pixels, film.confidence))
    write_npz(tmp_path / "a.npz", Person(initial, read_pose(tmp_path / "pose.h5")))
    with np.load(tmp_path / "a.npz") as npz:
        np.testing.assert_allclose(npz["focal_length_px"], 1300, rtol=0.02)
        pixels = npz["joints_2d_after"]
        np.testing.assert_allclose(pixels[:, 14:], pixels[:, [0, 0, 5, 5]], atol=0.01)
        np.testing.assert_allclose(npz["joints_3d_before"][:, :14], film.truth, atol=0.1)
    np.testing.assert_allclose(pose.px_per_m, film.estimate.px_per_m, rtol=0.03)


@pytest.mark.slow
@pytest.mark.parametrize(
    "camera",
    [
        {"position": ALONGSIDE, "given": False},
        {"position": ALONGSIDE / 2, "rotation": follow(PASSING - ALONGSIDE[:, None] / 2)},
        {"focal": np.linspace(600, 850, len(TIME))},
    ],
    ids=["alongside", "with a pan", "zoom"],
)
def test_a_camera_that_travels_or_zooms_is_named_and_not_taken_for_a_pan(camera, caplog):
    film = Film(PASSING, **camera)
    estimate = film.refine(film.background()).camera_estimate
    assert "zoom" in caplog.text
    error = Rotation.from_matrix(estimate.rotation[-1].T @ film.rotation[0].T @ film.rotation[-1])
    assert np.degrees(error.magnitude()) < 3 and estimate.focal_length_px is None


@pytest.mark.slow
@pytest.mark.parametrize("unknown", [slice(0), slice(None)], ids=["hand-held", "blank"])
def test_a_treadmill_stays_in_place(unknown):
    joints = PASSING - ALONGSIDE[:, None]
    film = Film(joints, follow(joints))
    assert film.refine(film.background(unknown)).root_translation.std(0).max() < 0.1
