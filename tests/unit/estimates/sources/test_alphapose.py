"""AlphaPose's `alphapose-results.json`. The entries have the fields and ids of real files."""

import json

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.geometry.skeletons import WITH_FEET, convert_joints


def entry(image_id, n_joints=17):
    """Joint number j has x = j."""
    keypoints = [number for joint in range(n_joints) for number in (joint, 50, 0.8)]
    other = {"category_id": 1, "score": 2.9, "box": [0.0, 20.5, 140.0, 60.0]}
    return {"image_id": image_id, "keypoints": keypoints, "idx": [0.0], **other}


@pytest.fixture
def load(tmp_path):
    def run(entries, images=()):
        (file := tmp_path / "alphapose-results.json").write_text(json.dumps(entries))
        return read("coco", video(12, images=images), file=file)

    return run


def test_other_images_are_found_by_name_and_their_first_number_is_not_guessed(load):
    entries = [entry("0002.jpg"), entry("0005.jpg")]
    images = tuple(f"{number:04}" for number in range(1, 13))
    assert load(entries, images).frames.tolist() == [1, 4]
    with pytest.raises(InputError, match=r"alphapose-results.json: .*\{first: 0\}"):
        load(entries)


@pytest.mark.parametrize("n_joints", [17, 26, 68, 133, 136])
def test_the_number_of_joints_gives_the_skeleton(load, n_joints):
    people = load([entry("11.jpg", n_joints)])
    x = convert_joints(people.joints_2d, people.skeleton, WITH_FEET)[0, :, 0]
    assert x[:12].tolist() == [16, 14, 12, 11, 13, 15, 10, 8, 6, 5, 7, 9]
    # The neck, the head and the feet.
    is_coco = n_joints in (17, 133)
    expected = [5.5, 3.5, *[np.nan] * 4] if is_coco else [18, 17, 25, 21, 24, 20]
    np.testing.assert_array_equal(x[12:], expected)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ([entry("0.jpg", 21)], r"keypoints: .*17, 26, 68, 133, 136\D+21\b"),
        ({"0.jpg": {"version": "AlphaPose v0.3", "people": []}}, ".*--format coco"),
    ],
)
def test_errors_say_what_to_do(load, content, message):
    with pytest.raises(InputError, match=f"alphapose-results.json: {message}"):
        load(content)
