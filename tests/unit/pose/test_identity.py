"""Which tracks are of the same person."""

import numpy as np
import pytest

from flowpose.pose.estimation.identity import Tracklet, link_tracklets
from flowpose.pose.estimation.observation import Observation


def track(start, end, *, x=50.0, shot=0):
    """A track of somebody in grey, whose ROI has a radius of 20 px."""
    joints = np.full((14, 2), 50.0)
    roi = np.array([[x, 50], [x, 30]])
    person = Observation(
        joints, np.zeros((14, 3)), np.ones(14), roi, joints, np.ones(15), False, shot
    )
    tracklet = Tracklet(float(start), person, float(end), person)
    tracklet.sample_colours(np.full((100, 100, 3), 128, np.uint8))
    return tracklet


@pytest.mark.parametrize(
    ("tracks", "people"),
    [
        pytest.param([track(0, 5), track(8, 12), track(15, 20)], [[0, 1, 2]], id="to and fro"),
        pytest.param([track(0, 5), track(4, 9)], [[0], [1]], id="at the same time"),
        pytest.param([track(0, 5), track(8, 12, shot=1)], [[0], [1]], id="after a cut"),
        pytest.param([track(0, 5), track(5.1, 9, x=150.0)], [[0], [1]], id="too far away"),
        pytest.param([track(0, 5), track(1, 5), track(8, 9)], [[0], [1], [2]], id="twins"),
        pytest.param([track(0, 5), track(1, 1.6), track(8, 9)], [[0, 2], [1]], id="a reflection"),
    ],
)
def test_tracks_in_the_same_colours_are_linked_if_that_is_possible_and_clear(tracks, people):
    assert link_tracklets(dict(enumerate(tracks))) == people
