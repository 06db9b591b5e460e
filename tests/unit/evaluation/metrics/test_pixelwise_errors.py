import numpy as np
import pytest

from flowpose.evaluation.metrics.flow import paper_end_point_errors

HEIGHT, WIDTH = 20, 30
FLOW = np.zeros((HEIGHT, WIDTH, 2), np.float32)


def error_sum(points, next_points, flow=FLOW):
    """The sum of the errors of one field."""
    return 32 * paper_end_point_errors(flow[None], np.stack([points, next_points])).values[0]


def test_joints_on_the_image_count_at_the_nearest_pixels():
    flow = FLOW.copy()
    flow[7, 5] = 1, 1
    points = np.array([[4.6, 7.4], [20, 10]])
    assert error_sum(points, points + [4, 5], flow) == pytest.approx(5 + np.hypot(4, 5))


@pytest.mark.parametrize("frame", [0, 1])
def test_unknown_joints_do_not_count(frame):
    points = np.array([[[5.0, 7], [20, 10]], [[8, 11], [26, 18]]])
    points[frame, 1] = np.nan
    assert error_sum(*points) == pytest.approx(5)


@pytest.mark.parametrize(
    ("point", "pixel"),
    [((-30, -20), (0, 0)), ((-0.5, -1.5), (0, 18))],
)
def test_negative_pixels_count_from_the_far_border(point, pixel):
    flow = FLOW.copy()
    flow[pixel[1], pixel[0]] = 3, 4
    points = np.array([point], float)
    assert error_sum(points, points, flow) == pytest.approx(5)


def test_a_wrapped_joint_shares_its_pixel_with_the_joint_that_is_there():
    points = np.array([[-2.0, -3.0], [28, 17]])
    assert error_sum(points, points + np.array([[30, 40], [3, 4]])) == pytest.approx(5)


@pytest.mark.parametrize("point", [(30, 5), (5, -21)])
def test_joints_beyond_the_wrap_are_left_out_where_the_authors_code_would_fail(point):
    points = np.array([(5, 5), point], float)
    assert error_sum(points, points + 1) == error_sum(points[:1], points[:1] + 1) > 0
