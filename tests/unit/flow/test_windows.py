"""The windows of a long video, and the pairs that the finetuning holds out."""

import numpy as np
import pytest
from guided_scene import make_scene
from hypothesis import example, given
from hypothesis import strategies as st

from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.pairs import select_held_out, select_pairs
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.storage.flow_file import join_flow, open_flows, write_flows


@given(st.integers(2, 400), st.integers(1, 30))
@example(30, 20)
def test_each_pair_is_in_exactly_one_window(n_pairs, count):
    windows = [select_pairs(n_pairs, f".{n + 1}_of_{count}") for n in range(count)]
    assert [t for pairs in windows for t in pairs] == list(range(n_pairs))
    assert max(map(len, windows)) - min(map(len, windows)) <= 1


@given(st.integers(2, 100_000))
def test_at_most_twelve_pairs_are_held_out_and_most_are_left_for_training(n_pairs):
    held_out = select_held_out(n_pairs)
    assert 1 <= len(held_out) <= min(12, n_pairs / 2) and held_out[-1] < n_pairs
    assert select_pairs(n_pairs, held_out=True) == held_out


@pytest.mark.parametrize("count", [2, 7])
def test_windows_give_the_flow_of_one_job_even_if_some_are_empty(tmp_path, provenance, count):
    frames = make_scene(5).frames
    paths = [tmp_path / f"{n}.h5" for n in range(count)]
    for n, path in enumerate(paths):
        pairs = select_pairs(4, f".{n + 1}_of_{count}")
        write_flows(
            path, estimate_flow(frames, DenseInverseSearch(), pairs), provenance, pairs=pairs
        )
    join_flow(tmp_path / "flow.h5", paths, provenance)
    with open_flows(tmp_path / "flow.h5") as joined:
        assert joined.pairs == [0, 1, 2, 3]
        expected = list(estimate_flow(frames, DenseInverseSearch(), range(4)))
        np.testing.assert_equal(list(joined.results), expected)


def test_pairs_that_do_not_follow_each_other_have_their_own_flows():
    frames = make_scene(5).frames
    whole = list(estimate_flow(frames, DenseInverseSearch(), range(4)))
    np.testing.assert_equal(
        list(estimate_flow(frames, DenseInverseSearch(), range(1, 4, 2))), whole[1::2]
    )
