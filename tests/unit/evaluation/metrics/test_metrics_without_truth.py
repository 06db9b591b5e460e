"""The metrics that need no ground truth, in cases that can be computed by hand."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation
from scoring import pose_metrics

from flowpose.evaluation.metrics.pose import (
    derivative_magnitude,
)
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.geometry.vectors import mask_points

WRIST = METRO_14.index["l_wrist"]
ALL = np.ones((50, 14), bool)
# The times of a phone at 30 fps that drops some frames.
UNEVEN = np.cumsum(np.random.default_rng(0).choice([1, 2, 3], 50)) / 30


def swinging(body, time, frequency, amplitude=0.1):
    """The body with a left wrist that swings up and down as a sine."""
    joints = np.tile(body, (len(time), 1, 1))
    joints[:, WRIST, 1] += amplitude * np.sin(2 * np.pi * frequency * time)
    return joints


@pytest.mark.parametrize("order", [2, 3])
def test_the_derivatives_of_a_sine_are_the_analytic_ones(body, order):
    """Its amplitude times (2 pi f)^order: 3.95 m/s² and 24.8 m/s³ at 1 Hz and 0.1 m."""
    time = np.arange(400) / 200
    magnitudes = derivative_magnitude(swinging(body, time, 1.0), time, order)
    assert magnitudes.shape == (400 - order, 14)
    # The middle of the frames that a value needs.
    middle = time[: len(magnitudes)] + order / 2 / 200
    wave = np.sin if order == 2 else np.cos
    expected = 0.1 * (2 * np.pi) ** order * np.abs(wave(2 * np.pi * middle))
    np.testing.assert_allclose(magnitudes[:, WRIST], expected, atol=1e-3 * expected.max())
    assert np.delete(magnitudes, WRIST, axis=1).max() < 1e-8


@pytest.mark.parametrize("order", [2, 3])
def test_the_derivative_of_a_polynomial_is_exact_at_uneven_times(body, order):
    """The derivative of c t^order is order! c, whatever the times of the frames."""
    joints = np.tile(body, (50, 1, 1))
    joints[:, WRIST, 0] += 0.3 * UNEVEN**order - 0.2 * UNEVEN
    magnitudes = derivative_magnitude(joints, UNEVEN, order)
    np.testing.assert_allclose(magnitudes[:, WRIST], 0.3 * [2, 6][order - 2], rtol=1e-5)


def bone_deviations(joints, estimated):
    return pose_metrics(joints_3d=mask_points(joints, estimated), time=UNEVEN)["bone_sd_mm"]


def test_a_rigid_motion_has_no_variation_of_bones(body, rng):
    rotated = np.stack([body @ matrix for matrix in Rotation.random(50, rng=rng).as_matrix()])
    moved = rotated + rng.normal(size=(50, 1, 3))
    assert bone_deviations(moved, ALL).values.max() < 1e-9
    glide = body + UNEVEN[:, None, None] * rng.normal(size=3)
    assert derivative_magnitude(glide, UNEVEN, 2).max() < 1e-8


def test_the_variation_of_a_bone_is_its_standard_deviation(body):
    """A forearm that is 20 mm longer in every other frame varies by 10 mm; no other bone does."""
    joints = np.tile(body, (50, 1, 1))
    elbow = METRO_14.index["l_elbow"]
    along = body[WRIST] - body[elbow]
    joints[::2, WRIST] += 0.02 * along / np.linalg.norm(along)
    expected = [10.0 if bone == (elbow, WRIST) else 0.0 for bone in LENGTH_BONES]
    np.testing.assert_allclose(bone_deviations(joints, ALL).values, [expected], atol=1e-9)
    estimated = ALL.copy()
    estimated[1::2, WRIST] = False
    assert bone_deviations(joints, estimated).values.max() < 1e-9
    assert bone_deviations(joints, estimated).valid.all()


def test_a_bone_seen_in_one_frame_does_not_count(body):
    estimated = ALL.copy()
    estimated[1:, WRIST] = False
    estimated[:, METRO_14.index["head"]] = False
    without = [set(bone) & {WRIST, METRO_14.index["head"]} == set() for bone in LENGTH_BONES]
    np.testing.assert_array_equal(
        bone_deviations(np.tile(body, (50, 1, 1)), estimated).valid, [without]
    )
    deviations = bone_deviations(np.tile(body, (50, 1, 1)), estimated).values
    assert np.isnan(deviations).sum() == 2 and deviations.shape == (1, 15)


def evaluate(joints, *, estimated=None, detections=None, time=None):
    """The values of every metric here, by name, without any truth."""
    n = len(joints)
    estimated = ALL[:n] if estimated is None else estimated
    unknown = np.full((n, 14, 2), np.nan)
    projected = np.where(estimated[..., None], joints[..., :2], np.nan)
    return pose_metrics(
        joints_3d=mask_points(joints, estimated),
        joints_2d=projected,
        keypoints=unknown if detections is None else detections,
        time=np.arange(n) / 10 if time is None else time,
    )


def test_missing_estimates_and_keypoints_are_ignored(walk):
    estimated = np.ones((6, 14), bool)
    estimated[1] = False
    detections = walk[..., :2] + [0.3, 0.4]
    detections[4, 3] = np.nan
    result = evaluate(walk, estimated=estimated, detections=detections)
    errors = result["pose_detections_px"]
    assert np.argwhere(~errors.valid & estimated).tolist() == [[4, 3]]
    assert not errors.valid[1].any() and errors.mean() == pytest.approx(0.5)
    assert np.flatnonzero(result["pose_accel_m_s2"].valid.all(1)).tolist() == [2, 3]
    assert np.flatnonzero(result["pose_jerk_m_s3"].valid.all(1)).tolist() == [2]


@pytest.mark.parametrize("n", [1, 3])
def test_too_few_frames_give_no_values(walk, n):
    result = evaluate(walk[:n])
    assert result["pose_jerk_m_s3"].values.shape == (0, 14)
    assert len(result["pose_accel_m_s2"].values) == (1 if n == 3 else 0)
    assert result["bone_sd_mm"].valid.all() == (n > 1)
