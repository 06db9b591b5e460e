"""Steps of people who do not walk like the textbook, and motions that are no walks."""

import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import scipy.stats
from puppet import filmed
from scipy.ndimage import gaussian_filter1d
from stepper import BONE_M, on_treadmill, stepping
from walks import find_all_walks, to_legs

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.motion.details import describe_doubts
from flowpose.motion.gait import compare_sides, find_walks
from flowpose.motion.measures import measure_motion
from flowpose.motion.page import _average_gait_cycles
from flowpose.motion.phases import estimate_phases
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import build_tables, compute_totals
from flowpose.viz.palette import SIDE_COLOURS

LOWER_LEGS = np.array([WITH_FEET.sides(name) for name in ("knee", "ankle", "heel", "toe")])
GAITS = {
    "shuffling": {"lengths": (0.12, 0.12), "times": (0.4, 0.4), "lift": 0.01},
    "slow": {"lengths": (0.3, 0.3), "times": (1.6, 1.6)},
    "limping": {"lengths": (0.55, 0.25), "times": (0.8, 0.5)},
    "step-to": {"lengths": (0.4, 0), "times": (0.8, 0.8)},
    "crouched": {"lengths": (0.4, 0.4), "hips": 0.62},
    "upstairs": {"lengths": (0.28, 0.28), "way": (1, 0.6, 0), "hips": 0.68},
    "downstairs": {"lengths": (0.28, 0.28), "way": (1, -0.6, 0), "hips": 0.68},
    "backward": {"lengths": (0.4, 0.4), "way": (-1, 0, 0)},
    "sideways": {"lengths": (0.3, 0), "way": (0, 0, 1)},
}


def with_errors(joints):
    """Each joint wanders by 6 mm, and the whole person by 1 cm."""
    noise = np.random.default_rng(0).standard_normal((2, *joints.shape))
    return joints + gaussian_filter1d(0.02 * noise[0] + 0.035 * noise[1, :, :1], 3, axis=0)


def from_the_side(joints, time):
    return filmed((on_treadmill(joints, time) - [0, 0.9, 0]) * [1, -1, -1], time)


@pytest.mark.parametrize("name", GAITS)
def test_all_steps_are_found_and_explain_the_speed(name):
    gait = {"times": (0.6, 0.6)} | GAITS[name]
    joints, time = stepping(**gait)
    (walk,) = find_all_walks(with_errors(joints), time)
    steps = pd.DataFrame(walk.steps)
    # A foot that ends on a higher stair, and never carries the body, looks as if it were held up.
    assert steps["side"].tolist() == (["right", "left"] * 4)[: 7 if name == "upstairs" else 8]
    assert (walk.running, walk.ground_moves) == (False, False)
    assert walk.cadence == pytest.approx(120 / sum(gait["times"]), rel=0.03)
    assert walk.speed == pytest.approx(sum(gait["lengths"]) / sum(gait["times"]), rel=0.1)
    sides = steps.groupby("side").median().loc[["right", "left"]]
    np.testing.assert_allclose(sides["duration"], gait["times"], atol=0.06)
    # Sideways, the feet start 0.2 m apart in the direction of travel.
    offsets = [0.2, -0.2] if name == "sideways" else 0
    np.testing.assert_allclose(sides["length"] - offsets, gait["lengths"], atol=0.05)


def test_a_knee_that_never_bends_makes_steps():
    joints, time = stepping((0.45, 0.45))
    hip, knee, ankle = (WITH_FEET.index[f"r_{name}"] for name in ("hip", "knee", "ankle"))
    leg = joints[:, ankle] - joints[:, hip]
    joints[:, knee] = joints[:, hip] + BONE_M * leg / np.linalg.norm(leg, axis=1, keepdims=True)
    (walk,) = find_all_walks(joints, time)
    assert (len(walk.steps), walk.speed) == (8, pytest.approx(0.75, rel=0.05))


def test_a_walk_goes_on_around_a_corner():
    joints, time = stepping(n=12)
    # Bend the floor into a half circle.
    angle = np.pi * joints[..., 0] / 6
    radius = 6 / np.pi - joints[..., 2]
    joints[..., 0], joints[..., 2] = radius * np.sin(angle), -radius * np.cos(angle)
    (walk,) = find_all_walks(joints, time)
    assert (len(walk.steps), walk.speed) == (12, pytest.approx(0.5 / 0.6, rel=0.05))


@pytest.mark.parametrize("treadmill", [False, True])
def test_the_swings_are_those_of_the_footprints(treadmill):
    joints, time = stepping()
    in_air = joints[:, WITH_FEET.sides("ankle"), 1] - 0.08
    legs = to_legs(on_treadmill(joints, time) if treadmill else joints, time)
    (swings,) = estimate_phases(legs).find_bouts()
    swinging = np.zeros(in_air.shape, bool)
    for swing in swings:
        swinging[:, swing.leg] |= (time > swing.toe_off) & (time < swing.strike)
    assert not swinging[in_air < 1e-9].any() and swinging[in_air > 0.03].all()


