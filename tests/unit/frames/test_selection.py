"""Selecting the frames of a video by their times."""

import numpy as np
import pytest

from flowpose.frames.frame_selection import select_indices
from flowpose.settings import FrameSettings

# 30 frames a second for 3 s, then 10 for 2 s.
SLOWING = np.concatenate([np.arange(90) / 30, 3 + np.arange(20) / 10])


def select(times=SLOWING, **changes):
    frame_range = changes.pop("frame_range", None)
    return list(select_indices(FrameSettings(**{"first": 0} | changes), times, frame_range))


def test_frames_from_a_time_on_and_before_another_are_used():
    assert select(start=1, end=2) == list(range(30, 60))
    assert select(start=1.001, end=2.001) == list(range(31, 61))
    assert select(start=3.0) == list(range(90, 110))
    assert select(end=0.1) == [0, 1, 2]
    assert select(start=9) == select(start=2, end=1) == []


def test_first_and_step_count_from_the_start_time():
    assert select(start=1, end=2, first=2, step=10) == [32, 42, 52]


@pytest.mark.parametrize(
    ("rate", "limits", "step"),
    [
        (10, {"end": 3}, 3),
        (100, {"end": 3}, 1),
        (12, {"end": 3}, 2),
        (8, {"end": 3}, 4),
        # All of it has 109 frames in 4.9 s.
        (10, {}, 2),
    ],
)
def test_a_rate_is_met_as_nearly_as_whole_steps_can(rate, limits, step):
    frames = select(rate=rate, step=None, **limits)
    assert set(np.diff(frames)) == {step}


@pytest.mark.parametrize(("fps", "step"), [(15, 1), (15.01, 1), (25, 2), (50, 5), (12, 1)])
def test_far_fewer_frames_than_asked_for_are_never_used(fps, step):
    frames = select(np.arange(100) / fps, rate=10, step=None)
    assert frames[1] - frames[0] == step


def test_a_frame_rate_of_television_gives_even_steps():
    frames = select(np.arange(3000) * 1001 / 30000, rate=10, step=None)
    assert frames == list(range(0, 3000, 3))


@pytest.mark.parametrize("times", [[], [0.0, 0.0]])
def test_frames_that_are_almost_simultaneous_are_all_used(times):
    assert select(np.array(times), rate=10, step=None) == list(range(len(times)))
