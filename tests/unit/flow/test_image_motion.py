"""Points that move to the right, over an optical flow that follows them more or less."""

import numpy as np
import pytest

from flowpose.flow.image_motion import KEYPOINTS, LABELS, is_mismatch, measure_following


def follow(fractions, limits, n_intervals=20, fb_error=0.0):
    """Each of ten points makes one step in each interval, and the flow makes a fraction of it."""
    steps = np.tile([0.1, 0.0], (n_intervals, 10, 1, 1))
    flow = steps * np.reshape(fractions, (-1, 10, 1, 1))
    return measure_following(steps, flow, np.full(steps.shape[:3], fb_error), limits)


@pytest.mark.parametrize(
    ("fractions", "of_keypoints", "of_labels"),
    [
        pytest.param([1] * 10, False, False, id="right"),
        pytest.param([0] * 10, True, True, id="on the background"),
        pytest.param([0.3] * 10, False, False, id="a weak flow"),
        pytest.param([0.1] * 10, False, True, id="hardly any flow"),
        pytest.param([0.3] * 8 + [0] * 2, True, False, id="coarse, with repeated frames"),
        pytest.param([1] * 7 + [-1] * 3, False, False, id="a leg behind the other"),
        pytest.param([1] * 6 + [0] * 4, False, True, id="partly on the background"),
        pytest.param([1] * 100 + [-1] * 100, True, True, id="wrong in the second half"),
    ],
)
def test_a_mismatch_needs_a_flow_that_contradicts_the_points(fractions, of_keypoints, of_labels):
    for limits, expected in (KEYPOINTS, of_keypoints), (LABELS, of_labels):
        following = follow(fractions, limits)
        np.testing.assert_allclose(following.fractions, np.resize(fractions, 200))
        assert is_mismatch(following, limits) == expected


def test_few_motions_or_an_unreliable_flow_show_nothing():
    assert not is_mismatch(follow([0] * 10, LABELS, n_intervals=2), LABELS)
    assert not len(follow([0] * 10, LABELS, fb_error=0.02).fractions)
