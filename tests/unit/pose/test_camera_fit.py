"""The path of a person is right however the camera moves, and the focal length is found."""

from dataclasses import replace

import numpy as np
import pytest
from film import ALONGSIDE, PASSING, SPEED_M_S, TIME, Film, follow, walk

from flowpose.exports.pose_formats import write_npz
from flowpose.geometry.skeletons import ANKLES
from flowpose.pose.comparison import compare_poses
from flowpose.storage.pose_file import read_pose, write_pose
from flowpose.storage.provenance import Provenance
from flowpose.types.pose import RefinedPose

DEFAULT_FOCAL_PX = 850


@pytest.fixture(scope="module")
def pan():
    film = Film(PASSING, follow(PASSING), focal=1300.0, given=False)
    return film, film.refine(film.background())


def test_a_tripod_changes_no_bit_even_if_the_background_is_hidden_or_blank():
    film = Film(PASSING)
    expected = film.refine(None).joints_camera
    for unknown, motion in ((slice(20, 50), "rests"), (slice(None), "unknown")):
        pose = film.refine(film.background(unknown))
        np.testing.assert_array_equal(pose.joints_camera, expected)
        assert pose.camera_estimate.motion == motion


def test_a_pan_gives_the_path_and_the_focal_length(pan):
    film, pose = pan
    assert pose.camera_estimate.focal_length_px == pytest.approx(1300, rel=0.02)
    assert film.path_error(pose) < 0.02
    assert np.abs(pose.joints_2d - film.pixels).mean() < 1
    assert pose.camera_estimate.motion == "turns"


def test_a_pan_may_be_wider_than_a_right_angle_and_may_be_blurred_for_a_moment():
    near = walk([-2.2, 0, 1.3])
    film = Film(near, follow(near), focal=500.0)
    pose = film.refine(film.background(unknown=slice(10, 12)))
    assert pose.camera_estimate.rotation[-1, 2, 2] < np.cos(np.radians(110))
    assert pose.camera_estimate.motion == "turns" and film.path_error(pose) < 0.03


def test_files_keep_the_camera_and_feet_project_into_the_moving_image(pan, tmp_path):
    film, pose = pan
    # Feet without a size must be seen at their ankles.
    pose = replace(pose, feet=np.zeros((len(TIME), 4, 3)), confidence=np.ones((len(TIME), 18)))
    write_pose(tmp_path / "pose.h5", RefinedPose(pose), Provenance("test", {}, 1, "", {}))
    estimate = replace(film.estimate, feet=pose.feet)
    write_npz(
        tmp_path / "a.npz", compare_poses(estimate, read_pose(tmp_path / "pose.h5"), film.header)
    )
    with np.load(tmp_path / "a.npz") as npz:
        np.testing.assert_allclose(npz["focal_length_px"], 1300, rtol=0.02)
        pixels = npz["joints_2d_after"]
        np.testing.assert_allclose(pixels[:, 14:], pixels[:, [0, 0, 5, 5]], atol=0.01)
        np.testing.assert_allclose(npz["joints_3d_before"][:, :14], film.truth, atol=0.1)
    np.testing.assert_allclose(pose.px_per_m, film.estimate.px_per_m, rtol=0.03)


@pytest.mark.parametrize(
    "camera",
    [
        {"position": ALONGSIDE, "given": False},
        {"position": ALONGSIDE / 2, "rotation": follow(PASSING - ALONGSIDE[:, None] / 2)},
        {"focal": np.linspace(600, 850, len(TIME))},
    ],
    ids=["alongside", "with a pan", "zoom"],
)
def test_the_feet_give_the_path_if_the_camera_travels_or_zooms(camera):
    film = Film(PASSING, **camera)
    pose = film.refine(film.background())
    assert film.path_error(pose) < 0.15
    assert pose.camera_estimate.focal_length_px is None
    assert pose.camera_estimate.motion == "travels" and pose.camera_estimate.position is not None


def test_the_feet_give_the_length_of_the_path_if_a_pan_has_a_blank_background():
    film = Film(PASSING, follow(PASSING))
    pose = film.refine(film.background(unknown=slice(None)))
    distance = np.linalg.norm(pose.root_translation[-1] - pose.root_translation[0])
    assert distance == pytest.approx(SPEED_M_S * TIME[-1], rel=0.1)
    assert pose.camera_estimate.motion == "unknown" and pose.camera_estimate.position is not None


def test_somebody_who_glides_past_a_blank_wall_keeps_their_path():
    """As on skates or in a wheelchair: the feet move with the hips."""
    film = Film(PASSING[0] + (ALONGSIDE - ALONGSIDE[0])[:, None])
    assert film.path_error(film.refine(film.background(unknown=slice(None)))) < 0.01


def test_feet_that_are_not_seen_give_no_path():
    film = Film(PASSING, follow(PASSING))
    film.confidence[:, ANKLES] = 0.1
    assert film.refine(film.background(unknown=slice(None))).camera_estimate.position is None


@pytest.mark.parametrize("unknown", [slice(0), slice(None)], ids=["hand-held", "blank"])
def test_a_treadmill_stays_in_place(unknown):
    joints = PASSING - ALONGSIDE[:, None]
    film = Film(joints, follow(joints))
    assert film.refine(film.background(unknown)).root_translation.std(0).max() < 0.1


@pytest.mark.parametrize("focal", [550.0, 1300.0])
def test_a_walk_in_depth_tells_the_focal_length(focal):
    joints = walk([0, 0, 3.5], heading_deg=80)
    film = Film(joints, focal=focal, given=False)
    pose = film.refine(None)
    assert pose.camera_estimate.focal_length_px == pytest.approx(focal, rel=0.2)
    by_default = abs(DEFAULT_FOCAL_PX / focal - 1) * SPEED_M_S * TIME[-1] / 4
    assert film.path_error(pose) < by_default / 2


def test_a_walk_across_the_image_leaves_the_default_focal_length():
    film = Film(PASSING, focal=700.0, given=False)
    assert film.refine(film.background()).camera_estimate.focal_length_px is None
