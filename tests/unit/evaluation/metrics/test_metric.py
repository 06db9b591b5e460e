"""Properties of every metric, and the means of their values."""

import numpy as np
import pytest
from scoring import flow_metrics, pose_metrics

from flowpose.evaluation.metrics.flow import (
    FLOW_METRICS,
)
from flowpose.evaluation.metrics.metric import MetricValues
from flowpose.evaluation.metrics.pose import (
    POSE_METRICS,
)
from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.geometry.vectors import mask_points
from flowpose.types.ground_truth import GroundTruthFlow

T, HEIGHT, WIDTH = 6, 30, 40
# The joints that a metric has; other metrics have all 14.
JOINTS = {"flexion_deg": [1, 2, 3, 4, 7, 10]}
BEST = {"lower": 0, "higher": 100}
FPS = 10.0
for_each_metric = pytest.mark.parametrize("metric", METRICS, ids=lambda metric: metric.name)


@pytest.fixture
def joints_2d(rng):
    """Fourteen joints that all move by (2, 1) px a frame, on the image, far from each other."""
    start = np.stack(np.meshgrid(np.arange(7) * 4, [2, 15]), -1).reshape(14, 2)
    return start + np.arange(T)[:, None, None] * np.array([2.0, 1])


@pytest.fixture
def glide(body):
    """A rigid body that moves at a constant velocity."""
    return body + np.arange(T)[:, None, None] * np.array([0.05, 0.01, 0.02])


def evaluate_pose(metric, pose, pose_2d, true, true_2d, available):
    time = np.arange(T) / FPS
    in_2d = {"joints_2d": pose_2d, "true_2d": true_2d, "keypoints": true_2d}
    return pose_metrics(joints_3d=mask_points(pose, available), true_3d=true, time=time, **in_2d)[
        metric.name
    ]


def evaluate_flow(metric, flows, joints, fields):
    # A ramp that moves by (2, 1) px per frame.
    t, y, x = np.indices((T, HEIGHT, WIDTH))
    frames = np.stack([50 + (x - 2 * t) + 2 * (y - t)] * 3, -1).astype(np.uint8)
    # The person is away from the border, and only in the pairs that have a ground truth.
    persons = np.zeros((T - 1, HEIGHT, WIDTH), bool)
    persons[[np.isfinite(field.flow).all() for field in fields], 5:15, 5:15] = True
    results = flow_metrics(
        flows,
        true_joints=joints,
        pose_joints=joints,
        frames=frames,
        persons=persons,
        true_flows=fields,
    )
    return results[metric.name]


def true_field(available, height, width):
    """All moves by (2, 1) px, the person fills the left half, and the upper one is occluded."""
    flow = np.full((height, width, 2), np.float32([2, 1]) if available else np.float32(np.nan))
    person = np.tile(np.arange(width) < width // 2, (height, 1))
    return GroundTruthFlow(flow, person, np.indices((height, width))[0] < height // 2)


@pytest.fixture
def evaluate(glide, joints_2d):
    """Evaluates a perfect estimate, of which only the joints in a mask (T, 14) are available."""

    def run(metric, available) -> MetricValues:
        true, true_2d = (np.where(available[..., None], x, np.nan) for x in (glide, joints_2d))
        if metric in POSE_METRICS:
            return evaluate_pose(metric, glide, joints_2d, true, true_2d, available)
        flows = np.tile(np.float32([2, 1]), (T - 1, HEIGHT, WIDTH, 1))
        fields = [
            true_field(available[t : t + 2].any(1).all(), HEIGHT, WIDTH) for t in range(T - 1)
        ]
        return evaluate_flow(metric, flows, true_2d, fields)

    return run


@for_each_metric
def test_a_perfect_estimate_has_the_best_value(metric, evaluate):
    result = evaluate(metric, np.ones((T, 14), bool))
    values, valid = result.values, result.valid
    if metric.name in JOINTS:
        assert valid.any(0).nonzero()[0].tolist() == JOINTS[metric.name]
        values, valid = values[:, JOINTS[metric.name]], valid[:, JOINTS[metric.name]]
    assert valid.all() and len(values) == (T - metric.span + 1 if metric.span else 1)
    np.testing.assert_allclose(values, BEST[metric.better], atol=1e-9)


@pytest.mark.parametrize("metric", [m for m in METRICS if m.span], ids=lambda metric: metric.name)
def test_missing_joints_are_ignored(metric, evaluate):
    """A value is valid only if its joint is available in all frames that it needs."""
    available = np.ones((T, 14), bool)
    available[2, 5:] = False
    result = evaluate(metric, available)
    first, last = max(2 - metric.span + 1, 0), min(2, T - metric.span)
    if result.values.ndim > 1:
        assert not result.valid[first : last + 1, 5:].any()
        # An angle also needs other joints than its own.
        if metric.name not in JOINTS:
            assert result.valid.sum() == result.valid.size - (last - first + 1) * 9
    assert result.mean() == pytest.approx(BEST[metric.better], abs=1e-9)
    available[2] = False
    assert not evaluate(metric, available).valid[first : last + 1].any()
    assert np.isnan(evaluate(metric, np.zeros((T, 14), bool)).mean())


@for_each_metric
def test_a_wrong_estimate_has_a_worse_value(metric, walk, joints_2d, rng):
    if metric in POSE_METRICS:
        wrong = walk + rng.normal(0, 0.2, walk.shape)
        wrong_2d = joints_2d + rng.normal(0, 2, joints_2d.shape)
        available = np.ones((T, 14), bool)
        result = evaluate_pose(metric, wrong, wrong_2d, walk, joints_2d, available)
    else:
        # Off by more than any rate of errors allows.
        flows = np.full((T - 1, HEIGHT, WIDTH, 2), 10, np.float32)
        fields = [true_field(True, HEIGHT, WIDTH)] * (T - 1)
        result = evaluate_flow(metric, flows, joints_2d, fields)
    better = {"lower": -1, "higher": 1}[metric.better]
    assert better * result.mean() < better * BEST[metric.better] - 0.5


def test_names_and_headings_are_unique():
    assert (*POSE_METRICS, *FLOW_METRICS) == METRICS
    for key in ("name", "heading"):
        assert len({getattr(metric, key) for metric in METRICS}) == len(METRICS)


def test_means_leave_out_what_is_not_valid():
    values = np.array([[1.0, 3], [np.nan, 8], [np.nan, np.nan]])
    result = MetricValues(values)
    assert result.mean() == 4
    np.testing.assert_array_equal(result.frame_means(), [2, 8, np.nan])
    per_frame = MetricValues(values[:, 0])
    np.testing.assert_array_equal(per_frame.frame_means(), [1, np.nan, np.nan])
