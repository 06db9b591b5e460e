"""One person among several in another tool's keypoints."""

import re
import sys
from dataclasses import replace
from itertools import product

import numpy as np
import pytest
from given_people import from_arrays, video

from flowpose.errors import InputError
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.choice import choose_people
from flowpose.frames.extract_frames import choose_frames
from flowpose.frames.person_crop import find_person_box
from flowpose.settings import VideoSettings

FRAMES, HEADER = range(90), video(90, (1600, 900))


@pytest.fixture
def place(body):
    """Makes the rows of a figure, whose confidence tells it from the others."""

    def place(frames, x, speed=0, px_per_m=200, confidence=0.5):
        frames = np.array(frames)
        centres = np.stack([x + speed * frames, np.full(len(frames), 450)], -1)
        points = px_per_m * body[:, :2] + centres[:, None]
        return frames, points, np.full((len(frames), 14), confidence)

    return place


def detect(*figures, header=HEADER):
    """Shuffle the rows, because the order of people means nothing."""
    frames, points, confidence = map(np.concatenate, zip(*figures, strict=True))
    order = np.random.default_rng(0).permutation(len(frames))
    return from_arrays(
        "a.json", header, frames[order], joints_2d=points[order], confidence=confidence[order]
    )


def follow(*figures, person="largest", used=FRAMES):
    """Return the frames of the person, the confidences of their rows, and the number of people."""
    people = detect(*figures, header=HEADER.select(used))
    followed = people.select_person(person)
    return followed.frames.tolist(), set(followed.confidence.max(1).tolist()), people.count


def test_a_central_person_who_comes_late_is_preferred_to_one_at_the_edge(place):
    late = place(range(45, 90), 800, confidence=1)
    assert follow(place(FRAMES, 100), late) == (list(range(45, 90)), {1}, 2)


def test_a_larger_false_detection_in_a_few_frames_is_nobody(place):
    false = place([10, 11, 12, 60], 1200, px_per_m=300)
    assert follow(place(FRAMES, 400, confidence=1), false) == (list(FRAMES), {1}, 1)


@pytest.mark.parametrize("step", [1, 3])
def test_people_who_cross_keep_their_numbers(place, step):
    frames = list(FRAMES[::step])
    near = place(frames, 400, speed=8, confidence=1)
    far = place([t for t in frames if abs(t - 50) > 8], 1200, speed=-8, px_per_m=160)
    assert follow(near, far) == (frames, {1}, 2)
    assert follow(near, far, person=2) == (far[0].tolist(), {0.5}, 2)


@pytest.mark.parametrize(
    ("frames", "x", "px_per_m"),
    [(FRAMES, 600, 110), (range(45, 70), 450, 200), (range(35, 55), 450, 100), ([30], 1400, 200)],
    ids=["always there", "still there at the return", "smaller", "too far"],
)
def test_nobody_else_fills_a_gap(place, frames, x, px_per_m):
    seen = [*range(30), *range(60, 90)]
    others = place(frames, x, px_per_m=px_per_m), place([0], 1000)
    assert follow(place(seen, 400, confidence=1), *others)[:2] == (seen, {1})


def test_a_file_may_have_only_two_frames_a_second(place):
    frames = list(FRAMES[::15])
    assert follow(place(frames, 400, confidence=1), place([15], 1200)) == (frames, {1}, 1)


def test_duplicates_and_fragments_do_not_split_a_person(place):
    fragment = place(range(60, 80), 400, speed=4)
    fragment[2][:, 6:] = 0
    duplicate = place(range(20, 50), 406, speed=4, confidence=1)
    person = place(FRAMES, 400, speed=4, confidence=1)
    assert follow(person, duplicate, fragment) == (list(FRAMES), {1}, 1)


def test_the_largest_is_that_of_the_frames_that_are_used(place):
    figures = place(FRAMES, 400), place(range(60, 90), 1200, px_per_m=300, confidence=1)
    assert follow(*figures)[1] == {0.5}
    assert follow(*figures, used=range(55, 90))[1] == {1}


@pytest.mark.parametrize("is_crowded", [False, True])
def test_each_shot_has_its_own_people(place, is_crowded):
    """After the cut, somebody else stands in the same place. The small one is in both shots."""
    figures = [place(FRAMES, 800, confidence=1.0)] + is_crowded * [place(FRAMES, 200, px_per_m=60)]
    people = detect(*figures, header=HEADER.with_cuts([30]))
    found = [people.select_person(n + 1) for n in range(people.count)]
    # As for the tracker's people, the numbers follow the prominence, not the order of the shots.
    shots, confidences = (range(30, 90), range(30)), (1, 0.5)[: len(figures)]
    assert [(p.confidence.max(), p.span) for p in found] == list(product(confidences, shots))
    assert people.spectators == ((4, 3) if is_crowded else ())


