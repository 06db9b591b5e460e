"""Repetitions of a doll and of captured people, and what the summary says about them."""

import runpy
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from puppet import filmed, puppet

from flowpose.geometry.skeletons import ANKLES, HIPS, WITH_FEET
from flowpose.kinematics.measures import measure_motion
from flowpose.kinematics.motion_summary import describe_motion
from flowpose.kinematics.motion_tables import compute_totals
from flowpose.kinematics.repetitions import find_exercises

ROOT = Path(__file__).parents[3]
FPS = 15


def ease(*postures, times=None):
    """A value that goes smoothly from posture to posture; by default, one a second."""
    times = np.arange(len(postures)) if times is None else times
    phase = np.interp(np.arange(0, times[-1] + 1e-6, 1 / FPS), times, range(len(times)))
    eased = np.floor(phase) + np.sin(np.pi / 2 * (phase % 1)) ** 2
    return np.interp(eased, range(len(postures)), postures)


def doll(knee=0.0, lean=0.0, shoulders=(0.0, 0.0), elbows=(0.0, 0.0), ankle=0.0):
    """A squatting person with the axes of `puppet`. Angles are in degrees, the right one first."""
    knee, lean, ankle, *arms = np.broadcast_arrays(knee, lean, ankle, *shoulders, *elbows)
    joints = puppet(np.outer(knee, [0.72, 0.72]), knee[:, None], (0.28 * knee + ankle)[:, None])
    index = WITH_FEET.index

    def down(degrees):
        return np.column_stack([np.sin(np.radians(degrees)), np.cos(np.radians(degrees)), 0 * knee])

    trunk = -0.5 * down(-lean)
    joints[:, index["neck"]], joints[:, index["head"]] = trunk, 1.4 * trunk
    for side, shoulder, elbow in zip("rl", arms[:2], arms[2:], strict=True):
        start = trunk + 2 * joints[:, index[f"{side}_hip"]]
        arm = np.cumsum([start, 0.3 * down(shoulder), 0.25 * down(shoulder + elbow)], axis=0)
        for name, position in zip(("shoulder", "elbow", "wrist"), arm, strict=True):
            joints[:, index[f"{side}_{name}"]] = position
    return joints - joints[:, ANKLES].mean(1, keepdims=True) + [0, 0.8, 0]


def find(joints):
    """The exercises of a doll whose joints jitter by 5 mm."""
    joints = joints * [1, -1, -1] + np.random.default_rng(0).normal(0, 0.005, joints.shape)
    return find_exercises(joints, np.arange(len(joints)) / FPS, np.ones(joints.shape[:2], bool))


def peak_times(joints):
    exercises = find(joints)
    return [r.peak_frame / FPS for r in exercises[0].repetitions] if exercises else []


def measure(joints, confidence=1.0):
    return measure_motion(filmed(joints, np.arange(len(joints)) / FPS, confidence))


SQUATS = {
    "regular": ([0, 90, 0, 90, 0, 90, 0], [1, 3, 5]),
    "only two": ([0, 90, 0, 90, 0], [1, 3]),
    "a pause": ([0, 90, *[0] * 10, 90, 0, 90, 0], [1, 12, 14]),
    "tiring": ([0, 110, 0, 95, 10, 75, 10, 60, 0, 45, 0, 38, 0], [1, 3, 5, 7, 9, 11]),
    "wobbling": ([0, 90, 60, 80, 0, 30, 0, 90, 0, 90, 0], [1, 7, 9]),
    "from a chair": ([90, 0, 90, 90, 90, 90, 0, 90], [1, 6]),
    "ends standing": ([90, 0, 90, 0, 90, 0], [1, 3, 5]),
    "ends crouched": ([0, 90, 0, 90, 0, 90], [1, 3]),
    "begins crouched": ([90, *[0, 0, 0, 90] * 3, 0], [4, 8, 12]),
    "begins and ends on the way": ([35, 0, 90, 0, 90, 0, 90, 0, 35], [2, 4, 6]),
    "small": ([0, 30] * 6 + [0], [1, 3, 5, 7, 9, 11]),
    "once": ([0, 90, 0], []),
    "swaying": ([0, 12] * 6 + [0], []),
    "still": ([0, 0], []),
}


