"""The sentences at the top of the page."""

from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, filmed, squats

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.types.initial_estimate import TrackInfo
from flowpose.viz.summary import summarise, summarise_people

FPS = 30
JOINTS, TIME = squats(3, FPS)


def hide(**stretches):
    """Film the squats. The detector is unsure of each named joint in these seconds."""
    confidence = np.ones(JOINTS.shape[:2])
    for joint, seconds in stretches.items():
        for start, end in seconds:
            confidence[round(start * FPS) : round(end * FPS), WITH_FEET.index[joint]] = 0.1
    return filmed(JOINTS, TIME, confidence)


def test_a_pose_without_gaps_has_two_sentences():
    assert summarise(changed(hide(), track=TrackInfo(1))) == [
        "This page shows person 1.",
        "It covers 0.0 to 6.0 s of the video's 6.0 s.",
    ]


@pytest.mark.parametrize(
    ("n_others", "end"),
    [
        (0, "."),
        (1, ", beside one other person (to choose, pass person=1)."),
        (3, ", beside 3 other people (to choose, pass person=1)."),
    ],
)
def test_a_tracked_person_is_named_by_their_number(n_others, end):
    pose = changed(hide(), track=TrackInfo(2, n_others))
    assert summarise(pose)[0] == f"This page shows person 2{end}"


def test_a_doubt_about_the_person_is_the_last_sentence():
    assert (
        summarise(changed(hide(), track=TrackInfo(doubt="it is dim")))[-1]
        == "The track is unsure, because it is dim."
    )


def test_an_unsure_track_is_not_called_a_person():
    tracks = TrackInfo(1, n_other_people=1), TrackInfo(3, n_other_people=2, doubt="it is dim")
    people = {track.person: changed(hide(), track=track) for track in tracks}
    assert summarise_people(people, people[1].header)[:3] == [
        "This page shows person 1, and one unsure track.",
        "An unsure track has a question mark, and may be an animal or an object.",
        "The tracker has found 1 more.",
    ]


def test_a_single_unsure_track_is_not_called_a_person():
    person = changed(hide(), track=TrackInfo(1, doubt="it is dim"))
    assert summarise(person)[0] == "This page shows the unsure track 1."


def test_the_frames_with_a_carried_joint_are_counted():
    person = hide()
    person.carried[5:8, :2] = True
    assert summarise(person)[-1] == "The flow has carried a lost joint in 3 of 181 frames."


def test_a_short_track_has_the_seconds_of_its_video():
    pose = hide()
    header = pose.header
    video = replace(header.video, n_frames=20 * FPS)
    later = replace(header, index=header.index + 4 * FPS, time=header.time + 4, video=video)
    assert summarise(changed(pose, header=later, track=TrackInfo(ends_at_crossing=True)))[1] == (
        "It covers 4.0 to 10.0 s of the video's 20.0 s, "
        "and ends where this person cannot be told from another one."
    )


def test_limbs_are_not_called_hidden_while_the_person_is_away():
    pose = changed(hide(r_wrist=[(4, 5)]), estimated=(TIME < 0.5) | (TIME >= 2))
    assert summarise(pose)[2] == (
        "The pose is missing from 0.5 to 2.0 s; the right arm is not visible from 4.0 to 5.0 s."
    )


def test_two_gaps_are_listed_and_more_are_counted():
    two, three = [(1, 2), (3, 4)], [(0.5, 1), (2, 3), (5, 5.5)]
    assert summarise(hide(r_ankle=two, l_knee=two, l_elbow=three))[2] == (
        "The legs are not visible from 1.0 to 2.0 s and from 3.0 to 4.0 s; "
        "the left arm is not visible 3 times between 0.5 and 5.5 s."
    )


@pytest.mark.parametrize(("n_frames", "n_sentences"), [(6, 2), (9, 3)])
def test_a_gap_of_less_than_a_quarter_of_a_second_is_not_mentioned(n_frames, n_sentences):
    estimated = np.ones(len(TIME), bool)
    estimated[40 : 40 + n_frames] = False
    assert len(summarise(changed(hide(), estimated=estimated))) == n_sentences


def test_a_body_that_flips_has_no_pose():
    joints = JOINTS[[0] * 61]
    joints[40:] *= [-1, 1, -1]
    start, end = summarise(filmed(joints, TIME[:61]))[2].split(" to ")
    assert start[:-1] == "The pose is missing from 1." and start[-1] in "0123" and end == "2.0 s."


def test_a_video_without_anybody_says_so():
    nobody = changed(hide(), estimated=np.zeros(len(TIME), bool))
    assert summarise(nobody) == ["Nobody was found in the video's 6.0 s."]
