"""Gaps in estimates are interpolated and flagged."""

import re

import numpy as np
import pytest
from given_people import assemble_checked, from_arrays

from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.storage import hdf5
from flowpose.io.storage.pose_file import read_pose, write_pose

SIZE = (640, 480)
FPS = 50
# The root in camera coordinates, m. At this distance, a metre is 150 px.
ROOT_TRANSLATION = np.array([0.1, 0, 4])
FOCAL = 600
PX_PER_M = 150
ROOT_PX = np.array([334.5, 239.5])
N_VIDEO = 301


def make_header(first=0, step=5, count=None):
    index = np.arange(first, N_VIDEO, step)[:count]
    info = VideoInfo(SIZE, FPS, N_VIDEO, focal_length=f"{FOCAL} px")
    return FramesHeader(index, index / FPS, info, CropTransform.from_video_size(SIZE, None, None))


@pytest.fixture
def world(body, rng):
    """A man who sways, in all frames of the video, m."""
    sway = 0.2 * np.sin(np.arange(N_VIDEO) / 20)[:, None, None] * rng.normal(size=3)
    return body + sway


@pytest.fixture
def estimates(world):
    """The keypoints and a pose that lack frames: as MediaPipe gives them, or DCPose and METRO."""

    def make_estimates(estimator, header, pose=slice(0), keypoints=slice(0)):
        """`pose`, `keypoints`: the indices of the missing frames among those used."""
        estimated, detected = np.delete(header.index, pose), np.delete(header.index, keypoints)
        camera, n = None, len(estimated)
        if estimator == "metro":
            crop = SquareCrop(np.ones(n), np.tile(ROOT_PX, (n, 1)))
            camera = WeakCamera(np.tile([PX_PER_M / 112, 0, 0], (n, 1)), crop)
        joints = world[detected] + ROOT_TRANSLATION
        pixels = FOCAL * joints[..., :2] / joints[..., 2:] + [319.5, 239.5]
        poses = from_arrays(
            "p.npz", header, estimated, joints_3d=world[estimated], weak_camera=camera
        )
        return from_arrays("d.json", header, detected, joints_2d=pixels), poses, header

    return make_estimates


both_estimators = pytest.mark.parametrize("estimator", ["mediapipe", "metro"])


def test_values_are_linear_in_time_and_held_at_the_ends():
    times = np.array([0, 0.1, 0.11, 0.2, 0.3, 0.35])
    points = np.full((6, 1, 2), np.nan)
    points[[1, 3, 4], 0] = [[1, 0], [2, 10], [3, 0]]
    values = fill_gaps(points, times)[:, 0]
    expected = [[1, 0], [1, 0], [1.1, 1], [2, 10], [3, 0], [3, 0]]
    np.testing.assert_allclose(values, expected, atol=1e-12)


@both_estimators
@pytest.mark.parametrize("missing", [[0, 1], [*range(25, 45), 60]])
def test_gaps_are_interpolated_and_logged(
    estimates, estimator, missing, caplog, tmp_path, provenance
):
    header = make_header()
    pose, _ = assemble_checked(*estimates(estimator, header, pose=missing))
    assert pose.missing == tuple(missing)
    n_after_end = int(estimator == "metro" and 60 in missing)
    assert pose.traits.n_after_end == n_after_end
    counts = rf"{len(missing) - n_after_end}\D+{61 - n_after_end}"
    assert re.search(rf"p.npz: \D*{counts}\b.*interpolated", caplog.text)
    write_pose(tmp_path / "pose_0.h5", pose, provenance)
    assert read_pose(tmp_path / "pose_0.h5").missing == tuple(missing)
    with hdf5.open_file(tmp_path / "pose_0.h5") as h5:
        assert np.flatnonzero(~h5["estimated"][:]).tolist() == missing


def test_keypoints_may_be_missing_for_long_if_the_pose_has_a_camera(estimates):
    gap = range(20, 40)
    pose, keypoints = assemble_checked(*estimates("metro", make_header(), keypoints=gap))
    assert np.flatnonzero(~keypoints.confidence.any(1)).tolist() == list(gap)
    assert pose.missing == ()


def test_the_root_is_interpolated_where_keypoints_are_missing(estimates):
    """The person does not move."""
    pose, _ = assemble_checked(*estimates("mediapipe", make_header(), keypoints=range(20, 40)))
    np.testing.assert_allclose(pose.root_translation, np.tile(ROOT_TRANSLATION, (61, 1)), atol=1e-9)
