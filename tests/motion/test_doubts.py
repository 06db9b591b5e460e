"""The checks of the steps, given counts that are wrong on purpose, and how a count is marked."""

import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from puppet import filmed
from stepper import on_treadmill, stepping
from true_steps import find_true_bouts
from walks import find_all_walks, to_legs

from flowpose.geometry.skeletons import ANKLES
from flowpose.motion.coverage import Coverage
from flowpose.motion.doubts import check_steps
from flowpose.motion.gait import find_walks
from flowpose.motion.measures import measure_motion
from flowpose.motion.periodicity import find_period
from flowpose.motion.report import write_motion, write_motion_overview
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import compute_totals


@pytest.fixture(scope="module")
def walking():
    """Twenty steps: the legs, and the walk that is found in them."""
    joints, time = stepping(n=20)
    return to_legs(joints, time), *find_all_walks(joints, time)


def find_doubts(legs, walks, readings=()):
    seen = np.ones(len(legs.time), bool)
    edges = np.pad(legs.time, (1, 2), "edge")
    coverage = Coverage(edges, float(legs.time[-1]), seen, ~seen, ~seen)
    return check_steps(walks, list(readings), [], legs, coverage, 2 * seen)


def find_reasons(legs, walks, readings=()):
    return {doubt.reason for doubt in find_doubts(legs, walks, readings)}


def test_a_right_count_is_not_doubted(walking):
    legs, walk = walking
    assert not find_reasons(legs, [walk], [[walk], [walk]])


def test_every_other_step_does_not_have_the_period_of_the_legs(walking):
    legs, walk = walking
    half = replace(walk, steps=walk.steps[::2])
    assert find_reasons(legs, [half]) == {"the steps do not have the period of the legs"}


def test_missing_steps_make_a_stride_long_and_slow(walking):
    legs, walk = walking
    assert find_reasons(legs, [replace(walk, steps=walk.steps[:9] + walk.steps[11:])]) >= {
        "a stride covers much more distance than those around it",
        "a stride takes much more or less time than those around it",
    }


@pytest.mark.parametrize(("step_s", "n_walks"), [(0.6, 1), (2.0, 0)])
def test_steps_of_one_foot_alone_are_doubted_or_dropped_if_slow(step_s, n_walks):
    joints, time = stepping(times=(step_s, step_s), n=4)
    legs = to_legs(joints, time)
    (swings,) = find_true_bouts(joints)
    assert len(find_walks([swings], legs, legs.ankles)) == 1
    walks = find_walks([[replace(swing, leg=0) for swing in swings]], legs, legs.ankles)
    assert len(walks) == n_walks
    assert ("the same foot seems to make all steps" in find_reasons(legs, walks)) == bool(walks)


def test_the_hips_do_not_travel_without_steps(walking):
    legs, walk = walking
    first_half = replace(walk, steps=walk.steps[:10], frames=slice(0, 190))
    (doubt,) = find_doubts(legs, [first_half])
    assert doubt.reason == "the person travels, but no steps are found"
    assert (doubt.start, doubt.end, doubt.error) == pytest.approx((6.3, 12.3, 8), abs=0.7)


@pytest.mark.parametrize(("n_unclear", "is_marked"), [(2, False), (4, True)])
def test_unclear_steps_matter_if_they_are_more_than_a_tenth(walking, n_unclear, is_marked):
    legs, walk = walking
    other = replace(walk, steps=walk.steps[:-n_unclear])
    assert bool(find_reasons(legs, [walk], [[other]])) == is_marked
    unsure = [replace(step, probability=0.0) for step in walk.steps[-n_unclear:]]
    assert bool(find_reasons(legs, [replace(walk, steps=other.steps + unsure)])) == is_marked


def test_the_period_is_not_a_multiple_and_noise_has_none(rng):
    time = np.arange(300) / 30
    wave = np.sin(2 * np.pi * time / 0.8) + 0.3 * np.sin(2 * np.pi * time / 1.6) + time / 2
    assert find_period(wave[:, None], time) == pytest.approx(0.8, abs=0.02)
    assert np.isnan(find_period(rng.normal(size=(300, 3)), time))


def test_summary_and_csv_files_mark_a_count_with_seconds_and_reason(tmp_path):
    """The feet go behind a desk after 3 s."""
    joints, time = stepping((0.3, 0.3), n=12)
    confidence = np.ones(joints.shape[:2])
    confidence[90:, ANKLES] = 0.1
    motion = measure_motion(filmed((joints - [1.3, 0.9, 0]) * [1, -1, -1], time, confidence))
    summary, details = describe_motion(motion)
    # More steps are missing than were counted.
    assert summary[0].startswith("An unknown number of steps: ")
    (sentence,) = (line for line in details if line.endswith("8.0 s).") and "; " in line)
    reason = sentence.removeprefix("The number of steps is uncertain: ").removesuffix(".")
    assert re.fullmatch(
        r"the person travels, but no steps are found \(3\.[45] to 7\.7 s\); "
        r"the feet are not seen, so there may be more \(3\.5 to 8\.0 s\)",
        reason,
    )

    write_motion(tmp_path / "a.csv", tmp_path / "a.md", motion, "a")
    summary = pd.read_csv(tmp_path / "a.csv").query("section == 'summary'").set_index("quantity")
    assert summary["uncertain"].dropna().to_dict() == {"steps": reason}
    assert summary["value"][["steps uncertain", "repetitions uncertain"]].tolist() == [1, 0]
    write_motion_overview(tmp_path / "b.csv", tmp_path / "b.md", {"a": tmp_path / "a.csv"}, "b")
    assert pd.read_csv(tmp_path / "b.csv")["steps uncertain"].tolist() == [1]


def test_a_track_that_ends_among_other_people_leaves_the_count_open():
    joints, time = stepping()
    pose = filmed((on_treadmill(joints, time) - [0, 0.9, 0]) * [1, -1, -1], time)
    assert not measure_motion(pose).doubts
    motion = measure_motion(replace(pose, ends_at_crossing=True))
    assert (
        "The track ends at 5.6 s, because the person cannot be distinguished"
        in motion.coverage.describe()
    )
    totals = compute_totals(motion)
    assert (totals["steps uncertain"], totals["repetitions uncertain"]) == (1, 0)
    still = filmed(joints[:1].repeat(len(time), axis=0) * [1, -1, -1] + [0, 0.9, 0], time)
    doubts = measure_motion(replace(still, ends_at_crossing=True)).doubts
    assert {doubt.count for doubt in doubts} == {"repetitions", "steps", "jumps"}


def film_treadmill(hidden, after_s):
    """Twenty steps, of which the detector is unsure about some joints after a while."""
    joints, time = stepping(n=20)
    confidence = np.ones(joints.shape[:2])
    confidence[round(30 * after_s) :, hidden] = 0.3
    joints = (on_treadmill(joints, time) - [0, 0.9, 0]) * [1, -1, -1]
    return measure_motion(filmed(joints, time, confidence))


def test_steps_with_one_guessed_foot_are_counted_and_marked():
    motion = film_treadmill(ANKLES[1], after_s=0)
    assert (compute_totals(motion)["steps"], motion.repetitions) == (20, [])
    assert [doubt.reason for doubt in motion.doubts] == ["one foot is only guessed"]


def test_strides_that_go_on_without_feet_are_no_sure_repetitions():
    reasons = {(doubt.count, doubt.reason) for doubt in film_treadmill(ANKLES, after_s=6).doubts}
    assert reasons >= {
        ("steps", "the feet are not seen, so there may be more"),
        ("repetitions", "the repetitions have the period of the steps next to them"),
    }
