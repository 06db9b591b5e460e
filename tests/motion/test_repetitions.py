"""Repetitions of a doll and of captured people, and what the summary says about them."""

from dataclasses import astuple, replace
from pathlib import Path

import numpy as np
import pytest
from check_counts import count
from puppet import filmed, puppet
from true_steps import Recording, to_joints

from flowpose.geometry.skeletons import ANKLES, HIPS, WITH_FEET
from flowpose.motion.body_parts import compute_body_parts
from flowpose.motion.measures import measure_motion
from flowpose.motion.repetitions import find_exercises
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import compute_totals

ROOT = Path(__file__).parents[2]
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
    time, visible = np.arange(len(joints)) / FPS, np.ones(joints.shape[:2], bool)
    return find_exercises(compute_body_parts(joints, time, visible), time)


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
    assert (
        describe_motion(motion).summary[0].startswith(f"6 repetitions of {words} one every 2.00 s")
    )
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
    summary, details = describe_motion(measure(doll(knee, lean, elbows=(elbow, 0))))
    assert summary[0].startswith("Perhaps 5 repetitions of the legs")
    assert summary[-1].startswith("A second exercise, from 16.2 s on, is not counted.")
    assert details[2] == (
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
    summary, details = describe_motion(motion)
    assert summary[0] == "An unknown number of repetitions of the legs: one every 2.00 s."
    assert details[:2] == [
        "This covers 1.0 to 15.1 s of the video's 20.0 s. "
        "The setting frames selects only 0.0 to 15.1 s. The person is not found before 1.0 s. "
        "The person is not seen from 5.2 to 11.0 s.",
        "The number of repetitions is uncertain: "
        "the leg is not seen, so there may be more (0.0 to 1.0, 5.2 to 11.0 s).",
    ]
    assert list(compute_totals(motion).values())[-4:] == pytest.approx([1, 15 + 1 / FPS, 20, 5.8])


def deadlifts(n, lean, joint, jump_m):
    """The detector puts a joint of the near leg on the plate whenever that passes it."""
    down = ease(0, *[0, 1] * n, 0, 0, times=1.5 * np.arange(2 * n + 3))
    joints = doll(15 * down, lean * down)
    passes = np.exp(-(((down - 0.5) / 0.25) ** 2))
    joints[:, WITH_FEET.index[joint]] += np.outer(passes, jump_m)
    return joints


@pytest.mark.parametrize("n", [2, 5])
@pytest.mark.parametrize(
    ("lean", "joint", "jump_m", "part"),
    [(45, "r_toe", (-0.36, -0.13, 0), "foot"), (55, "r_ankle", (0.22, -0.04, 0), "leg")],
)
def test_a_joint_that_jumps_on_both_ways_does_not_double_the_count(n, lean, joint, jump_m, part):
    (exercise,) = find(deadlifts(n, lean, joint, jump_m))
    assert (len(exercise.repetitions), exercise.part) == (n, "trunk")
    assert exercise.disagreeing_parts == (part,)


def test_a_light_part_that_is_slower_leaves_the_count_but_marks_it():
    motion = measure(doll(ease(*[0, 70] * 6, 0), shoulders=[ease(*[0, 35, 70, 35] * 3, 0)] * 2))
    assert (len(motion.repetitions), motion.exercises[0].disagreeing_parts) == (6, ("arm",))
    assert compute_totals(motion)["repetitions uncertain"]


def test_a_trunk_that_bends_on_both_ways_from_a_chair_gives_no_mark():
    knee = ease(*[90, 0] * 4, 90, times=1.5 * np.arange(9))
    motion = measure(doll(knee, 60 * np.sin(np.pi * knee / 90)))
    assert (len(motion.repetitions), motion.doubts) == (4, [])


def test_captured_exercises_with_noise_have_ten_repetitions():
    recordings = np.load(ROOT / "resources/mocap/exercises.npz")
    counts = {
        name: count(Recording(f"prmd_{name}-1", name, to_joints(recordings[name])), n_views=2)
        for name in recordings
    }
    wrong = [view for views in counts.values() for view in views if view.found != 10]
    # In one view, the trunk hides the arm that is raised.
    assert len(counts) == 4 and [(v.name, v.is_marked) for v in wrong] == [
        ("prmd_arm_raise-1", True)
    ]


def test_lunges_with_both_legs_in_turn_start_from_standing():
    """One leg goes as far back as the other goes forward. That is not where it rests."""
    right, left = ease(*[0, 1, 0, 0] * 2, 0), ease(*[0, 0, 0, 1] * 2, 0)
    hips = np.column_stack([80 * right - 10 * left, 80 * left - 10 * right])
    joints = puppet(hips, 85 * (right + left)[:, None])
    motion = measure(joints - joints[:, ANKLES].max(1, keepdims=True) * [0, 1, 0] + [0, 0.8, 0])
    assert [r.side for r in motion.repetitions] == ["right", "left"] * 2
    np.testing.assert_allclose(
        [r.start for r in motion.repetitions], [0.2, 2.2, 4.2, 6.2], atol=0.1
    )
    np.testing.assert_allclose([r.end for r in motion.repetitions], [1.8, 3.8, 5.8, 7.8], atol=0.1)
    assert (motion.walks, motion.doubts) == ([], [])


@pytest.mark.parametrize("seen_s", [0, 1])
def test_a_guessed_knee_does_not_lead_the_squats(seen_s):
    """The detector guesses that the far knee swings outward. It may see it for a moment."""
    squat = ease(*[0, 1] * 3, 0, 0)
    joints = doll(90 * squat)
    knee = WITH_FEET.index["l_knee"]
    joints[:, knee] += np.outer(squat, [-0.4, 0.05, 0.33])
    confidence = np.ones(joints.shape[:2])
    confidence[: len(joints) - seen_s * FPS, knee] = 0.2
    motion = measure(joints, confidence)
    assert describe_motion(motion).summary[0].startswith("3 repetitions of the right leg")
    assert not motion.doubts


def test_a_knee_that_is_mostly_guessed_does_not_lead_though_it_moves_further():
    squat = ease(*[0, 1] * 4, 0)
    joints = doll(70 * squat)
    knee = WITH_FEET.index["l_knee"]
    joints[:, knee] += np.outer(squat, [-0.3, -0.02, 0.3])
    confidence = np.ones(joints.shape[:2])
    confidence[squat > 0.55, knee] = 0.2
    assert [r.side for r in measure(joints, confidence).repetitions] == ["right"] * 4


def test_repetitions_of_a_hidden_arm_are_not_counted_but_mentioned():
    joints = doll(elbows=(0, ease(*[0, 120] * 5, 0)))
    confidence = np.ones(joints.shape[:2])
    confidence[:, [WITH_FEET.index[name] for name in ("l_elbow", "l_wrist")]] = 0.2
    assert describe_motion(measure(joints, confidence)).summary[:2] == [
        "No steps, repetitions or jumps were found.",
        "The number of repetitions is uncertain: a hidden arm seems to move (0.2 to 9.0 s). "
        "Check this in overlay.mp4.",
    ]


def test_a_motion_in_which_the_arm_is_hidden_is_no_repetition():
    joints = doll(elbows=(ease(*[0, 120] * 5, 0), 0))
    confidence = np.ones(joints.shape[:2])
    confidence[4 * FPS : 6 * FPS, WITH_FEET.index["r_wrist"]] = 0.2
    motion = measure(joints, confidence)
    assert (len(motion.repetitions), motion.exercises[0].guessed) == (4, [5.0])
    assert "a hidden arm seems to move" in {doubt.reason for doubt in motion.doubts}


def test_arms_that_swing_at_every_other_hop_do_not_have_the_period_of_the_body():
    joints = doll(shoulders=[ease(*[0, 60] * 6, 0)] * 2)
    assert not measure(joints).doubts
    joints[..., 1] -= 0.15 * np.sin(np.pi * np.arange(len(joints)) / FPS)[:, None] ** 2
    motion = measure(joints)
    assert len(motion.repetitions) == 6
    assert astuple(motion.doubts[0])[:4] == (
        "repetitions",
        1,
        11,
        "the repetitions do not have the period of the body",
    )


def test_arms_that_keep_time_with_most_hops_but_miss_some_are_doubted():
    swings = np.ravel([(0, 60 * (hop not in (2, 5, 8))) for hop in range(11)])
    joints = doll(shoulders=[ease(*swings, 0, times=np.arange(23) / 2)] * 2)
    joints[..., 1] -= 0.15 * np.sin(np.pi * np.arange(len(joints)) / FPS)[:, None] ** 2
    motion = measure(joints)
    assert len(motion.repetitions) == 8
    assert [d.reason for d in motion.doubts if d.count != "jumps"] == [
        "the repetitions do not have the period of the body"
    ]


def test_repetitions_of_very_different_lengths_are_doubted():
    durations = [2, 2, 6, 2, 2, 2, 6, 2, 2]
    motion = measure(
        doll(ease(*[0, 90] * 9, 0, times=np.cumsum([0, *np.repeat(durations, 2)]) / 2))
    )
    assert len(motion.repetitions) == 9
    assert [round(doubt.start) for doubt in motion.doubts if "time" in doubt.reason] == [5, 17]


def test_a_motion_that_is_counted_as_nothing_is_named():
    motion = measure(doll(shoulders=(ease(0, 0, 0, 0, 0, 150, 40, 40, 40, 40), 0)))
    summary, details = describe_motion(motion)
    assert summary[0] == "No steps, repetitions or jumps were found."
    assert details[1] == "Not counted: motion of the arms from 3.3 to 6.7 s."
    assert not measure(doll(ease(*[0, 12] * 4, 0))).uncounted


def test_a_body_that_only_bobs_has_a_rhythm_that_is_not_counted():
    joints = doll(ease(*[0] * 8))
    joints[..., 1] -= 0.15 * np.sin(np.pi * np.arange(len(joints)) / FPS)[:, None] ** 2
    motion = measure(joints)
    assert [(other.part, round(other.period, 1)) for other in motion.uncounted] == [("body", 1.0)]
    assert "The motion from 0.0 to 7.0 s repeats every 1.00 s." in describe_motion(motion).summary
    reasons = {doubt.count: doubt.reason for doubt in motion.doubts}
    assert reasons == {
        "repetitions": "a rhythmic motion is not counted",
        "jumps": "both feet seem to leave the ground",
    }


@pytest.mark.parametrize("hidden_s", [slice(0, 12), slice(8, 21)], ids=["before", "after"])
def test_curls_may_go_on_while_the_wrists_are_mostly_hidden(hidden_s):
    joints = doll(elbows=[ease(*[0, 120] * 10, 0)] * 2)
    hidden = slice(FPS * hidden_s.start, FPS * hidden_s.stop)
    wrists, confidence = WITH_FEET.sides("wrist"), np.ones(joints.shape[:2])
    confidence[hidden, wrists], joints[hidden, wrists] = 0.2, joints[0, wrists]
    motion = measure(joints, confidence)
    assert len(motion.repetitions) == 4
    assert [doubt.reason for doubt in motion.doubts] == [
        "the arm is not seen, so there may be more"
    ]


def test_longer_and_longer_rests_are_not_doubted():
    times = [start + lag for start in (1, 3.1, 5.2, 12, 20) for lag in (0, 1, 2)]
    motion = measure(doll(ease(0, *[0, 90, 0] * 5, times=[0, *times])))
    assert (len(motion.repetitions), motion.doubts) == (5, [])
