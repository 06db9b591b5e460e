"""What holds of every metric there is, and of the means of scores."""

import numpy as np
import pytest

from flowpose.geometry.vectors import mask_points
from flowpose.io import hdf5
from flowpose.metrics.flow import FLOW_METRICS, compute_dense_metrics, compute_joint_metrics
from flowpose.metrics.metric import MetricValues, read_metrics
from flowpose.metrics.pose import (
    POSE_METRICS,
    compute_2d_metrics,
    compute_3d_metrics,
    compute_plausibility_metrics,
)
from flowpose.metrics.sequence import METRICS
from flowpose.types.ground_truth import GroundTruthFlow

T, HEIGHT, WIDTH = 6, 30, 40
# The joints that a metric has; other metrics have all 14.
JOINTS = {"flexion_deg": [1, 2, 3, 4, 7, 10]}
BEST = {"lower": 0, "higher": 100}
FPS = 10.0
each = pytest.mark.parametrize("metric", METRICS, ids=lambda metric: metric.name)


@pytest.fixture
def joints_2d(rng):
    """Fourteen joints that all move by (2, 1) px a frame, on the image, far from each other."""
    start = np.stack(np.meshgrid(np.arange(7) * 4, [2, 15]), -1).reshape(14, 2)
    return start + np.arange(T)[:, None, None] * np.array([2.0, 1])


@pytest.fixture
def glide(body):
    """The body on its way to the right and to us, stiff."""
    return body + np.arange(T)[:, None, None] * np.array([0.05, 0.01, 0.02])


def pose_scores(metric, pose, pose_2d, true, true_2d, known):
    time = np.arange(T) / FPS
    scores = compute_3d_metrics(mask_points(pose, known), true, time) | compute_2d_metrics(pose_2d, true_2d, true_2d)
    return (scores | compute_plausibility_metrics(mask_points(pose, known), time))[metric.name]


def flow_scores(metric, flows, joints, fields):
    return (compute_joint_metrics(flows, joints, joints, False) | compute_dense_metrics(flows, fields))[metric.name]


def true_field(known, height, width):
    """All moves by (2, 1) px, the person fills the left half, and the upper one is occluded."""
    flow = np.full((height, width, 2), np.float32([2, 1]) if known else np.float32(np.nan))
    person = np.tile(np.arange(width) < width // 2, (height, 1))
    return GroundTruthFlow(flow, person, np.indices((height, width))[0] < height // 2)


@pytest.fixture
def scored(glide, joints_2d):
    """Scores a perfect estimate by a metric where some of it and of the truth (T, 14) is known."""

    def run(metric, known) -> MetricValues:
        true, true_2d = (np.where(known[..., None], x, np.nan) for x in (glide, joints_2d))
        if metric in POSE_METRICS:
            return pose_scores(metric, glide, joints_2d, true, true_2d, known)
        flows = np.tile(np.float32([2, 1]), (T - 1, HEIGHT, WIDTH, 1))
        fields = [true_field(known[t : t + 2].any(1).all(), HEIGHT, WIDTH) for t in range(T - 1)]
        return flow_scores(metric, flows, true_2d, fields)

    return run


@each
def test_a_perfect_estimate_has_the_best_value(metric, scored):
    scores = scored(metric, np.ones((T, 14), bool))
    values, valid = scores.values, scores.valid
    if metric.name in JOINTS:
        assert valid.any(0).nonzero()[0].tolist() == JOINTS[metric.name]
        values, valid = values[:, JOINTS[metric.name]], valid[:, JOINTS[metric.name]]
    assert valid.all() and len(values) == (T - metric.span + 1 if metric.span else 1)
    np.testing.assert_allclose(values, BEST[metric.better], atol=1e-9)


@pytest.mark.parametrize("metric", [m for m in METRICS if m.span], ids=lambda metric: metric.name)
def test_what_is_not_known_counts_nowhere(metric, scored):
    """A value counts where what it is of is known in all frames it needs; else none does."""
    known = np.ones((T, 14), bool)
    known[2, 5:] = False
    scores = scored(metric, known)
    first, last = max(2 - metric.span + 1, 0), min(2, T - metric.span)
    if scores.values.ndim > 1:
        assert not scores.valid[first : last + 1, 5:].any()
        # An angle also needs other joints than its own.
        if metric.name not in JOINTS:
            assert scores.valid.sum() == scores.valid.size - (last - first + 1) * 9
    assert scores.mean() == pytest.approx(BEST[metric.better], abs=1e-9)
    known[2] = False
    assert not scored(metric, known).valid[first : last + 1].any()
    assert np.isnan(scored(metric, np.zeros((T, 14), bool)).mean())


@each
def test_a_wrong_estimate_has_a_worse_value(metric, walk, joints_2d, rng):
    if metric in POSE_METRICS:
        wrong = walk + rng.normal(0, 0.2, walk.shape)
        wrong_2d = joints_2d + rng.normal(0, 2, joints_2d.shape)
        known = np.ones((T, 14), bool)
        scores = pose_scores(metric, wrong, wrong_2d, walk, joints_2d, known)
    else:
        # Off by more than any rate of errors allows.
        flows = np.full((T - 1, HEIGHT, WIDTH, 2), 10, np.float32)
        fields = [true_field(True, HEIGHT, WIDTH)] * (T - 1)
        scores = flow_scores(metric, flows, joints_2d, fields)
    better = {"lower": -1, "higher": 1}[metric.better]
    assert better * scores.mean() < better * BEST[metric.better] - 0.5


def test_names_and_headings_are_unique():
    assert (*POSE_METRICS, *FLOW_METRICS) == METRICS
    for key in ("name", "heading"):
        assert len({getattr(metric, key) for metric in METRICS}) == len(METRICS)


def test_means_leave_out_what_is_not_valid():
    values = np.array([[1.0, 3], [np.nan, 8], [np.nan, np.nan]])
    scores = MetricValues(values)
    assert scores.mean() == 4
    np.testing.assert_array_equal(scores.frame_means(), [2, 8, np.nan])
    of_frames = MetricValues(values[:, 0])
    np.testing.assert_array_equal(of_frames.frame_means(), [1, np.nan, np.nan])


def test_numbers_that_a_file_marks_as_not_valid_are_ignored(tmp_path, provenance):
    with hdf5.create(tmp_path / "scores.h5", provenance) as h5:
        hdf5.add(h5, "mpjpe_mm", [30.0, 0.0], "frame")
        hdf5.add(h5, "valid_mpjpe_mm", [True, False], "frame")
        assert read_metrics(h5, POSE_METRICS[:1])["mpjpe_mm"].mean() == 30