@pytest.mark.parametrize(("moving", "is_spectator"), [(FRAMES, False), (range(10), True)])
def test_a_child_who_moves_close_beside_an_adult_is_no_spectator(place, moving, is_spectator):
    child = place(FRAMES, 880, px_per_m=120)
    child[1][moving, :2, 0] += 30 * np.sin(np.array(moving) / 3)[:, None]
    child[1][moving, 4:6, 0] -= 30 * np.sin(np.array(moving) / 3)[:, None]
    people = detect(place(FRAMES, 800, px_per_m=250, confidence=1), child)
    assert people.count == 2 and bool(people.spectators) == is_spectator


def test_somebody_who_waits_and_then_moves_for_some_seconds_is_no_spectator(place):
    frames, header = range(450), video(450, (1600, 900))
    child = place(frames, 300, px_per_m=120)
    child[1][390:, [0, 1, 6, 7], 0] += 30 * np.sin(np.arange(60) / 3)[:, None]
    child[1][390:, [4, 5, 10, 11], 1] += 30 * np.cos(np.arange(60) / 3)[:, None]
    people = detect(place(frames, 800, px_per_m=250, confidence=1), child, header=header)
    assert people.count == 2 and not people.spectators


def test_spectators_are_left_out_with_a_warning_unless_a_number_is_given(place, caplog):
    people = detect(place(FRAMES, 800), *(place(FRAMES, x, px_per_m=99) for x in (200, 1400)))
    assert choose_people(people, HEADER, 3, None) == [1, 2, 3] and not caplog.messages
    assert choose_people(people, HEADER, 2, None) == [1, 2]
    assert choose_people(people, HEADER, None, None) == [1]
    with_limit, without_limit = caplog.messages
    assert re.search(r"\b2\D+3\D+3\b.*people=3", with_limit)
    assert re.search(r"\b1\D+3\b.*spectator.*people=3", without_limit)
    caplog.clear()
    things = replace(people, unsure={2: "it is dim", 3: "it is dim"})
    assert choose_people(things, HEADER, None, None) == [1] and not caplog.messages


def test_an_unsure_track_is_not_counted_as_another_person(place):
    people = detect(place(FRAMES, 800), *(place(FRAMES, x, px_per_m=99) for x in (200, 1400)))
    people = replace(people, unsure={3: "it is dim"})
    initial = assemble_estimates(people, None, VideoSettings(), header=HEADER)
    assert initial.track.n_other_people == 1


def test_a_missing_person_is_refused(place):
    with pytest.raises(InputError, match=r"person: 2: .*a\.json\D+1\b"):
        follow(place(FRAMES, 400), person=2)


@pytest.mark.slow
@pytest.mark.parametrize(("person", "index"), [("largest", 0), (2, 1)])
@pytest.mark.parametrize("has_pose", [False, True])
def test_the_crop_and_the_pose_are_of_the_same_person(place, body, caplog, has_pose, person, index):
    figures = place(range(80), 400, speed=2), place(range(80), 1200, px_per_m=180)
    people, settings = detect(*figures), VideoSettings(person=person, crop="person")
    crop = choose_frames("a.mp4", HEADER, people, settings, only_with_person=False).crop
    assert crop.box == find_person_box(
        detect(figures[index]), FRAMES[settings.frames.first :], HEADER
    )

    poses = from_arrays("a.trc", HEADER, joints_3d=np.tile(body, (90, 1, 1))) if has_pose else None
    estimate = assemble_estimates(people, poses, settings, header=HEADER)
    np.testing.assert_allclose(estimate.keypoints.joints_2d[:80], figures[index][1])
    assert bool(re.search(r"a\.trc: .*\b2 people", caplog.text)) == has_pose
    names_others = bool(re.search(r"a\.json\D+2 people", caplog.text))
    assert names_others == (person == "largest")
    assert ("person" in {doubt.kind for doubt in estimate.doubts}) == (has_pose or names_others)


def test_somebody_who_moves_outranks_a_larger_person_who_rests(place):
    dancer = place(FRAMES, 600, confidence=1)
    dancer[1][:, [0, 1, 4, 5, 6, 7, 10, 11], 0] += np.outer(
        np.sin(np.arange(90) / 5), [60, -60] * 4
    )
    assert follow(dancer, place(FRAMES, 1000, px_per_m=260))[1] == {1}


@pytest.mark.slow
@pytest.mark.parametrize("has_ids", [False, True])
def test_the_work_grows_in_proportion_to_the_people(place, has_ids):
    def count_calls(n_people):
        figures = (place(range(10), 50 * n + 30, px_per_m=20) for n in range(n_people))
        frames, points, _ = map(np.concatenate, zip(*figures, strict=True))
        ids = {"ids": list(np.arange(len(frames)) // 10 + 5)} if has_ids else {}
        calls = []
        # Unlike a time, this does not depend on the machine's load.
        sys.setprofile(lambda *_: calls.append(None))
        try:
            people = from_arrays("a.json", video(10, (1600, 900)), frames, joints_2d=points, **ids)
        finally:
            sys.setprofile(None)
        assert people.count == n_people
        return len(calls)

    assert count_calls(30) < 15 * count_calls(3)
