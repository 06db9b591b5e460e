"""Revolutions, and the angles at the turning points of a cycle."""

import numpy as np
import pytest
from puppet import BONE_M, filmed, puppet

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.motion.measures import measure_motion
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import build_tables, compute_totals


def pedalling(revolutions):
    """The joints for each position of cranks of 0.17 m. The knees go from 25 to 110 degrees."""
    crank = 2 * np.pi * (revolutions[:, None] + [0, 0.5])
    ahead, below = 0.2 + 0.17 * np.sin(crank), 0.62 - 0.17 * np.cos(crank)
    half_flexion = np.degrees(np.arccos(np.hypot(ahead, below) / (2 * BONE_M)))
    return puppet(np.degrees(np.arctan2(ahead, below)) + half_flexion, 2 * half_flexion)


def get_turning_points(motion):
    return build_tables(motion)["turning points"].set_index("angle")


@pytest.mark.parametrize(
    ("period", "fps", "phase"), [(0.5, 30, 0), (0.8, 15, 0.15), (0.8, 15, 0.4), (-2, 15, 0.25)]
)
def test_three_turns_of_the_pedals_count_as_three(period, fps, phase):
    time = np.arange(round(3 * abs(period) * fps)) / fps
    motion = measure_motion(filmed(pedalling(phase + time / period), time))
    totals = compute_totals(motion)
    assert (totals["repetitions"], totals["steps"], motion.doubts) == (3, 0, [])
    assert totals["period (s)"] == pytest.approx(abs(period), abs=0.6 / fps)
    knee = get_turning_points(motion).loc["left knee flexion"]
    assert knee.tolist() == pytest.approx([24.1, 110.1], abs=2.5)


def test_a_pause_and_a_hidden_leg_do_not_change_the_revolutions():
    time = np.arange(150) / 15
    joints = pedalling(np.interp(time, [0, 3, 7, 10], [0, 3, 3, 7]))
    confidence = np.ones(joints.shape[:2])
    confidence[:, [WITH_FEET.index[name] for name in ("l_knee", "l_ankle")]] = 0.2
    motion = measure_motion(filmed(joints, time, confidence))
    assert [repetition.side for repetition in motion.repetitions] == ["right"] * 7
    assert not any("left" in name for name in get_turning_points(motion).index)


def test_turning_points_are_means_of_the_angles_that_take_part():
    time = np.arange(121) / 30
    deep = np.sin(np.pi * time[:, None] / 2) ** 2 * np.where(time < 2, 1, 0.8)[:, None] * [1, 1]
    motion = measure_motion(filmed(puppet(10 + 60 * deep, 20 + 80 * deep), time))
    table = get_turning_points(motion)
    assert len(table) == 4
    assert table.loc["right knee flexion"].tolist() == pytest.approx([20, 92], abs=0.5)
    assert table.loc["right hip flexion"].tolist() == pytest.approx([10, 64], abs=0.5)
    assert "knee flexion 20 to 92" in describe_motion(motion).details[1]


@pytest.mark.parametrize(
    ("times", "turns", "expected"),
    [([0, 3, 5, 6.6, 8, 9.6], [0, 3, 3, 4.6, 4.6, 6.2], 7), ([0, 7, 8.4, 10], [0, 7, 7, 8.6], 9)],
)
def test_short_bursts_of_pedalling_count_beside_a_long_one(times, turns, expected):
    time = np.arange(150) / 15
    motion = measure_motion(filmed(pedalling(np.interp(time, times, turns)), time))
    assert len(motion.repetitions) == expected
