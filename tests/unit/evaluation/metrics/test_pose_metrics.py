from itertools import product

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.spatial.transform import Rotation
from scoring import pose_metrics

from flowpose.evaluation.metrics.pose import (
    POSE_METRICS,
    mpjpe,
    n_mpjpe,
    pa_mpjpe,
)
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import mask_points, root_relative

seeds = st.integers(0, 10**6)


def poses(seed, n=1):
    """Poses of random joints, and a generator to go on with."""
    rng = np.random.default_rng(seed)
    return rng.normal(size=(n, 14, 3)), rng


def random_similarity(pose, rng):
    """Apply a random rotation, scaling and translation."""
    return np.exp(rng.uniform(-6, 2)) * pose @ Rotation.random(rng=rng).as_matrix() + rng.normal(
        size=3
    )


def test_mpjpe_is_the_distance_in_millimetres(walk):
    predicted = walk.copy()
    predicted[:, 13] += [0.03, 0.04, 0]
    expected = np.zeros((6, 14))
    expected[:, 13] = 50
    np.testing.assert_allclose(mpjpe(predicted, walk), expected, atol=1e-9)


def test_an_error_of_one_hip_moves_the_root_by_half(body):
    predicted = body.copy()
    predicted[2] += [0, 0, 0.06]
    errors = mpjpe(predicted[None], body[None])[0]
    np.testing.assert_allclose(errors, 30, rtol=1e-9)


@given(seeds)
def test_mpjpe_ignores_where_the_person_is(seed):
    pose, rng = poses(seed)
    assert mpjpe(pose + rng.normal(size=3), pose).max() < 1e-9


@given(seeds)
def test_pa_mpjpe_is_invariant_to_similarity_transforms(seed):
    pose, rng = poses(seed)
    assert pa_mpjpe(random_similarity(pose, rng), pose).max() < 1e-9


@given(seeds, st.booleans())
def test_pa_mpjpe_is_that_after_the_best_rotation_and_scale(seed, mirrored):
    """As scipy finds the rotation; a mirrored pose is where reflections must be ruled out."""
    pose, rng = poses(seed)
    true = pose * [-1 if mirrored else 1, 1, 1] + rng.normal(0, 0.3, pose.shape)
    x, y = (points[0] - points[0].mean(0) for points in (pose, true))
    rotated = Rotation.align_vectors(y, x)[0].apply(x)
    scale = (rotated * y).sum() / (x**2).sum()
    expected = 1000 * np.linalg.norm(scale * rotated - y, axis=1)
    np.testing.assert_allclose(pa_mpjpe(pose, true)[0], expected, rtol=1e-5)


@given(seeds)
def test_pa_mpjpe_does_not_depend_on_the_orientation(seed):
    pose, rng = poses(seed)
    true = pose + rng.normal(0, 0.1, pose.shape)
    errors = pa_mpjpe(pose, true)
    np.testing.assert_allclose(pa_mpjpe(random_similarity(pose, rng), true), errors)


DEGENERATE = {
    "point": np.zeros((14, 3)) + [1, 2, 3],
    "line": np.linspace(0, 1, 14)[:, None] * [1, 2, 3],
    "plane": np.random.default_rng(0).normal(size=(14, 3)) * [1, 1, 0],
}


@pytest.mark.parametrize("metric", [pa_mpjpe, n_mpjpe])
def test_degenerate_poses_have_finite_errors(metric):
    for predicted, true in product(DEGENERATE, repeat=2):
        errors = metric(DEGENERATE[predicted][None], DEGENERATE[true][None])
        assert np.isfinite(errors).all()
        # Any pose scaled to 0 is a point.
        assert (errors.max() < 1e-6) == (true in (predicted, "point")), (predicted, true)


def test_pa_mpjpe_of_a_point_is_the_distance_from_the_middle(body):
    errors = pa_mpjpe(np.ones((1, 14, 3)), body[None])[0]
    np.testing.assert_allclose(errors, 1000 * np.linalg.norm(body - body.mean(0), axis=1))


