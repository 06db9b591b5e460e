"""The pairs that the finetuning holds out."""

import numpy as np
from guided_scene import make_scene
from hypothesis import given
from hypothesis import strategies as st

from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.pairs import select_held_out
from flowpose.stages.estimate_flow import estimate_flow


@given(st.integers(2, 100_000))
def test_at_most_twelve_pairs_are_held_out_and_most_are_left_for_training(n_pairs):
    held_out = select_held_out(n_pairs)
    assert 1 <= len(held_out) <= min(12, n_pairs / 2) and held_out[-1] < n_pairs


def test_pairs_that_do_not_follow_each_other_have_their_own_flows():
    frames = make_scene(5).frames
    whole = list(estimate_flow(frames, DenseInverseSearch(), range(4)))
    np.testing.assert_equal(
        list(estimate_flow(frames, DenseInverseSearch(), range(1, 4, 2))), whole[1::2]
    )
