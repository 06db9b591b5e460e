"""The key `rotate`, for files with their own rotation tag, for folders and for arrays."""

from fractions import Fraction

import numpy as np
import pytest
from PIL import Image
from video_files import set_rotation, write_video

import flowpose
from flowpose.api.array_checks import parse_source
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.rotation import rotate_video
from flowpose.frames.video.source import VideoFrames, VideoSource

# Blocks of 16 px, each with its own grey. No rotation or reflection gives the same image.
BLOCKS = np.kron(np.arange(6).reshape(2, 3) * 40, np.ones((16, 16)))
IMAGES = np.tile(BLOCKS[..., None], (3, 1, 1, 3)).astype(np.uint8)


def assert_rotated(video, degrees, fps=None):
    """Check the size and the images of a video, also if they are scaled while they are decoded."""
    expected = np.rot90(IMAGES, -degrees // 90, axes=(1, 2))
    info = probe_video(video, fps=fps).video
    assert info.size == expected.shape[2:0:-1]
    np.testing.assert_allclose(list(VideoFrames(video, range(3), fps)), expected, atol=8)
    half = (info.size[0] // 2, info.size[1] // 2)
    small = np.array(list(VideoSource(video, fps=fps).read_images(info, range(3), half)))
    np.testing.assert_allclose(small[:, 4::8, 4::8], expected[:, 8::16, 8::16], atol=8)


@pytest.mark.parametrize("tag", [0, 90, 180])
@pytest.mark.parametrize("rotate", [90, 180, 270])
def test_a_file_is_rotated_clockwise_after_its_own_tag(tmp_path, tag, rotate):
    path = write_video(tmp_path / "a.mp4", IMAGES, "libx264", options={"crf": "1"})
    set_rotation(path, tag)
    assert_rotated(rotate_video(path, rotate), tag + rotate)


@pytest.mark.parametrize("rotate", [90, 180, 270])
def test_folders_and_arrays_are_rotated_like_files(tmp_path, rotate):
    for t, image in enumerate(IMAGES):
        Image.fromarray(image).save(tmp_path / f"{t}.png")
    for given in tmp_path, IMAGES:
        video = parse_source(given, 30, rotate)
        assert_rotated(video.source, rotate, 30)
        assert_rotated(video.listed, rotate, 30)


def test_a_quarter_turn_inverts_the_aspect_of_the_pixels(tmp_path):
    # Matroska is probed by a second pass over the file.
    path = write_video(tmp_path / "a.mkv", IMAGES, "libx264", aspect=Fraction(2))
    info = probe_video(rotate_video(path, 270)).video
    assert (info.size, info.aspect) == ((32, 48), 0.5)


def test_the_flow_is_that_of_the_rotated_video():
    texture = np.kron(np.random.default_rng(0).integers(0, 255, (12, 20)), np.ones((4, 4), int))
    to_the_right = [np.roll(texture, 2 * t, axis=1) for t in range(2)]
    (flow,) = flowpose.video_flow(to_the_right, fps=30, rotate=90, people=0)
    assert flow.shape == (80, 48, 2)
    np.testing.assert_allclose(np.median(flow, axis=(0, 1)), [0, 2], atol=0.2)


@pytest.mark.parametrize("rotate", [45, -90, 360])
def test_other_angles_are_refused(rotate):
    with pytest.raises(flowpose.InputError, match=rf"rotate: .*270.*{rotate}"):
        flowpose.video_poses(IMAGES, fps=30, rotate=rotate)
