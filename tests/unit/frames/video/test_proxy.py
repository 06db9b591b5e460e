"""Small images of a large video cost one decoding, and do not depend on what was read before."""

import shutil

import cv2
import numpy as np
import pytest
from video_files import B_FRAMES, count_decodings, set_rotation, write_video

from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.rotation import rotate_video
from flowpose.frames.video.source import VideoFrames

N, SMALL = 50, (320, 16)
PICTURE = cv2.resize(np.random.default_rng(0).integers(0, 256, (2, 20, 3), np.uint8), (1280, 64))
IMAGES = np.array([np.roll(PICTURE, 20 * t, 1) for t in range(N)])


def write(path, images=IMAGES):
    return write_video(path, images, "libx264", options=B_FRAMES | {"g": "10"})


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a.mp4", "a.mkv"])
def test_the_check_of_the_end_and_all_small_images_share_one_decoding(tmp_path, monkeypatch, name):
    path, decoded = write(tmp_path / name), count_decodings(monkeypatch)
    probe_video(path, check_end=True)
    images = list(VideoFrames(path, range(N), size=SMALL))
    assert len(list(VideoFrames(path, range(5, N, 3), size=(640, 32)))) == 15
    assert len(decoded) <= N + 1
    expected = [cv2.resize(image, SMALL, interpolation=cv2.INTER_AREA) for image in IMAGES]
    assert np.abs(np.array(images, int) - expected).mean((1, 2, 3)).max() < 5


@pytest.mark.slow
@pytest.mark.parametrize("lack", ["room", "disk"])
def test_the_images_are_the_same_without_a_stored_copy(tmp_path, monkeypatch, lack):
    path = write(tmp_path / "a.mp4")
    list(VideoFrames(path, range(0, N, 3), size=SMALL))
    expected = list(VideoFrames(path, range(N), size=SMALL))
    if lack == "room":
        monkeypatch.setattr("flowpose.frames.video.proxy._MAX_FILE_BYTES", 20_000)
    else:
        monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
    copy, decoded = shutil.copy(path, tmp_path / "b.mp4"), count_decodings(monkeypatch)
    for _ in range(2):
        np.testing.assert_array_equal(list(VideoFrames(copy, range(N), size=SMALL)), expected)
    assert len(decoded) == 2 * N


def test_a_replaced_or_rotated_video_gets_its_own_images(tmp_path):
    (first,) = VideoFrames(path := write(tmp_path / "a.mp4", IMAGES[:1]), [0], size=SMALL)
    (turned,) = VideoFrames(rotate_video(path, 90), [0], size=SMALL[::-1])
    np.testing.assert_array_equal(turned, np.rot90(first, -1))
    set_rotation(write(path, 255 - IMAGES[:1]), 90)
    (other,) = VideoFrames(path, [0], size=SMALL[::-1])
    assert np.abs(255 - other.astype(int) - turned).mean() < 5
