from itertools import chain

import numpy as np
import pytest

from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.geometry.skeletons import (
    HUMAN36M_17,
    LIMB_GROUPS,
    MEDIAPIPE_33,
    METRO_14,
    MIRRORED,
    convert_confidence,
    convert_joints,
    find_sources,
)
from flowpose.labels.datasets.h36m_labels import H36M_32


@pytest.mark.parametrize(
    ("source", "joints"),
    [
        (H36M_32, [3, 2, 1, 6, 7, 8, 27, 26, 25, 17, 18, 19, 13, 15]),
        (HUMAN36M_17, [3, 2, 1, 4, 5, 6, 16, 15, 14, 11, 12, 13, 8, 10]),
        (DCPOSE_17, [16, 14, (), (), 13, 15, 10, 8, 6, 5, 7, 9, (), ()]),
        (MEDIAPIPE_33, [28, 26, 24, 23, 25, 27, 16, 14, 12, 11, 13, 15, (11, 12), (7, 8)]),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_metro_joints_come_from_the_published_indices(source, joints):
    expected = tuple(joint if isinstance(joint, tuple) else (joint,) for joint in joints)
    assert find_sources(source, METRO_14) == expected


def test_convert_takes_joints_by_name_and_midpoints(rng):
    points = rng.normal(size=(4, 33, 3))
    converted = convert_joints(points, MEDIAPIPE_33, METRO_14)
    assert converted.shape == (4, 14, 3)
    np.testing.assert_array_equal(converted[:, 0], points[:, 28])
    np.testing.assert_allclose(converted[:, 13], (points[:, 7] + points[:, 8]) / 2)


def test_convert_gives_nan_for_joints_that_the_source_lacks(rng):
    converted = convert_joints(rng.normal(size=(17, 2)), DCPOSE_17, METRO_14)
    assert np.flatnonzero(np.isnan(converted).any(-1)).tolist() == [2, 3, 12, 13]


def test_a_midpoint_has_the_lower_confidence_of_its_ends():
    confidence = np.linspace(0.1, 0.9, 33)
    assert convert_confidence(confidence, MEDIAPIPE_33, METRO_14)[12] == confidence[11]
    assert convert_confidence(confidence[::-1], MEDIAPIPE_33, METRO_14)[12] == confidence[::-1][12]
    converted = convert_confidence(confidence[:17], DCPOSE_17, METRO_14)
    assert converted[[2, 3, 12, 13]].tolist() == [0] * 4


def test_mirrored_joints_are_those_of_the_other_side():
    mirrored = [METRO_14.joints[joint] for joint in MIRRORED]
    assert mirrored[:3] == ["l_ankle", "l_knee", "l_hip"] and mirrored[12:] == ["neck", "head"]
    assert [MIRRORED[joint] for joint in MIRRORED] == list(range(14))
    sided = [joint for joint in range(14) if MIRRORED[joint] != joint]
    assert sorted(chain(*LIMB_GROUPS.values())) == sided
