"""The people whom the workflow finds itself: their file, its readers and the table."""

from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
from fake_mediapipe import BODY
from video_files import all_frames

from flowpose.errors import InputError
from flowpose.estimates.identities.prominence import CameraMotion
from flowpose.estimates.matching import match_poses
from flowpose.estimates.per_frame import select_pose_rows
from flowpose.estimates.sources.files import read_tracks
from flowpose.estimates.tracking.observation import Observation
from flowpose.estimates.tracking.recorder import Track
from flowpose.geometry.frames import FramesHeader, TrackingCrop
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, Skeleton, convert_joints
from flowpose.io.joints.timeline import Timeline
from flowpose.io.storage.people_file import read_people, write_people
from flowpose.types.flow import BackgroundFlow
from flowpose.types.people import People

F, SIZE = 6, (640, 480)


@pytest.fixture
def people(rng):
    """Person 1 is in frames 1 to 4 but for 2, person 2 in frames 2 and 3."""
    frames, numbers = np.array([[1, 1], [2, 2], [3, 1], [3, 2], [4, 1]]).T
    world = rng.normal(0, 0.4, (5, 33, 3)).astype(np.float32)
    pixels = 150 * world[..., :2] + np.float32([250, 240]) + 100 * numbers[:, None, None]
    confidence = rng.uniform(0.1, 1, (5, 33)).astype(np.float32)
    skeleton = Skeleton.with_midpoints(MEDIAPIPE_33.joints)
    flow = np.float16([1, 2, 3])[:, None, None] * np.ones((5, 3, 14, 2), np.float16)
    fb_error = np.float16(frames[:, None] * np.ones(14))
    shifts = np.tile(np.eye(3), (F, 1, 1))
    shifts[:, 0, 2] = range(F)
    background = BackgroundFlow(shifts, np.ones((F, 2)), np.ones((F, 2)))
    return People(
        source="a.mp4",
        header=all_frames(np.arange(F) / 3, SIZE),
        skeleton=skeleton,
        frames=frames,
        numbers=numbers,
        boxes=np.hstack([pixels.min(1), pixels.max(1)]),
        joints_2d=pixels,
        confidence=confidence,
        joints_3d=world,
        scores=confidence[:, 0],
        flow=flow,
        fb_error=fb_error,
        votes=4 * flow[:, 0],
        background=background,
        searched=range(F),
        estimator="Estimator 1",
    )


@pytest.fixture
def file(people, tmp_path, provenance):
    write_people(tmp_path / "people.h5", {"tracks": people}, provenance)
    return tmp_path / "people.h5"


def test_people_come_back_as_they_were(people, file):
    loaded = read_people(file)
    for name in ("frames", "numbers", "joints_2d", "joints_3d", "confidence", "flow", "fb_error"):
        np.testing.assert_array_equal(getattr(loaded, name), getattr(people, name))
    np.testing.assert_array_equal(loaded.header.time, people.header.time)
    np.testing.assert_array_equal(loaded.background.homography, people.background.homography)
    assert loaded.searched == range(F)
    assert (loaded.header.video.size, loaded.estimator, loaded.skeleton) == (
        SIZE,
        "Estimator 1",
        people.skeleton,
    )


@pytest.mark.parametrize(
    ("person", "rows", "span"), [("largest", [0, 2, 4], range(1, 5)), (2, [1, 3], range(2, 4))]
)
def test_one_person_is_selected_from_the_file(people, file, person, rows, span):
    track = read_tracks(file, Timeline(people.header)).select_person(person)
    for name in ("frames", "joints_2d", "joints_3d", "confidence"):
        np.testing.assert_array_equal(getattr(track, name), getattr(people, name)[rows])
    assert (track.span, track.header.video.n_frames, track.header.video.size) == (span, F, SIZE)


def test_frames_count_in_which_joints_that_are_used_are_known(people):
    nose, track = MEDIAPIPE_33.index["nose"], people.select_person(1)
    track.joints_3d[:, nose], track.confidence[:, nose] = np.nan, 0
    track.confidence[1] = np.arange(33) == nose
    assert select_pose_rows(track, people.header).frames.tolist() == [1, 4]


