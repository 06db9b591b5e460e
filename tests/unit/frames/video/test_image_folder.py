"""Folders of images instead of a video."""

import cv2
import numpy as np
import pytest
from PIL import Image
from video_files import extract_with

from flowpose.errors import InputError
from flowpose.frames.video.decoding import open_video
from flowpose.geometry.frames import VideoInfo
from flowpose.io.storage.frames_file import open_frames, read_header

WIDTH = 40
HEIGHT = 30
# In this order; PNG keeps every px.
NAMES = ["7.png", "8.png", "9.png", "010.png", "11.PNG", "12.png", "13.png"]
N = len(NAMES)


def make_image(n, width=WIDTH, height=HEIGHT):
    rows, columns = np.mgrid[:height, :width]
    return np.stack([5 * columns, 7 * rows, 0 * rows + 30 * n], -1).astype(np.uint8)


@pytest.fixture
def folder(tmp_path):
    """Images, written in another order than that of their numbers, and other files."""
    folder = tmp_path / "it's a folder"
    folder.mkdir()
    for n in reversed(range(N)):
        Image.fromarray(make_image(n)).save(folder / NAMES[n])
    (folder / "notes.txt").write_text("no image")
    (folder / "._1.png").write_text("no image")
    return folder


def decode(folder, indices=range(99)):
    with open_video(folder, fps=12) as video:
        return video, dict(video.read_images(indices))


def test_images_are_frames_in_the_order_of_their_numbers(folder):
    video, frames = decode(folder)
    assert list(frames) == list(range(N))
    np.testing.assert_array_equal(
        np.stack(list(frames.values())), [make_image(n) for n in range(N)]
    )
    np.testing.assert_array_equal(video.times, np.arange(N) / 12)
    assert video.info == VideoInfo((WIDTH, HEIGHT), 12, N, filenames=tuple(NAMES))
    assert list(decode(folder, range(1, 5, 3))[1]) == [1, 4]


def test_images_become_the_frames_of_a_sequence(folder, tmp_path, provenance):
    for name in NAMES:
        (folder / name).rename(folder / f"übung {name}")
    selection = {"first": 0, "step": None, "rate": 6, "count": None, "start": 1 / 12, "end": None}
    size = {"crop": (5, 4, 20, 20), "width": None, "max_side": 16}
    extract_with(tmp_path / "frames.h5", folder, provenance, **selection, **size, fps=12, jpeg=True)
    header = read_header(tmp_path / "frames.h5")
    assert header.index.tolist() == [1, 3, 5]
    np.testing.assert_allclose(header.time, np.array([1, 3, 5]) / 12)
    assert (header.crop.size, header.fps) == ((16, 16), pytest.approx(6))
    assert header.video.filenames[2:5] == ("übung 9.png", "übung 010.png", "übung 11.PNG")
    with open_frames(tmp_path / "frames.h5") as frames:
        assert frames[2][..., 2].tolist() == [[150] * 16] * 16


def test_exif_orientation_is_applied_and_grey_images_become_rgb(folder):
    exif = Image.Exif()
    # The first row is the image's right side.
    exif[0x0112] = 6
    for n, name in enumerate(NAMES):
        Image.fromarray(np.rot90(make_image(n))).save(folder / name, exif=exif)
    Image.fromarray(make_image(3)[..., 0]).save(folder / NAMES[3])
    video, frames = decode(folder)
    assert video.size == (WIDTH, HEIGHT)
    np.testing.assert_array_equal(frames[4], make_image(4))
    np.testing.assert_array_equal(frames[3], np.repeat(make_image(3)[..., :1], 3, -1))


@pytest.mark.parametrize(
    ("suffix", "dtype", "factor", "channels"),
    [
        ("pgm", np.uint8, 1, 0),
        ("pgm", np.uint16, 4, 0),
        ("png", np.uint16, 257, 0),
        ("png", np.uint16, 16, slice(3)),
        ("tif", np.uint16, 16, 0),
        ("tif", np.uint16, 64, slice(3)),
        ("tif", np.float32, 1 / 255, 0),
    ],
)
def test_more_bits_are_scaled_alike_in_dark_and_bright_frames(
    tmp_path, suffix, dtype, factor, channels
):
    images = [(make_image(8) // dimming)[..., channels] for dimming in (20, 1, 5)]
    for n, image in enumerate(images):
        stored = np.atleast_3d(image)[..., ::-1].astype(dtype) * factor
        cv2.imwrite(tmp_path / f"{n}.{suffix}", stored)
    frames = [frame[..., channels] for frame in decode(tmp_path)[1].values()]
    np.testing.assert_allclose(np.array(frames, int), images, atol=dtype == np.float32)


def resize(folder):
    Image.fromarray(make_image(2, 41)).save(folder / NAMES[2])


def replace_with_text(folder):
    (folder / NAMES[2]).write_text("no image")


def truncate(folder):
    noise = np.random.default_rng(0).integers(0, 256, (HEIGHT, WIDTH, 3), np.uint8)
    Image.fromarray(noise).save(folder / NAMES[2])
    content = (folder / NAMES[2]).read_bytes()
    (folder / NAMES[2]).write_bytes(content[: len(content) // 2])


def make_16_bit(folder):
    Image.fromarray(np.full((HEIGHT, WIDTH), 300, np.uint16)).save(folder / NAMES[2])


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (resize, r"9.png: .*41 x 30.*7.png.*40 x 30"),
        (replace_with_text, r"9.png: "),
        (truncate, r"9.png: "),
        (make_16_bit, r"9.png: .*I;16"),
    ],
)
def test_an_invalid_image_is_named(folder, damage, message):
    damage(folder)
    with pytest.raises(InputError, match=message):
        decode(folder)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("9.png", ".9.png", "010.png follows 8.png"),
        ("13.png", "9.jpg", "9.png follows 9.jpg"),
        ("13.png", "cover.png", "cover.png follows 12.png"),
    ],
    ids=["missing", "twice", "stray"],
)
def test_a_gap_that_would_shift_the_frames_is_named(folder, old, new, message):
    (folder / old).rename(folder / new)
    with pytest.raises(InputError, match=f"it's a folder: .*{message}"):
        decode(folder)


def test_images_without_numbers_are_in_alphabetical_order(folder):
    for name, letter in zip(NAMES, "abcdefg", strict=True):
        (folder / name).rename(folder / f"{letter}.png")
    np.testing.assert_array_equal(decode(folder)[1][5], make_image(5))


def test_a_folder_needs_a_frame_rate(folder):
    with pytest.raises(InputError, match=r"it's a folder: .*fps=30"):
        open_video(folder).__enter__()


def test_a_folder_without_images_is_refused(folder):
    for name in NAMES:
        (folder / name).unlink()
    with pytest.raises(InputError, match=r"it's a folder: .*\.bmp, \.jpeg"):
        decode(folder)
