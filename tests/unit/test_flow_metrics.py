import numpy as np
import pytest

from flowpose.evaluation.flow_metrics import end_point_errors, per_height, pixelwise_errors
from flowpose.pose.skeletons import person_height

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


def test_error_per_height_does_not_depend_on_the_width_of_the_frames(joints):
    """In frames of half the width, joints move and flows err by half the px."""
    scores = per_height(end_point_errors(constant_flow(4, -3.5), joints), joints)
    half = per_height(end_point_errors(constant_flow(2, -1.75), joints / 2), joints / 2)
    assert scores.mean() == pytest.approx(100 * 5 / person_height(joints), rel=1e-5)
    assert half.mean() == pytest.approx(scores.mean(), rel=1e-5)
    assert scores.unit == "%"


def test_without_a_height_there_is_no_error_per_height(joints):
    points = np.tile(joints[:, :1], (1, 3, 1))
    errors = end_point_errors(constant_flow(4, -3.5), points)
    assert errors.valid.all() and not per_height(errors, points).valid.any()


def summed(points, motion, flow=FLOW):
    """The sum of the errors of one field."""
    return 32 * pixelwise_errors(flow[None], points[None], 1.0 * motion[None]).values[0]


def test_pixelwise_error_divides_by_32_joints(joints):
    joints[:] = np.arange(14)[:, None] + np.arange(T)[:, None, None] * np.array([1, 0])
    errors = pixelwise_errors(constant_flow(4, -4), joints[:-1], np.diff(joints, axis=0))
    np.testing.assert_allclose(errors.values, np.full(T - 1, 14 * 5 / 32))


def test_pixelwise_error_is_not_a_number_where_no_joint_counts(joints):
    joints[1] = np.nan
    errors = pixelwise_errors(constant_flow(0, 0), joints[:-1], np.diff(joints, axis=0))
    np.testing.assert_array_equal(errors.valid, [False, False, True, True, True])
    np.testing.assert_allclose(errors.mean(), np.hypot(1, 0.5) * 14 / 32)


def test_pixelwise_error_sums_distances_at_the_nearest_pixels():
    flow = FLOW.copy()
    flow[7, 5] = 1, 1
    points = np.array([[4.6, 7.4], [20, 10]])
    error = summed(points, np.array([[4, 5], [4, 5]]), flow)
    assert error == pytest.approx(5 + np.hypot(4, 5))


def test_pixelwise_error_counts_only_the_last_joint_of_a_pixel():
    points = np.array([[5.0, 7], [5.4, 7.4], [20, 10]])
    motion = np.array([[30, 40], [3, 4], [6, 8]])
    assert summed(points, motion) == pytest.approx(15)


def test_pixelwise_error_rounds_half_to_even():
    flow = FLOW.copy()
    flow[10, 4] = 3, 4
    assert summed(np.array([[4.5, 9.5]]), np.zeros((1, 2)), flow) == pytest.approx(5)


@pytest.mark.parametrize("point", [(-1, 5), (5, 20)])
def test_pixelwise_error_leaves_joints_off_the_image_out(point):
    points = np.array([point, (5, 7)], float)
    assert summed(points, np.array([[3, 4], [3, 4]])) == pytest.approx(5)


@pytest.mark.parametrize("point", [(0, 0), (29, 19)])
def test_pixelwise_error_counts_joints_on_the_border(point):
    assert summed(np.array([point], float), np.array([[3, 4]])) == pytest.approx(5)
