from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
from far_poses import UNSCALED
from scoring import flow_metrics
from studies import make_scores
from video_files import all_frames

from flowpose._utils.streams import LazyStream
from flowpose.errors import InputError
from flowpose.estimates.initial_pose import make_empty_estimates
from flowpose.evaluation.metrics.flow import (
    FLOW_METRICS,
    FlowCase,
    end_point_errors,
    paper_end_point_errors,
    score_flow,
)
from flowpose.evaluation.metrics.sequence import read_scores, write_scores
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.warping import photometric_error
from flowpose.io.storage import hdf5
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose

T, HEIGHT, WIDTH = 6, 30, 40
FLOW = np.zeros((20, 30, 2), np.float32)


@pytest.fixture
def joints(rng):
    """Joints that all move by (1, 0.5) px a frame, on the image."""
    start = rng.uniform(5, 20, (14, 2))
    return start + np.arange(T)[:, None, None] * np.array([1, 0.5])


def constant_flow(x, y):
    return np.tile(np.float32([x, y]), (T - 1, HEIGHT, WIDTH, 1))


def test_end_point_error_of_a_constant_flow_is_a_known_distance(joints):
    errors = end_point_errors(constant_flow(1 + 3, 0.5 - 4), joints)
    assert errors.values.shape == (T - 1, 14)
    np.testing.assert_allclose(errors.values, 5, rtol=1e-6)
    assert errors.valid.all()


def test_flow_is_read_between_pixels_at_the_joint_of_the_first_frame(joints):
    """In a field of flow (x, 0) a joint at x that moves by (1, 0.5) is off by (x - 1, 0.5)."""
    field = np.zeros((T - 1, HEIGHT, WIDTH, 2), np.float32)
    field[..., 0] = np.arange(WIDTH)
    expected = np.hypot(joints[:-1, :, 0] - 1, 0.5)
    np.testing.assert_allclose(end_point_errors(field, joints).values, expected, rtol=1e-5)


def test_joints_off_the_image_or_unknown_do_not_count(joints):
    joints[1, 0] = np.nan
    joints[2, 1] = -0.5, 5
    joints[3, 2] = 5, HEIGHT - 0.5
    expected = np.ones((T - 1, 14), bool)
    expected[[0, 1], 0] = False
    expected[2, 1] = expected[3, 2] = False
    np.testing.assert_array_equal(end_point_errors(constant_flow(1, 0), joints).valid, expected)


def error_sum(points, motion, flow=FLOW):
    """The sum of the errors of one field."""
    return 32 * paper_end_point_errors(flow[None], np.stack([points, points + motion])).values[0]


def test_paper_epe_divides_by_32_joints(joints):
    joints[:] = np.arange(14)[:, None] + np.arange(T)[:, None, None] * np.array([1, 0])
    errors = paper_end_point_errors(constant_flow(4, -4), joints)
    np.testing.assert_allclose(errors.values, np.full(T - 1, 14 * 5 / 32))


def test_paper_epe_is_not_a_number_where_no_joint_counts(joints):
    joints[1] = np.nan
    errors = paper_end_point_errors(constant_flow(0, 0), joints)
    np.testing.assert_array_equal(errors.valid, [False, False, True, True, True])
    np.testing.assert_allclose(errors.mean(), np.hypot(1, 0.5) * 14 / 32)


def test_paper_epe_sums_distances_at_the_nearest_pixels():
    flow = FLOW.copy()
    flow[7, 5] = 1, 1
    points = np.array([[4.6, 7.4], [20, 10]])
    error = error_sum(points, np.array([[4, 5], [4, 5]]), flow)
    assert error == pytest.approx(5 + np.hypot(4, 5))


def test_paper_epe_counts_only_the_last_joint_of_a_pixel():
    points = np.array([[5.0, 7], [5.4, 7.4], [20, 10]])
    motion = np.array([[30, 40], [3, 4], [6, 8]])
    assert error_sum(points, motion) == pytest.approx(15)


def test_paper_epe_rounds_half_to_even():
    flow = FLOW.copy()
    flow[10, 4] = 3, 4
    assert error_sum(np.array([[4.5, 9.5]]), np.zeros((1, 2)), flow) == pytest.approx(5)


@pytest.mark.parametrize("point", [(-31, 5), (5, 20)])
def test_paper_epe_leaves_joints_off_the_image_out(point):
    points = np.array([point, (5, 7)], float)
    assert error_sum(points, np.array([[3, 4], [3, 4]])) == pytest.approx(5)


