"""What the summary says about a camera that moves, and about a person who is not seen."""

from dataclasses import replace

import pytest
from film import ALONGSIDE, FPS, PASSING, TIME, Film, follow
from puppet import filmed, squats
from scipy.spatial.transform import Rotation
from test_coverage import all_words

from flowpose.geometry.skeletons import ANKLES
from flowpose.motion.coverage import find_coverage
from flowpose.motion.measures import measure_motion
from flowpose.pose.comparison import compare_poses


def summarise(film, pose):
    motion = measure_motion(compare_poses(film.estimate, pose, film.header))
    return all_words(motion)


def test_a_pan_is_named_with_its_focal_length():
    film = Film(PASSING, follow(PASSING), focal=1300.0, given=False)
    summary = summarise(film, film.refine(film.background()))
    assert "The camera turns" in summary and "estimated as 1" in summary


def test_a_camera_that_travels_gets_its_path_from_the_feet():
    film = Film(PASSING, position=ALONGSIDE, given=False)
    summary = summarise(film, film.refine(film.background()))
    assert "moves or zooms. The path is taken from the feet" in summary


@pytest.mark.parametrize(("pitch", "is_named"), [(5, False), (25, True)])
def test_a_large_tilt_is_named_with_its_size(pitch, is_named):
    joints, time = squats(1, fps=10)
    joints = joints @ Rotation.from_euler("x", pitch, degrees=True).as_matrix().T
    motion = measure_motion(filmed(joints, time))
    assert motion.camera_tilt == pytest.approx(pitch, abs=3)
    words = f"tilted by {motion.camera_tilt:.0f} degrees"
    assert (words in all_words(motion)) == is_named


def test_a_blank_background_is_named():
    film = Film(PASSING, follow(PASSING))
    summary = summarise(film, film.refine(film.background(unknown=slice(None))))
    assert "blank" in summary and "from the feet" in summary


def test_feet_that_are_not_seen_give_no_counts():
    film = Film(PASSING, follow(PASSING))
    film.confidence[:, ANKLES] = 0.1
    assert "No steps, repetitions or jumps" in summarise(film, film.refine(film.background()))


def test_the_summary_says_when_a_person_is_away_and_does_not_call_them_hidden():
    film = Film(PASSING)
    film.estimate = replace(film.estimate, missing=tuple(range(FPS // 2, 2 * FPS)))
    film.confidence[FPS // 2 : 2 * FPS] = 0
    summary = summarise(film, film.refine(None))
    assert "0.5 to 2.0 s" in summary and "hidden" not in summary
    nobody = replace(film.estimate, missing=tuple(range(len(TIME))))
    assert find_coverage(compare_poses(nobody, nobody, film.header)).totals["covered to (s)"] == 0
