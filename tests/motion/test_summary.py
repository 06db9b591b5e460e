"""The summary is short, has the results first, and then the caveats that matter most."""

import re
from dataclasses import replace

import pytest
from jumper import jumping
from puppet import filmed, squats
from test_coverage import walking

from flowpose.motion.doubts import COUNTS, Doubt
from flowpose.motion.measures import measure_motion
from flowpose.motion.summary import describe_motion

REASON = "the repetitions have the period of the steps next to them"
WARNING = (
    "a and b may not show the same motion: the mirror image of one fits better, as if it came "
    "from a selfie camera. Check the videos."
)


@pytest.fixture(scope="module")
def walk():
    return measure_motion(replace(filmed(*walking(8)), height=1.7))


def count_words(sentences):
    return len(" ".join(sentences).split())


def test_a_sure_result_is_one_sentence(walk):
    assert len(describe_motion(walk).summary) == 1


def test_the_three_most_important_caveats_are_shown_and_the_details_have_the_others(walk):
    doubts = [Doubt("steps", 1, 1, "minor", 0.5), Doubt("steps", 2, 3, "major", 2)]
    coverage = replace(walk.coverage, n_other_people=1)
    motion = replace(
        walk, doubts=doubts, coverage=coverage, guessed_settings=["height"], camera_tilt=30
    )
    (result, *caveats), details = describe_motion(motion)
    assert result.startswith("Perhaps 8 steps: ")
    assert caveats == [
        "The number of steps is uncertain: major (2.0 to 3.0 s). Check this in overlay.mp4.",
        "The video has several people. To measure another, see people.png and set person.",
        "Lengths and speed may be 10 to 20 % off. Set height.",
    ]
    assert "tilted by 30 degrees" in details[0] and "minor (1.0 s)" in " ".join(details)


@pytest.mark.parametrize(("error", "words"), [(8, "Perhaps 8"), (9, "An unknown number of")])
def test_a_count_is_left_out_if_its_error_exceeds_it(walk, error, words):
    summary, _ = describe_motion(replace(walk, doubts=[Doubt("steps", 1, 2, "why", error)]))
    assert summary[0].startswith(f"{words} steps: ")


@pytest.mark.parametrize("changes", [{}, {"warnings": (WARNING,)}, {"slowdown": 4}])
def test_all_results_and_the_first_caveat_fit_into_80_words(walk, changes):
    motion = replace(
        walk,
        jumps=measure_motion(filmed(*jumping(0.2, 0.4))).jumps,
        exercises=measure_motion(filmed(*squats(2))).exercises,
        doubts=[Doubt(count, 1, 2, REASON, 99) for count in COUNTS],
        guessed_settings=["height", "focal_length"],
        camera_tilt=30,
        **changes,
    )
    summary, _ = describe_motion(motion)
    assert count_words(summary) <= 80
    assert all(
        count in line for count, line in zip(("jumps", "rep", "steps"), summary, strict=False)
    )
    first = {"warnings": WARNING, "slowdown": "slow motion"}.get(next(iter(changes), ""), REASON)
    assert first in " ".join(summary)


def test_a_body_that_flips_is_named():
    joints, time = squats(1)
    joints = joints[[0] * len(time)]
    joints[40:] *= [-1, 1, -1]
    _, caveat, *_ = describe_motion(measure_motion(filmed(joints, time))).summary
    assert re.match(r"The pose flips or is implausible from 1\.[0123] to 2\.0 s", caveat)


def test_angles_that_this_view_does_not_show_are_named(walk):
    flexions = {"right knee flexion": 1, "left knee flexion": 0.5, "left elbow flexion": 0.3}
    summary, details = describe_motion(
        replace(walk, unknown_flexions=flexions | {"right elbow flexion": 0.1})
    )
    assert "does not show the bend of the knees and the left elbow," in summary[1]
    assert "right elbow flexion 10 %" in " ".join(details)
