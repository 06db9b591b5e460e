"""Frames of a camera with more than 8 bits are neither dark nor blown out."""

import av
import cv2
import numpy as np
import pytest

from flowpose.frames.video.decoding import open_video

# The first frame is dark, as in a fade-in.
IMAGES = [np.tile(np.arange(0, 256, 4, np.uint16), (32, 1)) // dimming for dimming in (20, 1, 5)]


def write_images(folder, images):
    for n, image in enumerate(images):
        cv2.imwrite(folder / f"{n}.tif", image)
    return folder


def write_video(folder, images, pixels="gray16le"):
    with av.open(folder / "a.mkv", "w") as file:
        stream = file.add_stream("ffv1", rate=30, width=64, height=32, pix_fmt=pixels)
        for image in images:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="gray16le")))
        file.mux(stream.encode())
    return folder / "a.mkv"


def write_colour_video(folder, images):
    return write_video(folder, images, "gbrp16le")


def read(path, size=None):
    with open_video(path, fps=30) as video:
        return np.array([image[..., 1] for _, image in video.read_images(range(3), size)], int)


@pytest.mark.parametrize(
    ("write", "factor"),
    [
        (write_images, 16),
        (write_images, np.float32(1 / 255)),
        (write_video, 4),
        (write_video, 16),
        (write_video, 256),
        (write_colour_video, 16),
    ],
)
def test_stuck_pixels_do_not_change_the_others(tmp_path, write, factor):
    is_stuck = np.zeros((32, 64), bool)
    is_stuck[0, 0] = is_stuck[10:12, 20:22] = is_stuck[:, 40] = True
    path = write(tmp_path, [np.where(is_stuck, 65535, image * factor) for image in IMAGES])
    np.testing.assert_allclose(read(path), np.where(is_stuck, 255, IMAGES), atol=1)
    np.testing.assert_allclose(read(path, (32, 16))[1, -1, :16], np.arange(2, 128, 8), atol=2)


@pytest.mark.parametrize("write", [write_images, write_video])
def test_a_small_lamp_in_a_dark_scene_counts(tmp_path, write):
    image = np.full((32, 64), 10 * 256, np.uint16)
    image[10:16, 20:26] = 200 * 256
    np.testing.assert_allclose(read(write(tmp_path, [image] * 3))[0], image / 256, atol=1)