@pytest.mark.parametrize("point", [(0, 0), (29, 19)])
def test_paper_epe_counts_joints_on_the_border(point):
    assert error_sum(np.array([point], float), np.array([[3, 4]])) == pytest.approx(5)


def pose_at(pixels, missing=()):
    """A pose whose joints are at these px."""
    n = len(pixels)
    return Pose(np.full((n, 14, 3), np.nan), np.full((n, 3), np.nan), pixels, missing)


STILL = pose_at(np.zeros((T, 14, 2)))


@pytest.fixture
def truth(joints):
    return GroundTruth(np.full((T, 14, 3), np.nan), joints, METRO_14.joints, np.arange(T) / 10)


@pytest.fixture
def evaluate(tmp_path, provenance):
    """Writes and reads the metrics of a flow with an error of (4, 0) px."""
    flows = np.tile(np.float32([5, 0.5]), (T - 1, HEIGHT, WIDTH, 1))
    header = all_frames(np.arange(T) / 10, (WIDTH, HEIGHT))
    nobody = InitialEstimate(header, *make_empty_estimates(T))

    def run(truth, *, pose=STILL, true_flow=None):
        path = tmp_path / "scores.h5"
        frames = np.zeros((T, HEIGHT, WIDTH, 3), np.uint8)
        metrics = score_flow(flows, pose, truth, frames, nobody, true_flows=true_flow)
        write_scores(
            path,
            replace(make_scores({}, T), metrics=metrics, true_joints=truth.names_2d),
            provenance,
        )
        return read_scores(path).metrics

    return run


def test_errors_on_the_person_ignore_the_background():
    """The images have a slope of 3 grey levels a px, and move by 1 px to the right."""
    ramps = 3 * np.arange(WIDTH) - 3 * np.arange(T)[:, None] + 50
    frames = np.broadcast_to(ramps[:, None, :, None], (T, HEIGHT, WIDTH, 3)).astype(np.uint8)
    person = np.zeros((HEIGHT, WIDTH), bool)
    person[5:15, 5:15] = True
    true = np.full((HEIGHT, WIDTH, 2), np.float32([1, 0.5]))
    flow = np.where(person[..., None], true + [1, 0], 9).astype(np.float32)
    known = {"true_flows": [GroundTruthFlow(true, person)] * (T - 1), "persons": [person] * (T - 1)}
    result = flow_metrics([flow] * (T - 1), frames=frames, **known)
    means = [result[name].mean() for name in ("epe_person_px", "photometric_error")]
    np.testing.assert_allclose(means, [1, 3], rtol=1e-5)


def test_the_file_has_all_metrics(tmp_path, truth, evaluate):
    result = evaluate(truth)
    assert list(result) == [metric.name for metric in FLOW_METRICS]
    assert result["epe_px"].mean() == pytest.approx(4)
    assert result["epe_px"].values.shape == (T - 1, 14)
    assert result["epe_reference"].values.shape == (T - 1,)
    with hdf5.open_file(tmp_path / "scores.h5") as h5:
        assert hdf5.read_text_attribute(h5["epe_px"], "unit") == "px"
        assert hdf5.read_joint_names(h5, "epe_px") == METRO_14.joints


def test_the_paper_counts_joints_beyond_the_left_border(truth, evaluate):
    truth.joints_2d[0] = np.nan
    truth.joints_2d[:2, 4] = [-3, 5], [-2, 5.5]
    assert evaluate(truth)["epe_reference"].values[0] == pytest.approx(4 / 32)


def test_a_mean_of_nothing_is_nan(truth, evaluate):
    truth.joints_2d[:] = np.nan
    nowhere = pose_at(np.zeros((T, 14, 2)), missing=tuple(range(T)))
    means = [result.mean() for result in evaluate(truth, pose=nowhere).values()]
    np.testing.assert_array_equal(means, [np.nan] * len(FLOW_METRICS))


def test_pose_and_flow_agree_where_the_pose_moves_as_the_flow_says(tmp_path, truth, evaluate):
    """The truth does not matter. One joint deviates from the flow by (3, 4) px in one pair."""
    pixels = np.tile(np.arange(T)[:, None, None] * np.array([5, 0.5]) + 8, (1, 14, 1))
    agreeing = evaluate(truth, pose=pose_at(pixels))["pose_flow_px"]
    assert agreeing.valid.all() and agreeing.values.max() < 1e-4
    pixels[3:, 2] += [3, 4]
    result = evaluate(truth, pose=pose_at(pixels, missing=(0,)))
    expected = np.zeros((T - 1, 14))
    expected[2, 2] = 5
    np.testing.assert_allclose(result["pose_flow_px"].values[1:], expected[1:], atol=1e-4)
    assert not result["pose_flow_px"].valid[0].any() and result["pose_flow_px"].valid[1:].all()
    with hdf5.open_file(tmp_path / "scores.h5") as h5:
        assert hdf5.read_joint_names(h5, "pose_flow_px") == METRO_14.joints


