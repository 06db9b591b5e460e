import numpy as np
import pytest
from scipy.stats import t

from flowpose.errors import InputError
from flowpose.evaluation.mean_tables import interval


def test_the_interval_is_students(rng):
    means = rng.normal(7, 2, 6)
    found = interval(np.append(means, np.nan))
    assert found.mean == pytest.approx(means.mean())
    expected = t.interval(0.95, 5, loc=means.mean(), scale=means.std(ddof=1) / np.sqrt(6))
    assert (found.low, found.high) == pytest.approx(expected)


def test_two_sequences_have_a_mean_but_no_interval():
    found = interval(np.array([1.0, np.nan, 3.0]))
    assert found.mean == 2 and np.isnan([found.low, found.high]).all()


def test_without_any_value_there_is_no_interval():
    with pytest.raises(InputError, match="no value is known"):
        interval(np.full(4, np.nan))