@pytest.mark.parametrize(("knees", "peaks"), SQUATS.values(), ids=SQUATS)
def test_squats_are_counted(knees, peaks):
    assert peak_times(doll(ease(*knees))) == pytest.approx(peaks, abs=0.2)


def test_squats_that_slow_down_are_counted_and_timed():
    durations = np.array([1.2, 1.4, 1.6, 3.0, 4.4])
    times = np.cumsum([0, *np.repeat(durations / 2, 2)])
    (exercise,) = find(doll(ease(*[0, 90] * 5, 0, times=times)))
    # A cosine is above a tenth of its range for 80 % of the time.
    assert [r.end - r.start for r in exercise.repetitions] == pytest.approx(
        0.8 * durations, abs=0.15
    )


def test_holding_the_peak_does_not_make_it_the_rest():
    (exercise,) = find(doll(shoulders=(ease(*[0, 90, 90, 90] * 3, 0), 0)))
    assert [r.start for r in exercise.repetitions] == pytest.approx([0.2, 4.2, 8.2], abs=0.1)


def test_pull_ups_from_the_top_have_their_peaks_at_the_top():
    up = ease(*[1, 0, 0] * 3, 1, 0, times=[0, 0.8, 1, 2, 3, 3.2, 4.2, 5.2, 5.4, 6.4, 7.4])
    joints = doll(shoulders=[165 - 120 * up] * 2, elbows=[120 * up] * 2)
    joints -= joints[:, WITH_FEET.sides("wrist")].mean(1, keepdims=True)
    assert peak_times(joints) == pytest.approx([2, 4.2, 6.4], abs=0.15)
    assert len(peak_times(joints[: round(6.4 * FPS) + 1])) == 3


@pytest.mark.parametrize(
    ("right", "left", "words", "other_side"),
    [
        ([0, 1] * 6, [0, 1] * 6, "the arms:", 0),
        ([0, 1] * 6, [0, 0] * 6, "the right arm:", 0),
        ([0, 1, 0, 0] * 3, [0, 0, 0, 1] * 3, "the arms (3 right, 3 left):", 3),
        ([0, 1] * 2 + [0, 0] * 4, [0, 0] * 2 + [0, 1] * 4, "the arms (2 right, 4 left):", 2),
    ],
    ids=["together", "one side", "alternately", "one after the other"],
)
def test_six_curls_are_six_whichever_side_makes_them(right, left, words, other_side):
    motion = measure(doll(elbows=(120 * ease(*right, 0), 120 * ease(*left, 0))))
    assert describe_motion(motion)[1].startswith(f"6 repetitions of {words} one every 2.00 s")
    assert compute_totals(motion)["repetitions of the other side"] == other_side


def test_knees_that_are_lifted_in_turn_are_repetitions_and_no_steps():
    lifts = 80 * np.column_stack([ease(*[0, 1, 0, 0] * 3, 0), ease(*[0, 0, 0, 1] * 3, 0)])
    motion = measure(puppet(lifts, lifts))
    assert (len(motion.repetitions), motion.walks) == (6, [])


def test_waving_does_not_change_the_number_of_squats():
    knee = ease(*[0, 90] * 4, 0)
    waving = 60 + 45 * np.sin(2 * np.pi * np.arange(len(knee)) / FPS / 0.7)
    joints = doll(knee, shoulders=(90, 90), elbows=(waving, waving))
    assert peak_times(joints) == pytest.approx([1, 3, 5, 7], abs=0.2)


def test_lifting_weights_from_the_floor_twice_does_not_hide_the_curls():
    knee, elbow = ease(0, 90, *[0] * 17, 90, 0), ease(0, 0, *[0, 120] * 8, 0, 0, 0)
    exercises = find(doll(knee, elbows=(elbow, elbow)))
    assert (exercises[0].part, len(exercises[0].repetitions)) == ("arm", 8)


def test_the_idle_hand_may_scratch_the_head():
    raises, scratch = ease(*[0, 90] * 4, 0), ease(0, 0, 0, 0, 1, 0, 0, 0, 0)
    joints = doll(shoulders=(raises, 20 * scratch), elbows=(0, 150 * scratch))
    assert peak_times(joints) == pytest.approx([1, 3, 5, 7], abs=0.2)


