"""The flow at the keypoints, its weights, and foot contacts."""

import numpy as np
import pytest

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import METRO_14
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.flow_weights import (
    add_foot_contact,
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


def compute_contact(
    *, keypoint=(0, 0), flow=(0, 0), flow_weight=1.0, time=(0, 0.1, 0.2), camera_moves=0.0
):
    """Return the contact of the right foot, whose keypoint and flow move by so many m at first.

    The person is 4 m away, where a metre is 100 px. Then, both ankles run away.
    """
    camera = PinholeCamera(
        np.full((T, 2), 400.0), np.array([[camera_moves * t, 0.0] for t in range(T)])
    )
    keypoints = np.full((T, 14, 2), 50.0)
    keypoints[1, R_ANKLE] += 100 * np.array(keypoint)
    keypoints[2, [R_ANKLE, L_ANKLE]] += 90
    joint_flow = np.zeros((T - 1, 14, 2))
    joint_flow[0, R_ANKLE] = 100 * np.array(flow)
    joint_flow[1, [R_ANKLE, L_ANKLE]] = 90
    keypoints += camera.centre[:, None]
    joint_flow += np.diff(camera.centre, axis=0)[:, None]
    flow_weights = np.full((T - 1, 14), flow_weight)
    root = np.tile([0, 0, 4.0], (T, 1))
    observations = Observations(
        np.array(time), keypoints, np.ones((T, 14)), joint_flow, flow_weights, np.zeros((T - 1, 2))
    )
    contact = add_foot_contact(observations, np.zeros((T, 14, 3)), root, camera, None).foot_contact
    np.testing.assert_allclose(contact[1], 0, atol=1e-6)
    assert contact[0, 1] == pytest.approx(1)
    return contact[0, 0]


def test_ankles_that_hardly_move_are_in_contact():
    """By the flow if it is reliable, or by the keypoints."""
    assert compute_contact() == pytest.approx(1)
    assert compute_contact(keypoint=(0.02, 0), flow=(0, -0.02)) == pytest.approx(np.exp(-1))
    assert compute_contact(keypoint=(0.5, 0), flow_weight=0.6) == pytest.approx(0.6)
    assert compute_contact(flow=(0.5, 0)) == pytest.approx(1)
    assert compute_contact(keypoint=(0.5, 0), flow=(0.01, 0)) == pytest.approx(np.exp(-1 / 4))


def test_contact_depends_on_the_speed():
    """The same distance in half the time is twice the speed."""
    moves = {"keypoint": (0.01, 0), "flow": (0.01, 0)}
    assert compute_contact(**moves, time=(0, 0.05, 0.15)) == pytest.approx(np.exp(-1))


def test_frames_may_follow_the_person():
    assert compute_contact(camera_moves=30.0) == pytest.approx(1)
    assert compute_contact(camera_moves=30.0, keypoint=(0.02, 0), flow=(0.02, 0)) == pytest.approx(
        np.exp(-1)
    )
