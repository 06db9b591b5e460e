"""A flow composed of RAFT's and a pose's, where it is known what moves how."""

import numpy as np
import pytest
from far_poses import far_pose

from flowpose.adaptation.composing import ComposedFlows, composed_flow

SIDE, HEIGHT = 100, 100.0
BACKGROUND, ESTIMATED, TRUE = np.float32([[1, 0], [5, 2], [7, 3]])
# The body is ten px wider on each side than what is drawn of it.
BODY, DRAWN = slice(30, 70), slice(38, 62)


@pytest.fixture
def flow():
    """RAFT's: the background is right, the body moves too little."""
    field = np.tile(BACKGROUND, (SIDE, SIDE, 1))
    field[:, BODY] = ESTIMATED
    return field


@pytest.fixture
def drawn():
    mask = np.zeros((SIDE, SIDE), bool)
    mask[:, DRAWN] = True
    return mask


def test_the_whole_body_moves_as_its_pose_and_the_background_as_before(flow, drawn):
    composed = composed_flow(flow, np.where(drawn[..., None], TRUE, flow), drawn, HEIGHT)
    expected = np.tile(BACKGROUND, (SIDE, SIDE, 1))
    expected[:, BODY] = TRUE
    np.testing.assert_array_equal(composed, expected)


def test_beyond_a_tenth_of_the_persons_height_the_flow_stays(flow, drawn):
    """What reaches farther is no part of the body, as a racket or somebody else."""
    flow[:, 62:90] = ESTIMATED
    composed = composed_flow(flow, np.where(drawn[..., None], TRUE, flow), drawn, HEIGHT)
    np.testing.assert_array_equal(composed[:, 72:], flow[:, 72:])


def test_the_flow_near_the_body_stays_if_background_and_body_move_equally(drawn, rng):
    """It may know of folds in clothes; nothing tells the body from the background."""
    still = rng.normal(0, 0.01, (SIDE, SIDE, 2)).astype(np.float32)
    composed = composed_flow(still, np.where(drawn[..., None], TRUE, still), drawn, HEIGHT)
    np.testing.assert_array_equal(composed[~drawn], still[~drawn])
    np.testing.assert_array_equal(composed[drawn], np.tile(TRUE, (drawn.sum(), 1)))


def test_without_a_pose_the_flow_stays(flow):
    nothing = np.zeros((SIDE, SIDE), bool)
    np.testing.assert_array_equal(composed_flow(flow, flow, nothing, np.nan), flow)


def test_a_person_who_fills_the_picture_has_no_background(flow):
    everywhere = np.ones((SIDE, SIDE), bool)
    drawn_over = np.tile(TRUE, (SIDE, SIDE, 1))
    np.testing.assert_array_equal(composed_flow(flow, drawn_over, everywhere, HEIGHT), drawn_over)


def test_flows_are_composed_one_at_a_time_and_left_as_they_were(flow):
    joints = np.tile(np.random.default_rng(0).uniform(-0.2, 0.2, (14, 3)), (3, 1, 1))
    joints[:, 0] = 0
    joints[..., :2] += np.array([[-0.07, -0.03], [0, 0], [0.07, 0.04]])[:, None]
    flows = np.stack([flow, flow])
    composed = ComposedFlows(flows, far_pose(joints, 100.0, [50, 50]))
    assert len(composed) == 2
    np.testing.assert_array_equal(composed[1][50, 50], [7, 4])
    np.testing.assert_array_equal(
        composed.compose(0, flow + 1)[50, :5], np.tile(BACKGROUND + 1, (5, 1))
    )
    assert composed[0].dtype == np.float32
    np.testing.assert_array_equal(flows, [flow, flow])