def test_different_motions_are_no_repetitions():
    assert not find(doll(shoulders=(ease(0, 150, 0, -50, 0), 0), elbows=(ease(0, 0, 0, 120, 0), 0)))


def test_heel_raises_and_bows_are_counted_by_their_parts():
    motion = ease(*[0, 1] * 5, 0)
    for part, joints in (("foot", doll(ankle=-30 * motion)), ("trunk", doll(lean=50 * motion))):
        assert [(e.part, len(e.repetitions)) for e in find(joints)] == [(part, 5)]


def test_a_person_may_lie_on_the_side_or_turn_round():
    joints = doll(shoulders=(ease(*[0, 90] * 4, 0), 0))
    joints -= joints[:, HIPS].mean(1, keepdims=True)
    assert len(peak_times(joints[..., [0, 2, 1]] * [1, -1, 1])) == 4
    turned = (joints[..., 0] + 1j * joints[..., 2]) * np.exp(
        1j * ease(0, 0, np.pi, np.pi, times=[0, 3, 5, 8])[:, None]
    )
    assert len(peak_times(np.dstack([turned.real, joints[..., 1], turned.imag]))) == 4


def test_the_summary_names_what_is_not_counted():
    """The person picks up a weight, squats five times and once too little, then curls it."""
    knee = ease(0, 60, *[0, 90] * 3, 0, 30, *[0, 90] * 2, *[0] * 9)
    lean, elbow = ease(0, 95, *[0] * 21), ease(*[0] * 16, *[0, 110] * 3, 0)
    _, counted, left_out, *_ = describe_motion(measure(doll(knee, lean, elbows=(elbow, 0))))
    assert counted.startswith("5 repetitions of the legs")
    assert left_out == (
        "Not counted: 1 incomplete motion (at 9.0 s); 1 different motion (at 1.0 s); "
        "another exercise from 16.2 to 21.8 s, with 3 repetitions of the right arm."
    )


def test_a_second_exercise_of_the_same_arm_is_not_added():
    shoulder, elbow = ease(*[0, -60] * 5, *[0] * 9), ease(*[0] * 12, *[0, 80] * 3, 0)
    exercises = find(doll(shoulders=(shoulder, 0), elbows=(elbow, 0)))
    assert [len(exercise.repetitions) for exercise in exercises] == [5, 3]


def test_thighs_will_do_if_the_ankles_are_hidden():
    joints = doll(ease(*[0, 90] * 3, 0))
    confidence = np.ones(joints.shape[:2])
    confidence[:, ANKLES] = 0
    joints[:, ANKLES] = joints[0, ANKLES]
    assert len(measure(joints, confidence).repetitions) == 3


def test_repetitions_around_an_absence_count_together_and_the_summary_says_when_it_was():
    joints = doll(ease(0, *[0, 90] * 7, 0))
    time = np.arange(len(joints)) / FPS
    pose = filmed(joints, time)
    header = replace(pose.header, video=replace(pose.header.video, n_frames=20 * FPS))
    estimated = (time >= 1) & ((time < 5.2) | (time >= 11))
    motion = measure_motion(replace(pose, header=header, estimated=estimated))
    assert describe_motion(motion)[:3] == [
        "This covers 1.0 to 15.1 s of the video's 20.0 s. "
        "The person is not seen from 5.2 to 11.0 s.",
        "4 repetitions of the legs: one every 2.00 s (30 per minute).",
        "There may be more, because the leg was not seen for a while.",
    ]
    assert list(compute_totals(motion).values())[-4:] == pytest.approx([1, 15 + 1 / FPS, 20, 5.8])


def test_captured_exercises_with_noise_have_ten_repetitions():
    count = runpy.run_path(str(ROOT / "benchmarks/count_repetitions.py"))["count"]
    recordings = np.load(ROOT / "resources/mocap/exercises.npz")
    counts = {name: count(name, recordings[name], n_views=1) for name in recordings}
    assert counts == {name: [10] for name in recordings} and len(counts) == 4
