"""What the flow says about joints, how far it is trusted, and which feet rest."""

import numpy as np
import pytest

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.geometry.skeletons import METRO_14
from flowpose.pose.refinement.flow_weights import resting, trust_in_flow

T = 3
R_ANKLE, L_ANKLE = METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]


@pytest.fixture
def joints():
    """A right ankle in the cell of row 43 and column 12, if cells have 8 px; all others higher."""
    joints = np.full((T, 14, 2), 100.0)
    joints[:, R_ANKLE] = 100, 350
    return joints


def test_trust_falls_with_the_miss_in_metres(joints):
    """It is one half at 3 cm."""
    fb_errors = np.zeros((2, 50, 50), np.float32)
    fb_errors[:, 42:45, 11:14] = 6
    trust = trust_in_flow(joints, fb_errors, (400, 400), np.array([200.0, 100, 50]))
    expected = np.ones((2, 14))
    expected[:, R_ANKLE] = 0.5, 0.2
    np.testing.assert_allclose(trust, expected, rtol=1e-6)


def test_misses_are_interpolated_between_cells_that_need_not_be_square(joints):
    """The cell of row 1 and column 2 has its middle at x = 24.5 and y = 29.5."""
    fb_errors = np.zeros((2, 5, 10), np.float32)
    fb_errors[:, 1, 2] = 4
    joints[:, 0], joints[:, 1], joints[:, 2] = (24.5, 29.5), (29.5, 29.5), (24.5, 39.5)
    trust = trust_in_flow(joints, fb_errors, (100, 100), np.full(T, 100.0))
    found = 100 * 0.03 * np.sqrt(1 / trust[:, :4] - 1)
    np.testing.assert_allclose(found, [[4, 2, 2, 0]] * 2, atol=1e-5)


def test_the_flow_of_unknown_joints_is_not_trusted(joints):
    joints[1, 5] = np.nan
    trust = trust_in_flow(joints, np.zeros((2, 50, 50), np.float32), (400, 400), np.ones(T))
    assert np.argwhere(trust != 1).tolist() == [[1, 5]] and trust[1, 5] == 0


def test_flow_is_read_at_the_joints_of_the_first_frame(joints):
    joints[0, 3], joints[1, 3], joints[1, 4], joints[0, 5] = (30, 20), (31, 22), np.nan, (-1, 5)
    flow = np.zeros((2, 400, 400, 2), np.float32)
    flow[0, 20, 30], flow[1, 22, 31] = (1, 2), (3, 4)
    found = sample_flow_at_joints(joints, flow)
    np.testing.assert_array_equal(found[:, 3], [(1, 2), (3, 4)])
    assert np.isnan(found[1, 4]).all() and np.isnan(found[0, 5]).all()
    assert np.isnan(found).sum() == 4


def rests(*, detected=(0, 0), flow=(0, 0), trust=1.0, time=(0, 0.1, 0.2), camera_moves=0.0):
    """How surely both ankles rest, if the right one moves; m in the first 0.1 s.

    The person is 4 m away, where a metre is 100 px. Then, both ankles run away.
    """
    camera = PinholeCamera(
        np.full((T, 2), 400.0), np.array([[camera_moves * t, 0.0] for t in range(T)])
    )
    places = np.full((T, 14, 2), 50.0)
    places[1, R_ANKLE] += 100 * np.array(detected)
    places[2, [R_ANKLE, L_ANKLE]] += 90
    moved = np.zeros((T - 1, 14, 2))
    moved[0, R_ANKLE] = 100 * np.array(flow)
    moved[1, [R_ANKLE, L_ANKLE]] = 90
    places += camera.centre[:, None]
    moved += np.diff(camera.centre, axis=0)[:, None]
    flow_trust = np.full((T - 1, 14), trust)
    origin = np.tile([0, 0, 4.0], (T, 1))
    found = resting(places, moved, flow_trust, origin, camera, np.array(time))
    np.testing.assert_allclose(found[1], 0, atol=1e-6)
    assert found[0, 1] == pytest.approx(1)
    return found[0, 0]


def test_ankles_rest_that_hardly_move():
    """By the flow if it is trusted, or by the detections."""
    assert rests() == pytest.approx(1)
    assert rests(detected=(0.02, 0), flow=(0, -0.02)) == pytest.approx(np.exp(-1))
    assert rests(detected=(0.5, 0), trust=0.6) == pytest.approx(0.6)
    assert rests(flow=(0.5, 0)) == pytest.approx(1)
    assert rests(detected=(0.5, 0), flow=(0.01, 0)) == pytest.approx(np.exp(-1 / 4))


def test_resting_depends_on_the_speed():
    """The same way in half the time is twice the speed."""
    moves = {"detected": (0.01, 0), "flow": (0.01, 0)}
    assert rests(**moves, time=(0, 0.05, 0.15)) == pytest.approx(np.exp(-1))


def test_frames_may_follow_the_person():
    assert rests(camera_moves=30.0) == pytest.approx(1)
    assert rests(camera_moves=30.0, detected=(0.02, 0), flow=(0.02, 0)) == pytest.approx(np.exp(-1))
