"""What was not seen is said: gaps, and tracks that are shorter than their video."""

from dataclasses import replace

import numpy as np
import pytest
from puppet import filmed, squats
from stepper import on_treadmill, stepping

from flowpose.motion.measures import measure_motion
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import compute_totals

FPS = 30


def walking(n, length=0.4):
    joints, time = stepping((length, length), n=n)
    return (on_treadmill(joints, time) - [0, 0.9, 0]) * [1, -1, -1], time


def measure_with_gap(joints, time, start, end):
    """The estimates lack these seconds, so the pose is interpolated in them."""
    estimated = (time < start) | (time >= end)
    joints = np.apply_along_axis(
        lambda x: np.interp(time, time[estimated], x[estimated]), 0, joints
    )
    return measure_motion(replace(filmed(joints, time), estimated=estimated))


def measure_part(joints, time, start, end, is_selected=False):
    """Only these seconds have frames, because the track is so short or the user wants no more."""
    frames = np.flatnonzero((time >= start) & (time < end))
    pose = filmed(joints[frames], time[: len(frames)])
    video = replace(pose.header.video, n_frames=len(time))
    header = replace(pose.header, index=frames, time=time[frames], video=video)
    trimmed = (0, 0) if is_selected else (int(frames[0]), len(time) - 1 - int(frames[-1]))
    return measure_motion(replace(pose, header=header, trimmed_frames=trimmed))


def all_words(motion):
    """The summary and the details as one text."""
    summary, details = describe_motion(motion)
    return " ".join(summary + details)


def read(motion, count):
    totals = compute_totals(motion)
    return totals[count], bool(totals[f"{count} uncertain"])


@pytest.mark.parametrize("start", [1.3, 1.9, 2.8])
def test_a_walk_goes_on_through_a_short_gap(start):
    motion = measure_with_gap(*walking(6), start, start + 0.3)
    assert read(motion, "steps") == (6, False)
    assert f"not seen from {start:.1f} to {start + 0.3:.1f} s" in motion.coverage.describe()


@pytest.mark.parametrize(("n", "start"), [(4, 1.55), (20, 1.55)])
def test_steps_that_a_long_gap_cuts_off_mark_the_count(n, start):
    count, is_marked = read(measure_with_gap(*walking(n, 0.15), start, start + 0.6), "steps")
    assert count <= n - 2 and is_marked


@pytest.mark.parametrize(
    ("start", "end", "expected"),
    [
        (4.85, 5.15, (5, False)),
        (5.6, 6.4, (5, False)),
        (4.3, 5.7, (4, True)),
        (8.3, 9.7, (4, True)),
    ],
)
def test_a_squat_in_a_gap_is_counted_or_marked(start, end, expected):
    assert read(measure_with_gap(*squats(5), start, end), "repetitions") == expected


@pytest.mark.parametrize(
    ("count", "start", "end", "reason"),
    [
        ("steps", 0, 2.4, "is not found after 2.4 s."),
        ("steps", 0, 1.2, "is not found after 1.2 s."),
        ("steps", 3, 9, "is not found before 3.0 s."),
        ("repetitions", 0, 6, "is not found after 6.0 s."),
        ("repetitions", 4, 11, "is not found before 4.0 s."),
        ("repetitions", 4, 6, "is not found before 4.0 s or after 6.0 s."),
    ],
)
def test_a_track_that_is_cut_amid_the_motion_marks_the_count(count, start, end, reason):
    motion = walking(8) if count == "steps" else squats(5)
    lost = measure_part(*motion, start, end)
    assert read(lost, count)[1] and lost.coverage.describe().endswith(f"s. The person {reason}")
    selected = measure_part(*motion, start, end, is_selected=True)
    assert not read(selected, count)[1]
    assert f"s. The setting frames selects only {start:.1f} to " in selected.coverage.describe()


@pytest.mark.parametrize(("count", "true"), [("steps", 4), ("repetitions", 2)])
def test_a_track_that_ends_after_the_motion_leaves_the_count_sure(count, true):
    joints, _ = walking(4) if count == "steps" else squats(2)
    joints = np.pad(joints, ((0, 8 * FPS), (0, 0), (0, 0)), "edge")
    motion = measure_part(joints, np.arange(len(joints)) / FPS, 0, 8)
    assert read(motion, count) == (true, False) and not motion.doubts


def test_the_summary_names_other_people_and_legs_outside_the_picture():
    joints, time = squats(1)
    joints[FPS:, :, 1] += 0.6
    motion = measure_motion(replace(filmed(joints, time), n_other_people=2))
    assert motion.coverage.describe() == (
        "This covers 0.0 to 2.0 s of the video's 2.0 s. "
        "The legs are not fully in the picture from 1.0 to 2.0 s. "
        "2 other people were found: see people.png, and choose with person=N."
    )
    assert any("several people" in line for line in describe_motion(motion).summary)


def test_a_person_who_is_lost_for_most_of_the_video_marks_the_count():
    joints = np.pad(squats(3)[0], ((0, 20 * FPS), (0, 0), (0, 0)), "edge")
    motion = measure_part(joints, np.arange(len(joints)) / FPS, 0, 9)
    assert read(motion, "repetitions") == (3, True)


def test_one_reason_for_all_counts_is_said_once():
    joints = squats(1)[0][[0] * 6 * FPS]
    motion = measure_part(joints, np.arange(len(joints)) / FPS, 0, 2)
    summary, details = describe_motion(motion)
    reason = "the person is not seen, so there may be more (2.0 to 6.0 s)."
    assert summary[:2] == [
        "No steps, repetitions or jumps were found.",
        f"The counts are uncertain: {reason} "
        "To count only what is seen, set frames.start and frames.end.",
    ]
    assert f"All three counts are uncertain: {reason}" in details