@pytest.mark.parametrize("lift", [0.1, 0.4])
def test_marching_on_the_spot_has_steps_but_no_speed(lift):
    joints, time = stepping((0, 0), lift=lift)
    # A raised foot is also ahead of the other one.
    feet = [i for name in ("ankle", "heel", "toe") for i in WITH_FEET.sides(name)]
    joints[:, feet, 0] += 0.7 * (joints[:, feet, 1] - joints[0, feet, 1])
    (walk,) = find_all_walks(with_errors(joints), time)
    assert (len(walk.steps), walk.cadence) == (8, pytest.approx(100, abs=3))
    assert np.isnan([walk.speed, *(step.length for step in walk.steps)]).all()
    assert not walk.ground_moves


def test_running_on_the_spot_is_steps_and_nothing_else():
    joints, time = stepping((0, 0), (0.33, 0.33), n=20, lift=0.2)
    motion = measure_motion(from_the_side(with_errors(joints), time))
    assert re.fullmatch(
        r"20 steps on the spot: 18[123] per minute\.", describe_motion(motion).summary[0]
    )
    assert (motion.repetitions, motion.doubts, motion.uncounted) == ([], [], [])


def test_slow_low_steps_on_the_spot_are_no_exercise_and_are_not_lost():
    motion = measure_motion(from_the_side(*stepping((0, 0), (0.85, 0.85), n=20, lift=0.05)))
    assert describe_motion(motion).summary[0] == "20 steps on the spot: 71 per minute."


@pytest.mark.parametrize(("period", "hop"), [(1.0, 0.04), (1.3, 0.05), (0.8, 0.1)])
def test_jumping_jacks_are_repetitions_and_no_steps(period, hop):
    time = np.arange(round(30 * (8 * period + 1))) / 30
    spread = np.sin(np.pi * np.clip((time - 0.5) / period, 0, 8))[:, None] ** 2
    joints = stepping(hips=0.8)[0][:1].repeat(len(time), axis=0)
    joints[:, LOWER_LEGS, 2] += spread[..., None] * np.outer([0.15, 0.3, 0.3, 0.3], [1, -1])
    joints[..., 1] += hop * np.sin(np.pi * spread)
    motion = measure_motion(from_the_side(joints, time))
    assert (motion.walks, len(motion.repetitions), motion.doubts) == ([], 8, [])


@pytest.mark.parametrize("length", [0.09, 0.25])
def test_shuffling_feet_that_are_drawn_together_do_not_move_the_ground(length):
    joints, time = stepping((length, length), (0.42, 0.42), n=24, lift=0.01)
    joints[:, LOWER_LEGS, 0] += 0.2 * (joints[:, LOWER_LEGS[:, ::-1], 0] - joints[:, LOWER_LEGS, 0])
    (walk,) = find_all_walks(joints, time)
    assert (len(walk.steps), walk.ground_moves) == (24, False)
    assert (walk.cadence, walk.speed) == pytest.approx((60 / 0.42, length / 0.42), rel=0.04)


@pytest.mark.parametrize("n_exchanged", [1, 2, 3])
def test_legs_that_exchange_their_names_gradually_neither_cut_a_walk_nor_delay_a_step(n_exchanged):
    joints, time = stepping(n=12)
    (true,) = find_all_walks(joints, time)
    # The legs pass each other in the middle of the fourth swing. The change takes six frames.
    start, end = 2.475, 2.475 + 0.6 * n_exchanged
    share = np.interp(time, [start - 0.1, start + 0.1, end - 0.1, end + 0.1], [0, 1, 1, 0])
    others = joints[:, LOWER_LEGS[:, ::-1], :2] - joints[:, LOWER_LEGS, :2]
    joints[:, LOWER_LEGS, :2] += share[:, None, None, None] * others
    (walk,) = find_all_walks(joints, time)
    steps, true_steps = pd.DataFrame(walk.steps), pd.DataFrame(true.steps)
    assert steps["side"].tolist() == ["right", "left"] * 6
    np.testing.assert_allclose(steps[["time", "length"]], true_steps[["time", "length"]], atol=0.04)
    assert steps["is_steady"].sum() == true_steps["is_steady"].sum() - n_exchanged - 1


def test_a_missed_step_does_not_exchange_the_sides_of_a_long_walk():
    joints, time = stepping(n=60)
    legs = to_legs(joints, time)
    (swings,) = estimate_phases(legs).find_bouts()
    del swings[25]
    (walk,) = find_walks([swings], legs, legs.ankles)
    assert [step.side[0] for step in walk.steps] == ["rl"[swing.leg] for swing in swings]


