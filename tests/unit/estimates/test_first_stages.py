"""The stages from a video and its estimates to the frames and the initial estimate."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest
from fake_mediapipe import FakeMediaPipe
from first_stages import assemble_tracks
from video_files import write_video

from flowpose.errors import InputError
from flowpose.estimates.sources.files import read_files
from flowpose.estimates.tracking.find_people import find_people
from flowpose.frames.extract_frames import extract_frames
from flowpose.frames.video.decoding import probe_video
from flowpose.io.storage.people_file import write_people
from flowpose.settings import VideoSettings


def settings(**values):
    return VideoSettings.parse({"frames": {"first": 0, "step": 2}, "crop": "person"} | values)


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    """One person is in all 60 frames, another one in frames 10 to 39."""
    # The flow needs a texture. It is too dark to be taken for a person.
    texture = np.random.default_rng(0).integers(0, 90, (60, 80, 3), np.uint8)
    pictures = np.tile(cv2.resize(texture, (320, 240)), (60, 1, 1, 1))
    pictures[:, 100:112, 80:92] = 255
    pictures[10:40, 110:120, 240:250] = 255
    path = tmp_path_factory.mktemp("two") / "two.mkv"
    write_video(path, pictures, "ffv1", fps=30)
    return path


@pytest.fixture(scope="module")
def tracks(video):
    return find_people(video, FakeMediaPipe(), settings())


# While somebody is tracked, the detector runs at every fourth keyframe: in frames 0, 12, ...
@pytest.mark.slow
@pytest.mark.parametrize(("person", "used"), [(1, range(0, 60, 2)), (2, range(12, 40, 2))])
def test_both_stages_choose_the_frames_that_have_the_person(video, tracks, person, used):
    chosen = settings(person=person)
    initial = assemble_tracks(tracks, chosen)
    frames = extract_frames(video, tracks, chosen, only_with_person=True)
    assert len(list(frames)) == len(initial.pose.joints_3d) == len(used)
    assert initial.header.frame_range == frames.header.frame_range == used
    assert initial.header.crop == frames.header.crop


@pytest.mark.slow
def test_the_count_of_frames_begins_where_the_person_enters(video):
    chosen = settings(person=2, frames={"first": 0, "step": 2, "count": 4})
    tracks = find_people(video, FakeMediaPipe(), chosen)
    assert assemble_tracks(tracks, chosen).header.index.tolist() == [12, 14, 16, 18]


@pytest.mark.slow
def test_another_tools_pose_keeps_all_frames(video, tracks):
    """METRO's poses are of the frames used, wherever MediaPipe sees the person."""
    frames = extract_frames(video, tracks, settings(person=2))
    assert frames.header.frame_range == range(0, 60, 2)


@pytest.mark.slow
def test_in_a_crowd_the_crop_is_around_the_one_who_is_chosen(video, tmp_path):
    joints = np.array([[[60, 60], [112, 160]] * 8, [[230, 80], [260, 150]] * 8])
    keypoints = [
        {"image_id": frame, "keypoints": np.insert(points, 2, 1, axis=1).ravel().tolist()}
        for frame in range(60)
        for points in np.pad(joints, ((0, 0), (0, 1), (0, 0)), mode="edge")
    ]
    (tmp_path / "coco.json").write_text(json.dumps(keypoints))
    source = {"format": "coco", "file": tmp_path / "coco.json"}
    (people,) = read_files({"keypoints": source}, probe_video(video)).values()
    x, _, width, _ = extract_frames(video, people, settings(person=2)).header.crop.box
    assert 112 < x < 230 and x + width > 260


def test_tracks_of_other_frames_get_their_flow_from_the_video(video, tracks):
    chosen = settings(frames={"first": 0, "step": 4})
    initial = assemble_tracks(tracks, chosen, video=video)
    # The person stands still.
    moved = initial.joint_flow.tracks[0] - initial.keypoints.joints_2d
    assert moved.shape == (15, 14, 2) and np.nanmax(np.abs(moved)) < 0.5
    assert len(initial.background.centre) == 15


def test_the_initial_estimate_has_a_sparse_flow_and_is_not_rounded(tracks):
    """The guided method needs that flow, and the paper's needs every digit."""
    initial = assemble_tracks(tracks, settings())
    assert initial.joint_flow is not None
    assert 0 < np.abs(initial.pose.round().joints_2d - initial.pose.joints_2d).max() <= 2**-8


def test_intrinsics_are_scaled_to_a_video_of_the_same_aspect_ratio(tracks):
    chosen = settings(intrinsics=[300, 300, 159.5, 119.5])
    for size, expected in (
        ((320, 240), (300, 300, 159.5, 119.5)),
        ((640, 480), (150, 150, 79.5, 59.5)),
    ):
        video = assemble_tracks(tracks, chosen, calibrated_size=size).header.video
        assert video.intrinsics == expected
    with pytest.raises(InputError, match=r"intrinsics.*\(640, 360\)"):
        assemble_tracks(tracks, chosen, calibrated_size=(640, 360))


def test_nobody_is_an_error_unless_the_flow_can_be_scored_without_a_person(tmp_path):
    write_video(tmp_path / "empty.mkv", np.zeros((6, 64, 64, 3), np.uint8), "ffv1", fps=30)
    search = tmp_path / "empty.mkv", FakeMediaPipe(), settings(crop=None)
    with pytest.raises(InputError, match=r"empty.mkv: .*nobody"):
        find_people(*search)
    tracks = find_people(*search, allow_nobody=True)
    initial = assemble_tracks(tracks, settings(crop=None))
    assert initial.pose.missing == (0, 1, 2)
    with pytest.raises(InputError, match=r"empty.mkv: .*nobody"):
        assemble_tracks(tracks, settings())


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"person": 3}, r"person: 3: .*two.mkv\D+2\b"),
        ({"crop": [300, 0, 100, 100]}, r"two.mkv: .*crop.*\(400, 100\)"),
        ({"frames": {"start": 5}}, r"two.mkv: \D*2.00 s\D+60\D+0\b"),
    ],
)
def test_settings_that_do_not_fit_the_video_are_refused(tracks, change, message):
    with pytest.raises(InputError, match=message):
        assemble_tracks(tracks, settings(**change))


def test_tracks_are_taken_for_a_copy_of_their_video(video, tracks, tmp_path, provenance, caplog):
    (copy := tmp_path / "renamed.mkv").write_bytes(Path(video).read_bytes())
    write_people(file := tmp_path / "people.h5", {"tracks": tracks}, provenance)
    found = read_files({"keypoints": {"format": "people", "file": file}}, probe_video(copy))
    assert found["keypoints"].count == 2 and "people.h5" not in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize("shape", [(60, 480, 480, 3), (30, 240, 320, 3), (60, 240, 320, 3)])
def test_tracks_of_another_video_are_refused(tracks, shape, tmp_path, provenance):
    """The last video has the size and the length of the right one, as a second camera has."""
    other = write_video(tmp_path / "other.mkv", np.zeros(shape, np.uint8), "ffv1", fps=30)
    write_people(file := tmp_path / "people.h5", {"tracks": tracks}, provenance)
    with pytest.raises(InputError, match=r"people\.h5"):
        read_files({"keypoints": {"format": "people", "file": file}}, probe_video(other))


def test_a_file_that_is_no_video_is_refused(tmp_path):
    (tmp_path / "a.avi").write_text("This is not a video.")
    with pytest.raises(InputError, match=r"a.avi: "):
        extract_frames(tmp_path / "a.avi", None, settings(crop=None))
