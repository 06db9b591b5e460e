"""The sentences of the page."""

import re
from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, filmed, squats

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.types.initial_estimate import TrackInfo
from flowpose.viz.summary import list_caveats, summarise_people

FPS = 30
JOINTS, TIME = squats(3, FPS)


def hide(**stretches):
    """Film the squats. The detector is unsure of each named joint in these seconds."""
    confidence = np.ones(JOINTS.shape[:2])
    for joint, seconds in stretches.items():
        for start, end in seconds:
            confidence[round(start * FPS) : round(end * FPS), WITH_FEET.index[joint]] = 0.1
    return filmed(JOINTS, TIME, confidence)


def summarise(*tracks, cuts=()):
    people = {track.person: changed(hide(), track=track) for track in tracks}
    return summarise_people(people, hide().header.with_cuts(cuts))


def list_numbers(text):
    return [float(number) for number in re.findall(r"\d+(?:\.\d+)?", text)]


@pytest.mark.slow
def test_the_first_sentence_says_what_was_found_and_a_good_pose_has_no_caveats():
    text = summarise(TrackInfo(1))
    assert "one person" in text and list_numbers(text) == [0, 6]
    text = summarise(TrackInfo(1, 1), TrackInfo(2, 1), cuts=[50])
    assert "2 people" in text and "2 shots" in text and list_numbers(text) == [2, 0, 6, 2]
    assert list_caveats(hide()) == []


@pytest.mark.slow
def test_people_who_are_not_shown_are_counted():
    text = summarise(TrackInfo(2, 3))
    assert "person=1" in text and list_numbers(text) == [4, 0, 6, 2, 1]
    assert list_numbers(summarise(TrackInfo(1, 3), TrackInfo(2, 3))) == [4, 0, 6, 2]


@pytest.mark.slow
def test_an_unsure_track_is_not_called_a_person():
    unsure = TrackInfo(3, n_other_people=1, doubt="it is dim")
    assert re.search(r"one person.*one unsure", summarise(TrackInfo(1), unsure))
    text = summarise(replace(unsure, n_other_people=0))
    assert "one unsure" in text and "person" not in text and list_numbers(text) == [0, 6]
    (caveat,) = list_caveats(changed(hide(), track=unsure))
    assert "it is dim" in caveat


def test_the_frames_with_a_carried_joint_are_counted():
    person = hide()
    person.carried[5:8, :2] = True
    assert list_numbers(list_caveats(person)[-1]) == [3, 181]


def test_a_short_track_has_the_seconds_of_its_video():
    pose = hide()
    header = pose.header
    video = replace(header.video, n_frames=20 * FPS)
    later = replace(header, index=header.index + 4 * FPS, time=header.time + 4, video=video)
    person = changed(pose, header=later, track=TrackInfo(ends_at_crossing=True))
    assert list_numbers(summarise_people({1: person}, header)) == [4, 10]
    (caveat,) = list_caveats(person)
    assert list_numbers(caveat) == [10]


@pytest.mark.slow
def test_limbs_are_not_called_hidden_while_the_person_is_away():
    pose = changed(hide(r_wrist=[(4, 5)]), estimated=(TIME < 0.5) | (TIME >= 2))
    text = list_caveats(pose)[0]
    assert re.search(r"pose.*right arm", text) and list_numbers(text) == [0.5, 2, 4, 5]


def test_two_gaps_are_listed_and_more_are_counted():
    two, three = [(1, 2), (3, 4)], [(0.5, 1), (2, 3), (5, 5.5)]
    text = list_caveats(hide(r_ankle=two, l_knee=two, l_elbow=three))[0]
    assert re.search(r"legs.*left arm", text) and list_numbers(text) == [1, 2, 3, 4, 3, 0.5, 5.5]


@pytest.mark.slow
@pytest.mark.parametrize(("n_frames", "n_sentences"), [(6, 0), (9, 1)])
def test_a_gap_of_less_than_a_quarter_of_a_second_is_not_mentioned(n_frames, n_sentences):
    estimated = np.ones(len(TIME), bool)
    estimated[40 : 40 + n_frames] = False
    assert len(list_caveats(changed(hide(), estimated=estimated))) == n_sentences


def test_a_body_that_flips_has_no_pose():
    joints = JOINTS[[0] * 61]
    joints[40:] *= [-1, 1, -1]
    text = list_caveats(filmed(joints, TIME[:61]))[0]
    start, end = list_numbers(text)
    assert "pose" in text and 1 <= start <= 1.3 and end == 2


def test_a_video_without_anybody_says_so():
    nobody = changed(hide(), estimated=np.zeros(len(TIME), bool))
    text = summarise_people({1: nobody}, nobody.header)
    assert "nobody" in text.lower() and list_numbers(text) == [0, 6]