def test_each_metric_has_the_names_of_its_joints(tmp_path, truth, evaluate):
    evaluate(GroundTruth(truth.joints_3d, truth.joints_2d[:, :2], ("a", "b"), truth.time))
    with hdf5.open_file(tmp_path / "scores.h5") as h5:
        assert hdf5.read_joint_names(h5, "epe_px") == ("a", "b")
        assert hdf5.read_joint_names(h5, "pose_flow_px") == METRO_14.joints


def test_flows_of_another_length_than_the_truth_are_refused(tmp_path, truth, evaluate):
    short = GroundTruth(truth.joints_3d[:4], truth.joints_2d[:4], truth.names_2d, truth.time[:4])
    with pytest.raises(InputError, match=r"flow: .*\b5\b.*\b4\b"):
        evaluate(short)
    with pytest.raises(InputError, match=r"pose: .*\b3\b.*\b6\b"):
        evaluate(truth, pose=pose_at(np.zeros((3, 14, 2))))
    assert not (tmp_path / "scores.h5").exists()


@pytest.fixture
def true_flow():
    """Makes a true flow that moves a person's left half of the image by (5, 3.5) px."""

    def run(n):
        person = np.arange(WIDTH) < WIDTH // 2
        flow = np.where(person[:, None], np.float32([5, 3.5]), np.float32([5, 0.5]))
        field = GroundTruthFlow(np.tile(flow, (HEIGHT, 1, 1)), np.tile(person, (HEIGHT, 1)))
        return [field] * n

    return run


def test_a_true_flow_gives_errors_for_regions_of_the_image(truth, evaluate, true_flow):
    result = evaluate(truth, true_flow=true_flow(T - 1))
    means = {name: values.mean() for name, values in result.items()}
    assert means["epe_person_px"] == pytest.approx(3)
    assert means["epe_background_px"] == pytest.approx(0)
    assert means["epe_border_px"] == means["epe_everywhere_px"] == pytest.approx(1.5)
    assert means["epe_px"] == pytest.approx(4)
    assert np.isnan(evaluate(truth)["epe_person_px"].mean())


def test_a_true_flow_of_another_length_is_refused(truth, evaluate, true_flow):
    with pytest.raises(InputError, match=r"true flow: .*\b4\b.*\b6\b"):
        evaluate(truth, true_flow=true_flow(4))


def test_the_photometric_error_of_a_pair_compares_its_own_frames():
    frames = np.uint8(np.array([10, 12, 17])[:, None, None, None] * np.ones((16, 16, 3)))
    flows, joints = np.zeros((2, 16, 16, 2), np.float32), np.zeros((3, 14, 2))
    case = FlowCase(flows, joints, joints, frames, np.ones((2, 16, 16), bool), UNSCALED)
    errors = case.pair_errors["photometric"]
    assert errors == pytest.approx([2, 5], abs=1e-3)


def test_the_photometric_error_of_a_small_person_is_that_of_the_whole_warped_frame():
    generator = np.random.default_rng(0)
    frames = generator.integers(0, 256, (2, 40, 50, 3), np.uint8)
    flow, person = generator.normal(0, 9, (40, 50, 2)).astype("f4"), np.zeros((40, 50), bool)
    person[22:31, 35:] = generator.random((9, 15)) < 0.7
    found = flow_metrics([flow], frames=frames, persons=[person])["photometric_error"].mean()
    assert found == pytest.approx(photometric_error(*frames, flow)[person].mean(), rel=1e-6)


def test_each_flow_and_each_frame_is_read_once():
    reads = Counter()

    def count(name, array, n):
        return LazyStream(lambda t: reads.update([(name, t)]) or array, range(n))

    flows = count("flow", np.zeros((16, 16, 2), "f4"), 4)
    frames, joints = count("frame", np.zeros((16, 16, 3), np.uint8), 5), np.ones((5, 14, 2))
    case = FlowCase(flows, joints, joints, frames, np.ones((4, 16, 16), bool), UNSCALED)
    for metric in FLOW_METRICS:
        metric.compute(case)
    assert list(reads.values()) == [1] * 9