@given(seeds)
def test_n_mpjpe_of_a_scaled_and_shifted_pose_is_zero(seed):
    pose, rng = poses(seed)
    scaled = pose * np.exp(rng.uniform(-6, 2)) + rng.normal(size=3)
    assert n_mpjpe(scaled, pose).max() < 1e-9


def test_n_mpjpe_takes_the_least_squares_scale(body):
    true = body + np.random.default_rng(0).normal(0, 0.1, (14, 3))
    errors = (n_mpjpe(body[None], true[None]) ** 2).sum()
    x, y = root_relative(body), root_relative(true)
    scales = np.linspace(0.5, 1.5, 1001)
    best = min(((s * x - y) ** 2).sum() for s in scales) * 1e6
    assert errors == pytest.approx(best, rel=1e-5)
    assert errors <= best


@pytest.mark.parametrize("metric", [pa_mpjpe, n_mpjpe])
@pytest.mark.parametrize("unknown", [1e6, np.nan])
def test_invalid_joints_do_not_affect_the_alignment(metric, unknown, walk, rng):
    predicted, valid = walk + rng.normal(0, 0.02, walk.shape), np.ones((6, 14), bool)
    valid[:, [0, 6]] = False
    clean = metric(mask_points(predicted, valid), walk)
    predicted[:, 0] = unknown
    corrupted = walk.copy()
    corrupted[:, 6] = unknown
    errors = metric(predicted, mask_points(corrupted, valid))
    np.testing.assert_allclose(errors[valid], clean[valid])
    assert clean[valid].mean() > 1


@pytest.mark.parametrize("metric", [pa_mpjpe, n_mpjpe])
def test_joints_that_are_not_valid_are_as_good_as_absent(metric, walk, rng):
    predicted, valid = walk + rng.normal(0, 0.02, walk.shape), np.ones((6, 14), bool)
    valid[:, 12:] = False
    errors = metric(mask_points(predicted, valid), walk)
    expected = metric(predicted[:, :12], walk[:, :12])
    np.testing.assert_allclose(errors[:, :12], expected)


def test_acceleration_error_of_a_constant_difference_in_velocity_is_zero(walk):
    drift = np.arange(6)[:, None, None] * np.random.default_rng(0).normal(size=(14, 3))
    assert evaluate(walk + drift, walk)["accel_mm"].values.max() < 1e-9


def test_acceleration_error_is_the_second_difference(walk):
    predicted = walk.copy()
    predicted[:, 13, 0] += 0.004 * np.arange(6) ** 2
    errors = evaluate(predicted, walk)["accel_mm"].values
    assert errors.shape == (4, 14)
    np.testing.assert_allclose(errors[:, 13], 8)
    np.testing.assert_allclose(errors[:, :13], 0, atol=1e-9)


@pytest.mark.parametrize(("distance", "value"), [(0.15, 100), (0.1501, 0)])
def test_a_joint_is_correct_up_to_150_mm_from_the_truth(distance, value):
    """The frame's other joints are right."""
    true, predicted = np.zeros((2, 14, 3)), np.zeros((2, 14, 3))
    predicted[1, 13, 1] = distance
    expected = np.full((2, 14), 100.0)
    expected[1, 13] = value
    np.testing.assert_array_equal(
        evaluate(predicted + [1, 2, 3], true + 5)["pck_150_percent"].values, expected
    )


@pytest.mark.parametrize(
    ("distance", "n_thresholds"),
    [(0, 31), (0.0049, 30), (0.0051, 29), (0.151, 0)],
)
def test_a_joint_is_correct_at_so_many_of_31_thresholds(distance, n_thresholds):
    true, predicted = np.zeros((1, 14, 3)), np.zeros((1, 14, 3))
    predicted[0, 13, 2] = distance
    auc = evaluate(predicted, true)["auc_150_percent"].values
    assert auc[0, 13] == pytest.approx(100 * n_thresholds / 31)
    assert (auc[0, :13] == 100).all()


