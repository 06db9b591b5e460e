"""The baselines that only smooth a pose."""

import numpy as np
import pytest

from flowpose.geometry.camera import PinholeCamera
from flowpose.guided.refinement.smoothing import (
    FILTERS,
    filter_gaussian,
    filter_savitzky_golay,
    smooth_pose,
)
from flowpose.types.pose import Pose

T = 60
each_filter = pytest.mark.parametrize("smooth", FILTERS.values())


@each_filter
def test_smoothing_does_not_change_what_is_constant(body, smooth):
    np.testing.assert_allclose(smooth(np.tile(body, (T, 1, 1)), 10.0)[7], body, atol=1e-12)


@each_filter
def test_constant_velocity_stays_but_at_the_ends(smooth):
    path = 0.1 * np.arange(T)
    np.testing.assert_allclose(smooth(path, 10.0)[5:-5], path[5:-5], atol=1e-5)


def test_constant_acceleration_stays_under_a_parabola():
    path = 0.02 * np.arange(T) ** 2.0
    np.testing.assert_allclose(filter_savitzky_golay(path, 10.0), path, atol=1e-9)


@pytest.mark.parametrize(
    ("smooth", "factor"),
    [
        # Sum of squares of the weights: of a Gaussian of one frame 1 / (2 sqrt(pi)) or nearly, of
        # (-3, 12, 17, 12, -3) / 35 17 / 35.
        (filter_gaussian, 1 / (2 * np.sqrt(np.pi))),
        (filter_savitzky_golay, 17 / 35),
    ],
)
def test_noise_is_reduced_as_in_theory(rng, smooth, factor):
    noise = rng.standard_normal((4000, 14, 3))
    assert smooth(noise, 10.0)[5:-5].var() / noise.var() == pytest.approx(factor, rel=0.01)


@pytest.mark.parametrize("fps", [10.0, 60.0])
def test_the_frame_rate_does_not_change_how_much_a_swing_is_reduced(fps):
    """A Gaussian of 0.1 s reduces 1 Hz by exp(-(2 pi 0.1)^2 / 2)."""
    time = np.arange(round(20 * fps)) / fps
    swing = np.sin(2 * np.pi * time)
    inner = (time > 2) & (time < 18)
    expected = np.exp(-((2 * np.pi * 0.1) ** 2) / 2) * swing[inner]
    np.testing.assert_allclose(filter_gaussian(swing, fps)[inner], expected, atol=2e-3)


@pytest.mark.parametrize(("fps", "reach"), [(5.0, 2), (30.0, 7)])
def test_the_parabola_is_of_half_a_second_and_of_five_frames_at_least(fps, reach):
    changed = np.flatnonzero(np.abs(filter_savitzky_golay(np.eye(T)[30], fps)) > 1e-9)
    assert (changed.min(), changed.max()) == (30 - reach, 30 + reach)


@pytest.mark.parametrize("name", FILTERS)
def test_uneven_frames_are_smoothed_by_their_times(body, name):
    """A person who walks evenly still does, although the second half has half as many frames."""
    time = np.concatenate([np.arange(20) / 20, 1 + np.arange(20) / 10])
    camera = PinholeCamera(np.full((40, 2), 500.0), np.full((40, 2), 100.0))
    root = np.stack([time, 0 * time, 0 * time + 4], -1)
    joints = np.tile(body, (40, 1, 1))
    pose = Pose(joints, root, camera.project(joints + root[:, None]))
    inner = (time > 0.4) & (time < 2.4)
    result = smooth_pose(pose, time, camera, name).root_translation
    np.testing.assert_allclose(result[inner], root[inner], atol=1e-3)


@each_filter
@pytest.mark.parametrize("n", [1, 2, 3, 6])
def test_the_shortest_sequences_are_smoothed_too(smooth, n):
    path = np.arange(n) * 0.1
    result = smooth(path, 30.0)
    assert result.shape == (n,) and np.isfinite(result).all()


def pose_and_camera(body, rng, n=T):
    """A person who jitters, in front of a camera that pans."""
    root = [0, 0, 4] + 0.05 * rng.standard_normal((n, 3))
    joints = body + 0.05 * rng.standard_normal((n, 14, 3))
    centre = np.column_stack([np.linspace(50, 90, n), np.full(n, 40)])
    camera = PinholeCamera(np.full((n, 2), 120.0), centre)
    return Pose(joints, root, camera.project(joints + root[:, None]), (3,)), camera


@pytest.mark.parametrize("name", FILTERS)
def test_a_pose_is_smoothed_in_3d(body, rng, name):
    """The camera's own motion stays. Frame 3 stays marked as missing."""
    pose, camera = pose_and_camera(body, rng)
    result = smooth_pose(pose, np.arange(T) / 25, camera, name)
    np.testing.assert_allclose(result.joints_3d, FILTERS[name](pose.joints_3d, 25), atol=1e-9)
    np.testing.assert_allclose(
        result.root_translation, FILTERS[name](pose.root_translation, 25), atol=1e-9
    )
    np.testing.assert_array_equal(result.joints_2d, camera.project(result.joints_camera))
    assert result.missing == (3,)
