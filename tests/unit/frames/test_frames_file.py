from fractions import Fraction

import cv2
import h5py
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from video_files import extract_with, write_video

from flowpose.errors import InputError
from flowpose.frames.cropped_frames import jpeg_round_trip
from flowpose.geometry.frames import CropTransform, TrackingCrop, VideoInfo
from flowpose.io.storage.frames_file import open_frames, read_header

WIDTH = 64
HEIGHT = 48
N_FRAMES = 14
FPS = 50
SETTINGS = {"first": 1, "step": 5, "count": None, "crop": None, "width": None, "jpeg": False}

crops = st.tuples(
    st.integers(0, 500), st.integers(0, 500), st.integers(1, 2000), st.integers(1, 2000)
)


@pytest.fixture(scope="module")
def images():
    """RGB images (n, h, w, 3), smooth enough for a JPEG, each of another colour."""
    rows, columns = np.mgrid[:HEIGHT, :WIDTH]
    return np.stack(
        [np.stack([2 * columns, 3 * rows, 0 * rows + 15 * t], -1) for t in range(N_FRAMES)]
    ).astype(np.uint8)


@pytest.fixture(scope="module")
def video(images, tmp_path_factory):
    """The images as a lossless video."""
    path = tmp_path_factory.mktemp("video") / "video.avi"
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"FFV1"), FPS, (WIDTH, HEIGHT))
    for image in images:
        writer.write(image[..., ::-1])
    writer.release()
    return path


@pytest.fixture
def extract(video, tmp_path, provenance):
    """Extracts frames with some settings changed; returns them and their header."""

    def run(source=video, **changes):
        path = tmp_path / "frames.h5"
        extract_with(path, source, provenance, **SETTINGS | changes)
        with open_frames(path) as frames:
            return np.stack(list(frames)), read_header(path)

    return run


@pytest.mark.parametrize(
    ("settings", "frames"),
    [({"step": 2}, [5, 7, 9, 11]), ({"first": 6, "step": 1, "count": 3}, [6, 7, 8])],
)
def test_frames_without_the_person_do_not_shift_the_others(extract, settings, frames):
    """`first` counts from the start of the video, not from the person's first frame."""
    assert extract(frame_range=range(5, 12), **settings)[1].index.tolist() == frames


def test_scaling_by_half_keeps_pixel_centres():
    """Pixels 0 and 1, centres at 0 and 1, become pixel 0, whose centre they surround."""
    view = CropTransform.from_video_size((100, 80), None, 50)
    assert view.size == (50, 40)
    points = np.array([[0.5, 0.5], [-0.5, -0.5], [2.5, 4.5], [99.5, 79.5]])
    expected = [[0, 0], [-0.5, -0.5], [1, 2], [49.5, 39.5]]
    np.testing.assert_allclose(view.to_frame(points), expected)


@given(crops, st.integers(16, 2000))
def test_corners_of_the_crop_are_corners_of_the_frame(crop, width):
    view = CropTransform.from_video_size((2500, 2500), crop, width)
    x, y, w, h = crop
    corners = view.to_frame(np.array([[x - 0.5, y - 0.5], [x + w - 0.5, y + h - 0.5]]))
    np.testing.assert_allclose(corners[0], -0.5)
    np.testing.assert_allclose(corners[1], np.array(view.size) - 0.5, atol=1e-6)
    assert view.size[0] == width
    assert abs(view.size[1] - h * width / w) <= 0.5 + 1e-9


