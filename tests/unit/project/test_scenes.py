"""The ground truth of the rendered scenes, in cases that can be computed by hand."""

from pathlib import Path

import numpy as np
import pytest
import yaml

from benchmarks.scenes import render
from benchmarks.scenes.catalog import LONG_SCENES, SCENES
from benchmarks.scenes.ground_truth import compute_ground_truth
from benchmarks.scenes.rasterizer import Camera, rasterize
from benchmarks.scenes.room import WALL_DISTANCE_M
from flowpose.labels.datasets.joint_labels import read_multiview

ROOT = Path(__file__).parents[3]
FOCAL_PX = 20.0
WIDTH_PX = 32
HEIGHT_PX = 24
WALL_DEPTH_M = 10.0
FACES = np.array([[0, 1, 2], [0, 2, 3]])
TWO_SQUARES = np.r_[FACES, FACES + 4]


def make_camera(x=0.0, height=100.0):
    """A camera that faces the wall. By default it is too high to see the floor."""
    position = np.array([x, height, WALL_DEPTH_M - WALL_DISTANCE_M])
    return Camera(np.diag([1.0, -1, -1]), position, FOCAL_PX, (WIDTH_PX, HEIGHT_PX))


CAMERA = make_camera()


def make_square(left, top, side, depth):
    """The corners of a square that covers whole pixels of CAMERA."""
    corners = np.array([[0, 0], [1, 0], [1, 1], [0, 1]]) * side + [left, top] - 0.5
    return CAMERA.position + CAMERA.unproject(corners) * np.reshape(depth, (-1, 1))


def make_mask(left, top, side):
    mask = np.zeros((HEIGHT_PX, WIDTH_PX), bool)
    mask[top : top + side, left : left + side] = True
    return mask


def test_a_moving_square_hides_the_wall_ahead_of_it():
    vertices = np.array([make_square(4, 6, 8, 2), make_square(7, 5, 8, 2)])
    truth = compute_ground_truth(vertices, FACES, (CAMERA, CAMERA))
    np.testing.assert_array_equal(truth.person, make_mask(4, 6, 8))
    np.testing.assert_allclose(truth.flow, truth.person[..., None] * [3, -1], atol=1e-9)
    np.testing.assert_array_equal(truth.occluded, make_mask(7, 5, 8) & ~truth.person)


@pytest.mark.parametrize("near_first", [True, False])
def test_a_surface_is_hidden_by_one_a_millimetre_before_it(near_first):
    far, step = make_square(10, 4, 12, 2.001), 1 if near_first else -1
    frames = [np.concatenate([make_square(x, 8, 4, 2), far][::step]) for x in (12, 15)]
    truth = compute_ground_truth(np.array(frames), TWO_SQUARES, (CAMERA, CAMERA))
    near = make_mask(12, 8, 4)
    np.testing.assert_allclose(truth.flow, near[..., None] * [3, 0], atol=1e-9)
    np.testing.assert_array_equal(truth.occluded, make_mask(15, 8, 4) & ~near)


def test_a_moving_camera_gives_parallax_and_loses_the_border():
    square = make_square(16, 6, 8, 2)
    truth = compute_ground_truth(np.array([square, square]), FACES, (CAMERA, make_camera(x=1)))
    np.testing.assert_allclose(truth.flow[..., 0], -FOCAL_PX / np.where(truth.person, 2, 10))
    # The square moves 8 px further than the wall.
    expected = make_mask(8, 6, 8)
    expected[:, :2] = True
    np.testing.assert_array_equal(truth.occluded, expected)


def test_the_flow_of_the_floor_grows_toward_the_camera():
    square, cameras = make_square(0, 0, 1, 2), (make_camera(0, 1), make_camera(0.5, 1))
    truth = compute_ground_truth(np.array([square, square]), FACES, cameras)
    below_horizon = np.arange(HEIGHT_PX) - (HEIGHT_PX - 1) / 2
    expected = -0.5 * np.maximum(below_horizon, FOCAL_PX / WALL_DEPTH_M)
    np.testing.assert_allclose(truth.flow[:, 5, 0], expected)


def test_points_of_a_slanted_surface_lie_on_their_rays():
    vertices = make_square(4, 4, 16, [1, 5, 5, 1])
    points = np.random.default_rng(0).uniform(0, 24, (500, 2))
    fragments = rasterize(vertices, FACES, CAMERA, points)
    inside = ((points > 3.5) & (points < 19.5)).all(1)
    np.testing.assert_array_equal(fragments.index, np.flatnonzero(inside))
    np.testing.assert_allclose(CAMERA.project(fragments.interpolate(vertices)), points[inside])
    np.testing.assert_allclose(1 / fragments.depth, 1 - 0.8 * (points[inside, 0] - 3.5) / 16)


def test_a_slanted_surface_does_not_hide_itself():
    vertices = np.array([make_square(x, 4, 16, [1, 5, 5, 1]) for x in (4, 4.3)])
    truth = compute_ground_truth(vertices, FACES, (CAMERA, CAMERA))
    assert not truth.occluded[truth.person].any()


def test_the_workflow_reads_the_joints_of_a_moving_camera(tmp_path):
    joints = np.random.default_rng(0).normal(size=(2, 14, 3))
    cameras = [Camera(CAMERA.rotation, np.array([x, 1, 9]), 560.0, (512, 384)) for x in (0, 1)]
    render.write_joints(tmp_path / "joints.npz", joints, cameras)
    labels = read_multiview(tmp_path / "joints.npz", "camera")
    np.testing.assert_allclose(labels.joints_2d[1], cameras[1].project(joints[1]))


@pytest.mark.parametrize(
    ("file", "scenes"),
    [("scenes", SCENES), ("long_scenes", LONG_SCENES)],
)
def test_the_config_and_the_motion_capture_fit_the_scenes(file, scenes):
    config = yaml.safe_load((ROOT / "benchmarks/configs" / f"{file}.yaml").read_text())
    assert list(config["sequences"]) == [scene.name for scene in scenes]
    with np.load(render.MOCAP_FILE) as mocap:
        for scene in scenes:
            keys = config | config["sequences"][scene.name]
            focal_px = render.FOCAL_LENGTH_PER_WIDTH * scene.width_px
            assert (keys["fps"], keys["focal_length"]) == (scene.fps, f"{focal_px:g} px")
            span = (scene.n_frames - 1) * render.MOCAP_HZ / scene.fps + 1
            assert len(mocap[scene.name]) >= span + 2 * render.MOCAP_MARGIN_FRAMES