def test_auc_is_the_mean_of_pck_over_thresholds(walk, rng):
    predicted = walk + rng.normal(0, 0.05, walk.shape)
    errors = mpjpe(predicted, walk)
    pck = [100 * (errors <= threshold).mean() for threshold in range(0, 151, 5)]
    assert evaluate(predicted, walk)["auc_150_percent"].values.mean() == pytest.approx(np.mean(pck))
    assert 20 < np.mean(pck) < 80


def test_the_motion_error_ignores_constant_offsets(rng):
    true = rng.uniform(0, 200, (6, 14, 2))
    predicted = true + rng.normal(0, 20, (14, 2))
    assert pose_metrics(joints_2d=predicted, true_2d=true)["motion_px"].values.max() < 1e-9
    predicted[3:, 5] += [3, -4]
    expected = np.zeros((5, 14))
    expected[2, 5] = 5
    np.testing.assert_allclose(
        pose_metrics(joints_2d=predicted, true_2d=true)["motion_px"].values, expected, atol=1e-9
    )


def evaluate(predicted, true, estimated=True, fps=10.0, time=None):
    """The values of every metric, by name. Joints that are not finite are missing.

    The 2D joints are the orthographic projection, in m.
    """
    n = len(true)
    if time is None:
        time = np.arange(n) / fps
    estimated = np.full((n, 14), True) & estimated
    in_2d = {"joints_2d": predicted[..., :2], "true_2d": true[..., :2], "keypoints": true[..., :2]}
    return pose_metrics(
        joints_3d=mask_points(predicted, estimated), true_3d=true, time=time, **in_2d
    )


def test_the_path_error_ignores_a_constant_offset(walk):
    farther = walk[:2] + [[[0, 0, 3.0]], [[0, 0, 3.1]]]
    np.testing.assert_allclose(evaluate(farther, walk[:2])["path_mm"].values, 50)


def test_acceleration_in_m_s2_does_not_depend_on_the_frame_rate(walk):
    """An error that grows by a t^2 / 2 is one of a in the acceleration."""
    for fps in (10.0, 25.0, 60.0):
        predicted = walk.copy()
        predicted[:, 13, 0] += 3.0 * (np.arange(6) / fps) ** 2 / 2
        result = evaluate(predicted, walk, fps=fps)["accel_m_s2"]
        np.testing.assert_allclose(result.values[:, 13], 3)
        assert result.valid.all()


def test_a_constant_error_in_velocity_has_no_acceleration_in_uneven_frames_either(walk):
    """A phone lowers its frame rate in the dark."""
    time = np.array([0, 0.03, 0.07, 0.15, 0.3, 0.5])
    predicted = walk.copy()
    predicted[:, 13, 0] += 2.0 * time
    result = evaluate(predicted, walk, time=time)
    for name in ("accel_mm", "accel_m_s2"):
        assert result[name].valid.all() and result[name].values.max() < 1e-9


def test_each_metric_has_its_invariances(walk):
    """The pose is translated, scaled and rotated about the vertical axis."""
    rotated = walk * 1.1 @ np.array([[0.0, 0, 1], [0, 1, 0], [-1, 0, 0]]) + [1, 2, 3]
    mean = {name: result.mean() for name, result in evaluate(rotated, walk).items()}
    assert mean["pa_mpjpe_mm"] < 1e-9
    assert 100 < mean["n_mpjpe_mm"] < mean["mpjpe_mm"]
    assert 0 < mean["pck_150_percent"] < 100
    scaled = {name: result.mean() for name, result in evaluate(1.1 * walk, walk).items()}
    assert scaled["n_mpjpe_mm"] < 1e-9
    assert scaled["mpjpe_mm"] > 10