@pytest.mark.parametrize("width", [WIDTH * 3 // 4, WIDTH * 2])
def test_pixels_are_scaled_as_points_are(images, width):
    """An image whose red is twice its column: a frame's red is twice where it came from."""
    view = CropTransform.from_video_size((WIDTH, HEIGHT), (8, 4, 32, 32), width)
    frame = view.apply(images[0])
    assert frame.shape == (width, width, 3)
    inner = slice(width // 4, -(width // 4))
    columns = np.arange(width)[inner]
    centres = (columns + 0.5) * 32 / width - 0.5
    np.testing.assert_allclose(frame[inner, inner, 0].mean(0), 2 * (8 + centres), atol=0.6)
    np.testing.assert_allclose(frame[inner, inner, 1].mean(1), 3 * (4 + centres), atol=0.6)


@pytest.mark.parametrize(
    ("aspect", "scaled", "size"),
    [
        (3 / 2, {"width": None}, (96, 48)),
        (2 / 3, {"width": None}, (64, 72)),
        (3 / 2, {"width": 48}, (48, 24)),
        (2 / 3, {"width": None, "max_side": 36}, (32, 36)),
    ],
)
def test_frames_have_square_pixels(images, aspect, scaled, size):
    """Non-square pixels are stretched as in a player, and points move with them."""
    view = CropTransform.from_video_size((WIDTH, HEIGHT), None, **scaled, aspect=aspect)
    frame = view.apply(images[0])
    assert (view.size, frame.shape[1::-1]) == (size, size)
    rows, columns = np.mgrid[4 : size[1] - 4, 4 : size[0] - 4]
    x, y = np.moveaxis(view.to_video(np.stack([columns, rows], -1).astype(float)), -1, 0)
    np.testing.assert_allclose(frame[rows, columns, 0], 2 * x, atol=1.1)
    np.testing.assert_allclose(frame[rows, columns, 1], 3 * y, atol=1.1)


def test_frames_with_narrow_pixels_are_stretched(extract, tmp_path):
    images = np.zeros((3, 60, 80, 3), np.uint8)
    path = write_video(tmp_path / "pal.mp4", images, "libx264", aspect=Fraction(3, 2))
    frames, header = extract(path, first=0, step=1)
    assert frames.shape[1:3] == (60, 120)
    assert header.video == VideoInfo((80, 60), FPS, 3, 1.5)
    frames, header = extract(path, first=0, step=1, crop=(20, 10, 40, 30), max_side=40)
    assert frames.shape[1:3] == (20, 40) and header.crop.box == (20, 10, 40, 30)


def test_frames_that_shrink_average_all_pixels(images):
    stripes = np.zeros_like(images[0])
    stripes[:, ::4] = 200
    frame = CropTransform.from_video_size((WIDTH, HEIGHT), None, WIDTH // 4).apply(stripes)
    np.testing.assert_array_equal(frame, np.full((HEIGHT // 4, WIDTH // 4, 3), 50))


@pytest.mark.parametrize(
    ("first", "step", "count", "index"),
    [(0, 3, 4, [0, 3, 6, 9]), (11, 1, 99, [11, 12, 13])],
)
def test_frames_used_are_every_nth_in_rgb(extract, images, first, step, count, index):
    frames, header = extract(first=first, step=step, count=count)
    assert header.index.tolist() == index
    np.testing.assert_array_equal(frames, images[index])


def test_the_header_has_the_crop_and_the_times(extract, video):
    frames, header = extract(crop=(10, 4, 40, 20), width=36)
    assert frames.shape == (3, 18, 36, 3)
    assert header.crop == CropTransform.from_video_size((WIDTH, HEIGHT), (10, 4, 40, 20), 36)
    assert header.video == VideoInfo((WIDTH, HEIGHT), FPS, N_FRAMES)
    np.testing.assert_allclose(header.time, np.array([1, 6, 11]) / FPS, rtol=1e-12)


@pytest.mark.parametrize(
    ("crop", "size"),
    [
        (None, (32, 24)),
        ((4, 4, 32, 17), (32, 17)),
        ((0, 0, 20, 30), (20, 30)),
    ],
)
def test_frames_are_scaled_down_to_a_longest_side_and_never_up(extract, crop, size):
    frames, header = extract(crop=crop, max_side=32)
    assert (header.crop.size, frames.shape[1:3]) == (size, size[::-1])
    _, _, width, height = header.crop.box
    assert header.crop.scale == (size[0] / width, size[1] / height)


def test_frames_are_used_by_their_time(extract, images):
    frames, header = extract(first=0, step=None, rate=25, start=0.1, end=0.2)
    assert header.index.tolist() == [5, 7, 9]
    np.testing.assert_array_equal(frames, images[[5, 7, 9]])
    with pytest.raises(InputError, match=r"video.avi: .*0.28 s.*\b14\b.*\b0\b"):
        extract(first=0, step=1, start=1)


def test_a_crop_may_be_found_from_the_frames_that_are_used(extract, images):
    calls = []

    def crop(indices, video_header):
        times, size, aspect = video_header.time, video_header.video.size, video_header.video.aspect
        calls.append((list(indices), size, (times * FPS).round(9).tolist(), aspect))
        return (3, 2, 20, 30)

    frames, header = extract(crop=crop)
    assert calls == [([1, 6, 11], (WIDTH, HEIGHT), list(range(N_FRAMES)), 1)]
    assert header.crop == CropTransform((3, 2, 20, 30))
    np.testing.assert_array_equal(frames, images[[1, 6, 11], 2:32, 3:23])


def test_the_crop_may_track_a_person(extract, images):
    crops = np.array([[0, 4, 20, 30], [9, 2, 40, 15], [44, 18, 20, 30]])
    frames, header = extract(crop=lambda *_: TrackingCrop(crops, (20, 30)))
    np.testing.assert_array_equal(frames[0], images[1, 4:34, :20])
    np.testing.assert_array_equal(
        frames[1], CropTransform((9, 2, 40, 15), (0.5, 2)).apply(images[6])
    )
    np.testing.assert_array_equal(frames[2], images[11, 18:, 44:])
    assert header.crop.size == (20, 30)
    np.testing.assert_array_equal(header.crop.boxes, crops)


def test_jpeg_mode_compresses_the_frames(extract, images):
    frames, _ = extract(jpeg=True)
    assert (frames != images[[1, 6, 11]]).any()
    np.testing.assert_array_equal(frames[0], jpeg_round_trip(images[1]))
    assert abs(frames.astype(int) - images[[1, 6, 11]]).max() < 30


def test_jpeg_is_of_quality_75_with_colours_at_half_the_size(images):
    """As another encoder makes it, to a grey level or two."""
    noise = np.random.default_rng(0).integers(0, 40, images[1].shape, np.uint8)
    image = images[1] // 2 + noise
    _, encoded = cv2.imencode(".jpg", image[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 75])
    expected = cv2.imdecode(encoded, cv2.IMREAD_COLOR)[..., ::-1].astype(int)
    assert np.abs(jpeg_round_trip(image) - expected).max() <= 2
    assert np.abs(image - expected).max() > 10


def test_a_missing_video_is_named(extract, tmp_path):
    with pytest.raises(InputError, match=r"none.mp4: .*no such"):
        extract(tmp_path / "none.mp4")


def test_a_truncated_video_is_noticed_even_if_the_frames_used_are_there(extract, video, tmp_path):
    cut = tmp_path / "cut.avi"
    cut.write_bytes(video.read_bytes()[: video.stat().st_size // 2])
    with pytest.raises(InputError, match=r"cut.avi: .*\b14\b.*truncated"):
        extract(cut, step=1, count=3)
    assert not (tmp_path / "frames.h5").exists()


def test_a_video_without_frames_is_named(extract, tmp_path):
    path = tmp_path / "empty.avi"
    fourcc = cv2.VideoWriter.fourcc(*"FFV1")
    cv2.VideoWriter(str(path), fourcc, FPS, (WIDTH, HEIGHT)).release()
    with pytest.raises(InputError, match=r"empty.avi: .*frame"):
        extract(path)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"first": 12, "step": 1}, r"\b14\b.*\b2\b"),
        ({"first": 99}, r"\b14\b.*\b0\b"),
        ({"crop": (0, 0, 65, 48)}, "crop.*64 x 48"),
        ({"crop": (0, 1, 64, 48)}, "crop.*64 x 48"),
        ({"crop": (0, 0, 15, 48)}, r"15 x 48.*\b16\b"),
        ({"crop": (0, 0, 64, 20), "width": 32}, r"32 x 10.*\b16\b"),
    ],
)
def test_settings_that_do_not_fit_the_video_or_raft_are_refused(extract, changes, message):
    with pytest.raises(InputError, match=rf"video.avi: .*{message}"):
        extract(**changes)


def test_a_damaged_frame_is_noticed_when_it_is_read(extract, tmp_path):
    extract()
    path = tmp_path / "frames.h5"
    with h5py.File(path) as h5:
        chunk = h5["frames"].id.get_chunk_info(2)
    content = bytearray(path.read_bytes())
    content[chunk.byte_offset + 9] ^= 1
    path.write_bytes(content)
    with open_frames(path) as frames, pytest.raises(InputError, match=r"frames.h5: .*damaged"):
        assert frames[0].shape == (HEIGHT, WIDTH, 3)
        frames[2]


def test_frames_just_large_enough_for_raft_are_kept(extract):
    frames, _ = extract(crop=(0, 0, 16, 16))
    assert frames.shape == (3, 16, 16, 3)