def test_the_flow_of_a_sequence_is_in_px_of_its_frames(people):
    """The frames have half the size, and their crop moves by 10 px of the video in each."""
    track, index = people.select_person(1), np.arange(1, 5)
    view = TrackingCrop(np.array([(10 * t, 0, 400, 400) for t in range(4)]), (200, 200))
    header = FramesHeader(index, people.header.time[index], people.header.video, view)
    keypoints = np.full((4, 14, 2), 50.0)
    keypoints[1] = np.nan
    flow, background = track.select_flow(keypoints, header)
    np.testing.assert_allclose(flow.tracks[:, 0, 0], [(45.5, 50.5), (41, 51), (36.5, 51.5)])
    is_known = np.isfinite(flow.tracks).all((2, 3))
    assert is_known.tolist() == [[1, 0, 1, 0], [1, 0, 0, 0], [1, 0, 0, 0]]
    assert flow.fb_error[[0, 2], 0].tolist() == [0.5, 1.5]
    np.testing.assert_array_equal(flow.votes, keypoints + 2)
    assert background.homography[:, 0, 2].tolist() == [1, 2, 3, 4]

    every_other = replace(header, index=np.array([0, 2, 4, 6]))
    assert track.select_flow(keypoints, every_other) is None


def test_a_number_that_nobody_has_is_refused(people, file):
    with pytest.raises(InputError, match=r"person: 3: .*people.h5\D+2\b"):
        read_tracks(file, Timeline(people.header)).select_person(3)


def test_keypoints_of_another_tool_tell_the_person(people):
    """They are a little off, and their person has another number."""
    second = people.select_person(2)
    other = replace(second, source="k.json", numbers=np.array([1, 1]), boxes=second.boxes + 10)
    assert match_poses(people, other, 1).numbers.tolist() == [2, 2]
    with pytest.raises(InputError, match=r"a.mp4: .*person 1\b.*k.json"):
        match_poses(people, replace(other, frames=other.frames + 100), 1)


@pytest.mark.parametrize(
    ("joints", "neck", "head"),
    [
        ("l_shoulder r_shoulder l_ear r_ear", 0.5, 2.5),
        ("l_shoulder r_shoulder neck head l_ear r_ear", 2, 3),
        ("l_shoulder nose r_ear", None, None),
    ],
)
def test_neck_and_head_are_between_shoulders_and_ears_where_not_named(joints, neck, head):
    skeleton = Skeleton.with_midpoints(tuple(joints.split()))
    points = convert_joints(np.arange(len(skeleton))[:, None] * np.ones(2), skeleton, METRO_14)
    for name, expected in (("neck", neck), ("head", head)):
        expected_value = np.nan if expected is None else expected
        np.testing.assert_array_equal(points[METRO_14.index[name]], expected_value)


@pytest.mark.parametrize(("by_flow", "by_keypoints"), [(1, 1), (1, 0), (0, 1)])
def test_somebody_moves_only_if_the_flow_and_the_keypoints_say_so(rng, by_flow, by_keypoints):
    """Behind a performer, the flow is the performer's. And keypoints jitter."""
    frames = np.arange(20)
    jitter = by_keypoints * rng.normal(0, 20, (20, 33, 2))
    columns = {
        "joints_2d": 100 * BODY[:, :2] + 200 + jitter,
        "flow": by_flow * rng.normal(0, 20, (20, 3, 14, 2)),
        "fb_error": np.zeros((20, 14)),
        "colours": np.zeros((20, 4, 3)),
        "scores": np.ones(20),
        "is_detected": np.zeros(20),
    }
    track = Track(0, Mock(Observation), frames, columns)
    camera = CameraMotion(frames / 10, np.full((20, 3, 3), np.nan))
    moves = track.to_tracklet(0, all_frames(frames / 10, SIZE), camera).moves
    assert (moves[:-3] == by_flow * by_keypoints).all()