@pytest.mark.parametrize("where", ["truth", "pose"])
def test_a_missing_joint_is_ignored(walk, where):
    true, predicted = walk.copy(), walk + np.random.default_rng(1).normal(0, 0.01, walk.shape)
    (predicted if where == "pose" else true)[2, 13] = np.nan
    results = evaluate(predicted, true, np.isfinite(predicted).all(-1))
    for metric in POSE_METRICS:
        # Some metrics need no ground truth, and those of bones cover all frames.
        if metric.span is None or (
            metric.name in ("pose_accel_m_s2", "pose_jerk_m_s3") and where == "truth"
        ):
            continue
        # Some metrics, such as the flexion, have no value for the head at all.
        if not results[metric.name].valid[:, 13].any():
            continue
        result, span = results[metric.name], metric.span
        expected = np.ones((6 - span + 1, 14), bool)
        expected[max(0, 3 - span) : 3, 13] = False
        np.testing.assert_array_equal(result.valid, expected)
        assert np.isfinite(result.values[result.valid]).all()
        assert result.mean() == pytest.approx(result.values[expected].mean())


def test_flexion_errors_are_of_hips_knees_and_elbows_whose_joints_are_known(body):
    """An ankle that moves across the shank by its length bends the straight knee by 45 degrees."""
    true = np.tile(body, (3, 1, 1))
    hip, knee, ankle = (METRO_14.index[f"l_{joint}"] for joint in ("hip", "knee", "ankle"))
    true[:, ankle] = 2 * true[:, knee] - true[:, hip]
    predicted = true.copy()
    shank = true[0, ankle] - true[0, knee]
    across = np.cross(shank, [1, 0, 0])
    predicted[1, ankle] += np.linalg.norm(shank) * across / np.linalg.norm(across)
    true[2, ankle] = np.nan
    result = evaluate(predicted, true)["flexion_deg"]
    flexing = [joint[2:] in ("hip", "knee", "elbow") for joint in METRO_14.joints]
    expected = np.tile(flexing, (3, 1))
    expected[2, knee] = False
    np.testing.assert_array_equal(result.valid, expected)
    assert result.values[1, knee] == pytest.approx(45)
    assert result.mean() == pytest.approx(45 / 17)


def test_a_frame_without_a_hip_counts_only_after_alignment(walk):
    true = walk.copy()
    true[2, 3] = np.nan
    result = evaluate(walk, true)
    for name in ("mpjpe_mm", "n_mpjpe_mm", "pck_150_percent"):
        assert np.flatnonzero(~result[name].valid.any(1)).tolist() == [2]
    assert result["pa_mpjpe_mm"].valid[2].sum() == 13
    assert np.flatnonzero(result["accel_mm"].valid.any(1)).tolist() == [3]


def test_2d_errors_are_distances(body):
    """The body is 1.59 m high and 1.24 m wide; px are m here."""
    true = np.tile(body, (3, 1, 1))
    predicted = true.copy()
    predicted[1, 4] += [0.09, 0.12, 7]
    predicted[1, 5] += [0.12, 0.12, 7]
    result = evaluate(predicted, true)
    assert result["error_2d_px"].values[1, 4] == pytest.approx(0.15)
    assert result["error_2d_px"].values.sum() == pytest.approx(0.15 + 0.12 * 2**0.5)
    assert np.argwhere(result["pck_2d_percent"].values == 0).tolist() == [[1, 5]]
    assert result["pck_2d_percent"].mean() == pytest.approx(100 * 41 / 42)


def test_without_a_height_there_is_no_2d_pck():
    result = evaluate(np.ones((3, 14, 3)), np.zeros((3, 14, 3)))
    assert not result["pck_2d_percent"].valid.any() and result["error_2d_px"].valid.all()


@pytest.mark.parametrize(("n_known", "n_counted"), [(2, 0), (3, 3)])
def test_fewer_than_three_joints_are_not_aligned(walk, n_known, n_counted):
    true = walk.copy()
    true[1, n_known:] = np.nan
    result = evaluate(walk, true)["pa_mpjpe_mm"]
    assert result.valid[1].sum() == n_counted
    assert result.mean() < 1e-9
