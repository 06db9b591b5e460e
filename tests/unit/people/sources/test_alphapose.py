"""AlphaPose's `alphapose-results.json`. The entries have the fields and ids of real files."""

import json

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.formats import read_source
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import WITH_FEET, convert_joints
from flowpose.types.estimates import align_to_video

N_FRAMES = 12


def entry(image_id, n_joints=17, idx=(0.0,), y=50):
    """Joint number j has x = j."""
    keypoints = [number for joint in range(n_joints) for number in (joint, y, 0.8)]
    other = {"category_id": 1, "score": 2.9, "box": [0.0, 20.5, 140.0, 60.0]}
    return {"image_id": image_id, "keypoints": keypoints, "idx": idx, **other}


@pytest.fixture
def read(tmp_path):
    def read(entries, images=(), **keys):
        file = tmp_path / "alphapose-results.json"
        file.write_text(json.dumps(entries))
        detections = read_source("keypoints", {"format": "coco", "file": file, **keys})
        return align_to_video(detections, VideoInfo((640, 480), 30, N_FRAMES, filenames=images))

    return read


@pytest.mark.parametrize(
    ("ids", "frames"),
    [
        (["0.jpg", "2.jpg", "2.jpg", "10.jpg"], [0, 2, 2, 10]),
        # The person enters late.
        (["1.jpg", "11.jpg"], [1, 11]),
        (["3.jpg", "4.jpg"], [3, 4]),
        # Images that were extracted from the video, and count from 1.
        ([f"out-{number:03}.png" for number in range(1, 13)], list(range(12))),
        ([f"{number}.jpg" for number in range(1, 13)], list(range(12))),
    ],
)
def test_image_ids_give_the_frames_of_a_video(read, ids, frames):
    assert read([entry(image_id) for image_id in ids]).frames.tolist() == frames


def test_other_images_are_found_by_name_and_their_first_number_is_not_guessed(read):
    entries = [entry("0002.jpg"), entry("0005.jpg")]
    images = tuple(f"{number:04}" for number in range(1, 13))
    assert read(entries, images).frames.tolist() == [1, 4]
    with pytest.raises(InputError, match="is its first frame number 0 or 1"):
        read(entries)


@pytest.mark.parametrize("n_joints", [17, 26, 68, 133, 136])
def test_the_number_of_joints_gives_the_skeleton(read, n_joints):
    detections = read([entry("0.jpg", n_joints)])
    x = convert_joints(detections.points, detections.skeleton, WITH_FEET)[0, :, 0]
    assert x[:12].tolist() == [16, 14, 12, 11, 13, 15, 10, 8, 6, 5, 7, 9]
    # The neck, the head and the feet.
    is_coco = n_joints in (17, 133)
    expected = [5.5, 3.5, *[np.nan] * 4] if is_coco else [18, 17, 25, 21, 24, 20]
    np.testing.assert_array_equal(x[12:], expected)


def test_idx_selects_a_track(read):
    entries = [entry("0.jpg", idx=1), entry("1.jpg", idx=2, y=70), entry("1.jpg", idx=1, y=60)]
    assert read(entries).crowded_frames.tolist() == [1]
    track = read(entries, idx=1)
    assert (track.frames.tolist(), track.points[:, 0, 1].tolist()) == ([0, 1], [50, 60])
    assert read(entries, idx=2).frames.tolist() == [1]


@pytest.mark.parametrize(
    ("content", "keys", "message"),
    [
        ([entry("0.jpg", 21)], {}, "keypoints: expected 17, 26, 68, 133, 136 joints, found 21"),
        ([entry("0.jpg", idx=[[0.0], [0.0]])], {"idx": 0}, "idx: .* not tracked .*--pose_track"),
        ([entry("0.jpg", idx=2)], {"idx": 1}, r"idx: there is no track 1 .* one of \[2\]"),
        ({"0.jpg": {"version": "AlphaPose v0.3", "people": []}}, {}, "not a JSON .*--format coco"),
    ],
)
def test_errors_say_what_to_do(read, content, keys, message):
    with pytest.raises(InputError, match=f"alphapose-results.json: {message}"):
        read(content, **keys)
