"""VideoPose3D's file of keypoints for a user's own videos."""

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.formats import read_source
from flowpose.geometry.skeletons import COCO_17

POINTS = np.arange(1, 1 + 5 * 17 * 2, dtype=np.float32).reshape(5, 17, 2)


@pytest.fixture
def read(tmp_path):
    """Writes videos as `prepare_data_2d_custom.py` does, and reads them with some keys."""

    def run(videos, **keys):
        sizes = {name: {"w": 640, "h": 360} for name in videos}
        metadata = {"layout_name": "coco", "num_joints": 17, "video_metadata": sizes}
        positions = {name: {"custom": [points]} for name, points in videos.items()}
        file = tmp_path / "data_2d_custom_mine.npz"
        np.savez_compressed(file, positions_2d=positions, metadata=metadata)
        return read_source("keypoints", {"format": "videopose3d", "file": file} | keys)

    return run


def test_the_only_video_needs_no_name(read):
    detections = read({"walk.mp4": POINTS})
    np.testing.assert_array_equal(detections.points, POINTS)
    assert detections.skeleton == COCO_17 and (detections.confidence == 1).all()
    assert (detections.n_frames, detections.image_size) == (5, (640, 360))


def test_a_name_selects_one_of_several(read):
    detections = read({"run.mp4": POINTS[:3], "walk.mp4": 2 * POINTS}, video="walk.mp4")
    np.testing.assert_array_equal(detections.points, 2 * POINTS)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({}, r"2 videos \(set the key video to one of a.mp4, b.mp4\)"),
        ({"video": "a"}, r"no video a \(set the key video"),
        ({"video": "b.mp4"}, r"b.mp4: expected numbers of shape \(frames, 17, 2\)"),
        ({"format": "npz"}, "a VideoPose3D file .*set format: videopose3d"),
    ],
)
def test_errors_say_what_to_set(read, keys, message):
    with pytest.raises(InputError, match=message):
        read({"a.mp4": POINTS, "b.mp4": POINTS[:, :16]}, **keys)