def test_the_steps_that_start_and_stop_a_walk_are_no_limp():
    """The left foot makes the slow second step, and the short last one."""
    lengths, times = (0.35, 0.45, 0.6, 0.6, 0.6, 0.6, 0.6, 0.1), (0.8, 0.75, *[0.55] * 5, 0.8)
    motion = measure_motion(from_the_side(*stepping(lengths, times)))
    assert [step.is_steady for step in motion.walks[0].steps] == [False] * 2 + [True] * 5 + [False]
    sides = build_tables(motion)["sides"].set_index("side")
    np.testing.assert_allclose(sides[["step time (s)", "step length (m)"]], [[0.55, 0.6]] * 2, 0.05)
    totals = compute_totals(motion)
    assert np.isnan([totals[f"step {name} asymmetry (%)"] for name in ("time", "length")]).all()
    assert any("differ by less than the uncertainty" in s for s in describe_motion(motion).details)


def test_an_asymmetry_must_exceed_the_scatter_of_the_steps_and_the_bias():
    steady, scattered = np.array([-0.01, 0, 0.01]), np.array([-0.1, 0, 0.1])
    sides = compare_sides(0.55 + scattered, 0.45 + scattered, bias=0.0)
    interval = scipy.stats.ttest_ind(0.55 + scattered, 0.45 + scattered).confidence_interval()
    assert (sides.index, sides.uncertainty) == pytest.approx((20, 100 * np.ptp(interval)))
    assert not sides.is_significant
    assert compare_sides(0.55 + steady, 0.45 + steady, bias=0.04).is_significant
    assert not compare_sides(0.55 + steady, 0.45 + steady, bias=0.1).is_significant
    assert not compare_sides(np.array([0.9]), 0.45 + steady, bias=0.0).is_significant


def test_walking_lunges_hops_and_crawling_are_no_walks():
    joints, time = stepping((0.8, 0.8), (1.5, 1.5))
    above_knees = [i for i, name in enumerate(WITH_FEET.joints) if i < 14 and "ankle" not in name]
    joints[:, above_knees, 1] -= 0.35 * np.cos(np.pi * (time[:, None] - 0.5) / 1.5) ** 2
    assert find_all_walks(joints, time) == []

    joints, time = stepping((0.5, 0.5))
    hops = joints[:1] + (joints[:, :1] - joints[:1, :1])
    assert find_all_walks(with_errors(hops), time) == []
    assert find_all_walks(*stepping((0.3, 0.3), hips=0.4)) == []


def test_a_limp_is_reported_for_each_side():
    motion = measure_motion(from_the_side(*stepping((0.5, 0.3), (0.75, 0.5), n=10)))
    sides = build_tables(motion)["sides"].set_index("side")
    assert sides["steps"].to_dict() == {"right": 5, "left": 5}
    np.testing.assert_allclose(sides["step length (m)"], [0.5, 0.3], atol=0.02)
    totals = compute_totals(motion)
    assert totals["step length asymmetry (%)"] == pytest.approx(50, abs=5)
    # The slower swing is taken to end a little earlier. So this is less than the true 40 %.
    assert totals["step time asymmetry (%)"] == pytest.approx(35, abs=5)
    # The left foot stands for longer, while the right one makes its slow swing.
    assert totals["contact time asymmetry (%)"] == pytest.approx(-24, abs=8)
    assert describe_motion(motion).summary[1].startswith("Right and left differ: step time 0.7")


def test_steps_count_only_in_frames_with_an_estimate():
    pose = from_the_side(*stepping(n=14))
    time = pose.header.time
    # Away for three steps, and missed in two single frames.
    estimated = ((time < 3.5) | (time > 5.3)) & ~np.isin(np.arange(len(time)), [40, 200])
    motion = measure_motion(replace(pose, estimated=estimated))
    first, second = motion.walks
    assert (len(first.steps), len(second.steps)) == (5, 6)
    assert first.steps[-1].time < 3.5 and second.steps[0].time > 5.3
    assert np.isnan(second.steps[0].duration)
    assert describe_doubts(motion.doubts, "steps") == (
        "the feet are not seen, so there may be more (3.5 to 5.3 s)"
    )


def test_the_page_has_the_mean_gait_cycle():
    motion = measure_motion(from_the_side(*stepping(n=10)))
    # The right knee is at 0 at each strike, and rises steadily to the next.
    strikes = [step.time for step in motion.walks[0].steps[::2]]
    cycle = np.interp(motion.time, strikes, range(5))
    motion.angles["right knee flexion"] = 50 * (cycle % 1) + 4 * (cycle // 1 % 2)
    motion.angles["left knee flexion"][:] = np.nan
    cycles = _average_gait_cycles(motion)
    assert list(cycles) == ["Hip flexion", "Knee flexion", "Ankle dorsiflexion"]
    assert list(cycles["Knee flexion"]) == [SIDE_COLOURS["right"]]
    knee = cycles["Knee flexion"][SIDE_COLOURS["right"]]
    assert (knee["count"], knee["mean"][25], knee["deviation"][25]) == (4, 27, 2)
    assert 62 < knee["toeOff"] < 72
