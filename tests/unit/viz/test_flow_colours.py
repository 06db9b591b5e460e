"""Middlebury's wheel, compared with torchvision's."""

import numpy as np
import pytest
import torch
from torchvision.utils import flow_to_image

from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb


def test_colours_are_those_of_torchvision(rng):
    flow = rng.uniform(-1, 1, (60, 80, 2))
    flow[np.hypot(*np.moveaxis(flow, -1, 0)) > 1] = 0
    # torchvision normalizes by the largest magnitude, so make that 1.
    flow[0, :4] = [(1, 0), (-1, 0), (0, 1), (0, -1)]
    expected = flow_to_image(torch.tensor(np.moveaxis(flow, -1, 0), dtype=torch.float32))
    expected = np.moveaxis(expected.numpy(), 0, -1).astype(int)
    np.testing.assert_allclose(flow_to_rgb(flow), expected, atol=2)


def test_red_is_to_the_right_and_what_is_too_fast_is_dark():
    flow = np.zeros((1, 4, 2), np.float32)
    flow[0, 1:, 0] = 1, 1.96, 5000
    np.testing.assert_allclose(
        flow_to_rgb(flow / 2)[0],
        [(255, 255, 255), (255, 128, 128), (255, 5, 5), (191, 0, 0)],
        atol=12,
    )
    # The direction stays, wherever that is.
    np.testing.assert_allclose(
        flow_to_rgb(np.float32([[[-300, 40]]]))[0, 0] / 0.75,
        flow_to_rgb(np.array([-300, 40]) / np.hypot(300, 40)),
        atol=8,
    )


def test_a_few_fast_pixels_do_not_set_the_scale():
    slow, fast = np.zeros((2, 80, 80, 2), np.float32)
    slow[...] = 0, 3
    fast[:4, :4] = 400
    assert estimate_max_magnitude(iter([slow, slow + fast])) == pytest.approx(3, rel=0.02)
    assert estimate_max_magnitude([slow, 2 * slow]) == pytest.approx(6, rel=0.02)
    # Nothing moves: what is noise stays pale.
    assert estimate_max_magnitude([0 * slow]) == 0.5
    # A small person in front of a noisy background.
    small = slow / 10
    small[40:48, 40:48] = 10, 0
    assert estimate_max_magnitude([small]) == pytest.approx(10, rel=0.02)
