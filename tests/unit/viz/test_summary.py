"""The sentences of the page."""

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


def test_the_first_sentence_says_what_was_found_and_a_good_pose_has_no_caveats():
    assert summarise(TrackInfo(1)) == "flowpose found one person between 0.0 and 6.0 s."
    assert summarise(TrackInfo(1, 1), TrackInfo(2, 1), cuts=[50]) == (
        "flowpose found 2 people between 0.0 and 6.0 s. "
        "The video has 2 shots, and each counts its people anew."
    )
    assert list_caveats(hide()) == []


def test_people_who_are_not_shown_are_counted():
    assert summarise(TrackInfo(2, 3)) == (
        "flowpose found 4 people between 0.0 and 6.0 s. "
        "Only number 2 is shown (to choose, pass person=1)."
    )
    assert summarise(TrackInfo(1, 3), TrackInfo(2, 3)).endswith("2 of the people got no pose.")


def test_an_unsure_track_is_not_called_a_person():
    unsure = TrackInfo(3, n_other_people=1, doubt="it is dim")
    assert "found one person and one unsure track between" in summarise(TrackInfo(1), unsure)
    assert "found one unsure track between" in summarise(replace(unsure, n_other_people=0))
    assert list_caveats(changed(hide(), track=unsure)) == [
        "This may be an animal or an object, because it is dim."
    ]


def test_the_frames_with_a_carried_joint_are_counted():
    person = hide()
    person.carried[5:8, :2] = True
    assert list_caveats(person)[-1] == "The flow has carried a lost joint in 3 of 181 frames."


def test_a_short_track_has_the_seconds_of_its_video():
    pose = hide()
    header = pose.header
    video = replace(header.video, n_frames=20 * FPS)
    later = replace(header, index=header.index + 4 * FPS, time=header.time + 4, video=video)
    person = changed(pose, header=later, track=TrackInfo(ends_at_crossing=True))
    assert summarise_people({1: person}, header).endswith("between 4.0 and 10.0 s.")
    assert list_caveats(person) == ["After 10.0 s, this person cannot be told from another one."]


def test_limbs_are_not_called_hidden_while_the_person_is_away():
    pose = changed(hide(r_wrist=[(4, 5)]), estimated=(TIME < 0.5) | (TIME >= 2))
    assert list_caveats(pose)[0] == (
        "The pose is missing from 0.5 to 2.0 s; the right arm is not visible from 4.0 to 5.0 s."
    )


def test_two_gaps_are_listed_and_more_are_counted():
    two, three = [(1, 2), (3, 4)], [(0.5, 1), (2, 3), (5, 5.5)]
    assert list_caveats(hide(r_ankle=two, l_knee=two, l_elbow=three))[0] == (
        "The legs are not visible from 1.0 to 2.0 s and from 3.0 to 4.0 s; "
        "the left arm is not visible 3 times between 0.5 and 5.5 s."
    )


@pytest.mark.parametrize(("n_frames", "n_sentences"), [(6, 0), (9, 1)])
def test_a_gap_of_less_than_a_quarter_of_a_second_is_not_mentioned(n_frames, n_sentences):
    estimated = np.ones(len(TIME), bool)
    estimated[40 : 40 + n_frames] = False
    assert len(list_caveats(changed(hide(), estimated=estimated))) == n_sentences


def test_a_body_that_flips_has_no_pose():
    joints = JOINTS[[0] * 61]
    joints[40:] *= [-1, 1, -1]
    start, end = list_caveats(filmed(joints, TIME[:61]))[0].split(" to ")
    assert start[:-1] == "The pose is missing from 1." and start[-1] in "0123" and end == "2.0 s."


def test_a_video_without_anybody_says_so():
    nobody = changed(hide(), estimated=np.zeros(len(TIME), bool))
    assert (
        summarise_people({1: nobody}, nobody.header) == "Nobody has a pose between 0.0 and 6.0 s."
    )
