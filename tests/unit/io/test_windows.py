"""The windows of a long video."""

import itertools

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from flowpose.io.flow_file import blend_windows, get_window_pairs


@given(st.integers(2, 400), st.integers(1, 30))
def test_windows_contain_all_pairs_and_overlap(n_pairs, count):
    pairs = [get_window_pairs(f".{n + 1}_of_{count}", n_pairs) for n in range(count)]
    assert set().union(*pairs) == set(range(n_pairs))
    assert all(pairs)
    for one, other in itertools.pairwise(pairs):
        assert len(range(other.start, one.stop)) in (1, 10)
    # No pair is computed more often than needed.
    assert sum(map(len, pairs)) <= 1.5 * n_pairs + count


def test_without_windows_one_job_computes_all():
    assert get_window_pairs(None, 7) == get_window_pairs(".1_of_1", 7) == range(7)


def test_values_are_blended_linearly_where_windows_overlap():
    pairs = [get_window_pairs(".1_of_2", 40), get_window_pairs(".2_of_2", 40)]
    assert pairs == [range(25), range(15, 40)]
    joined = list(blend_windows([np.zeros(25), np.ones(25)], pairs))
    np.testing.assert_allclose(joined[:15], 0)
    np.testing.assert_allclose(joined[15:25], np.arange(1, 11) / 11)
    np.testing.assert_allclose(joined[25:], 1)


def test_equal_values_are_not_changed(rng):
    fields = rng.normal(size=(40, 3, 4, 2)).astype(np.float32)
    pairs = [get_window_pairs(f".{n + 1}_of_3", 40) for n in range(3)]
    joined = list(blend_windows([fields[span.start : span.stop] for span in pairs], pairs))
    np.testing.assert_array_equal(joined, fields)
