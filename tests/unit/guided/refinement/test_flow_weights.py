"""The flow at the keypoints, and its weights."""

import numpy as np
import pytest

from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import METRO_14
from flowpose.guided.refinement.flow_weights import (
    compute_flow_weights,
    sample_joint_flow,
)

T = 3
R_ANKLE, L_ANKLE = METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]


@pytest.fixture
def keypoints():
    """A right ankle in the cell of row 43 and column 12, if cells have 8 px; all others higher."""
    keypoints = np.full((T, 14, 2), 100.0)
    keypoints[:, R_ANKLE] = 100, 350
    return keypoints


def weigh(keypoints, fb_errors, *, image_shape, px_per_m):
    no_flow = np.zeros((T - 1, *image_shape, 2), np.float32)
    return compute_flow_weights(sample_joint_flow(no_flow, keypoints, fb_errors), px_per_m)


def test_the_weight_falls_with_the_fb_error_in_metres(keypoints):
    """It is one half at 3 cm."""
    fb_errors = np.zeros((2, 50, 50), np.float32)
    fb_errors[:, 42:45, 11:14] = 6
    weights = weigh(
        keypoints, fb_errors, image_shape=(400, 400), px_per_m=np.array([200.0, 100, 50])
    )
    expected = np.ones((2, 14))
    expected[:, R_ANKLE] = 0.5, 0.2
    np.testing.assert_allclose(weights, expected, rtol=1e-6)


def test_fb_errors_are_interpolated_between_cells_that_need_not_be_square(keypoints):
    """The cell of row 1 and column 2 has its middle at x = 24.5 and y = 29.5."""
    fb_errors = np.zeros((2, 5, 10), np.float32)
    fb_errors[:, 1, 2] = 4
    keypoints[:] = 90
    keypoints[:, 0], keypoints[:, 1], keypoints[:, 2] = (24.5, 29.5), (29.5, 29.5), (24.5, 39.5)
    weights = weigh(keypoints, fb_errors, image_shape=(100, 100), px_per_m=np.full(T, 100.0))
    sampled = 100 * 0.03 * np.sqrt(1 / weights[:, :4] - 1)
    np.testing.assert_allclose(sampled, [[4, 2, 2, 0]] * 2, atol=1e-5)


def test_the_flow_of_undetected_keypoints_has_no_weight(keypoints):
    keypoints[1, 5] = np.nan
    weights = weigh(
        keypoints, np.zeros((2, 50, 50), np.float32), image_shape=(400, 400), px_per_m=np.ones(T)
    )
    assert np.argwhere(weights != 1).tolist() == [[1, 5]] and weights[1, 5] == 0


def test_flow_is_read_at_the_keypoints_of_the_first_frame(keypoints):
    keypoints[0, 3], keypoints[1, 3], keypoints[1, 4], keypoints[0, 5] = (
        (30, 20),
        (31, 22),
        np.nan,
        (-1, 5),
    )
    flow = np.zeros((2, 400, 400, 2), np.float32)
    flow[0, 20, 30], flow[1, 22, 31] = (1, 2), (3, 4)
    joint_flow = sample_flow_at_joints(keypoints, flow)
    np.testing.assert_array_equal(joint_flow[:, 3], [(1, 2), (3, 4)])
    assert np.isnan(joint_flow[1, 4]).all() and np.isnan(joint_flow[0, 5]).all()
    assert np.isnan(joint_flow).sum() == 4
