"""Frames from the small copies of a video's images."""

from fractions import Fraction

import numpy as np
import pytest
from video_files import extract_with, set_rotation, write_video

from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.io import hdf5
from flowpose.io.frames_file import open_frames, read_header
from flowpose.io.images_file import ImageReader, ImageWriter
from flowpose.io.video.decoding import open_video

SIZE = (402, 306)
SPOT = np.array([170.3, 150.6])
INDICES = range(1, 8, 2)
TRACKING_CROP = TrackingCrop(
    np.array([(60 - 9 * t, 70 + t, 180 + 14 * t, 180 + 14 * t) for t in range(4)]), (64, 64)
)


def spot(position):
    """An image with a blurred orange spot."""
    y, x = np.indices(SIZE[::-1])
    bright = np.exp(-((x - position[0]) ** 2 + (y - position[1]) ** 2) / (2 * 14**2))
    return (bright[..., None] * [250, 180, 100]).round().astype(np.uint8)


def centroid(image):
    """x and y of the spot, px."""
    weights = (image @ [0.3, 0.59, 0.11]) ** 2
    return np.array([np.average(axis, weights=weights) for axis in np.indices(weights.shape)[::-1]])


@pytest.fixture
def files(tmp_path, provenance):
    """Writes a video of a moving spot, and copies of some images, each in another size."""

    def write(aspect=None, degrees=0, scales=(2, 0.7, 0.5, 0.23)):
        frames = np.stack([spot(SPOT + [3 * t, -t]) for t in range(8)])
        video, images = tmp_path / "spot.mp4", tmp_path / "images.h5"
        set_rotation(write_video(video, frames, "libx264", aspect=aspect), degrees)
        with hdf5.create(images, provenance) as h5, open_video(video) as source:
            writer = ImageWriter(h5)
            for (index, image), scale in zip(source.read_images(INDICES), scales, strict=True):
                writer.add(index, image, scale)
            writer.finish(FramesHeader.for_all_frames(source.info, source.times))
        return video, images

    return write


@pytest.fixture
def extract(tmp_path, provenance):
    def run(video, images, **changes):
        path = tmp_path / "frames.h5"
        settings = {"first": 1, "step": 2, "count": None, "crop": None, "width": 80, "jpeg": False}
        extract_with(path, video, provenance, images=images, **settings | changes)
        with open_frames(path) as frames:
            return np.stack(list(frames)), read_header(path)

    return run


@pytest.mark.parametrize("factor", [1, 2, 3])
@pytest.mark.parametrize(("width", "aspect"), [(40, 1), (150, 1), (400, 1), (90, 1.5), (90, 0.5)])
def test_a_point_of_a_copy_is_where_the_crop_transform_maps_it(factor, width, aspect):
    copy = spot(SPOT).reshape(SIZE[1] // factor, factor, -1, factor, 3).mean((1, 3))
    view = CropTransform.from_video_size(SIZE, (71, 43, 211, 197), width, aspect=aspect)
    frame = view.apply_to_resized(copy.round().astype(np.uint8), SIZE)
    assert frame.shape[1::-1] == view.size
    np.testing.assert_allclose(centroid(frame), view.to_frame(SPOT), atol=0.05)


def test_fine_stripes_become_grey():
    stripes = np.zeros((300, 300, 3), np.uint8)
    stripes[:, ::3] = 255
    assert (
        CropTransform.from_video_size((600, 600), None, 100).apply_to_resized(stripes, (600, 600))
        == 85
    ).all()


@pytest.mark.parametrize("crop", [None, (51, 63, 221, 199), lambda *_: TRACKING_CROP])
@pytest.mark.parametrize("aspect", [None, Fraction(4, 3)])
@pytest.mark.parametrize("degrees", [0, 90])
def test_frames_from_copies_match_those_from_the_video(files, extract, crop, aspect, degrees):
    video, images = files(aspect, degrees)
    expected, video_header = extract(video, None, crop=crop)
    video.unlink()
    frames, header = extract(video, images, crop=crop)
    assert header.video == video_header.video and header.index.tolist() == list(INDICES)
    np.testing.assert_array_equal(header.time, video_header.time)
    for t, frame in enumerate(frames):
        assert header.view.at(t) == video_header.view.at(t)
        np.testing.assert_allclose(centroid(frame), centroid(expected[t]), atol=0.1)
    np.testing.assert_allclose(np.int16(frames), expected, atol=25)


def test_copies_are_never_larger_than_the_video(files):
    reader = ImageReader(files(scales=(2, 0.5, 0.1, 1e-6))[1])
    sizes = {index: image.shape[1::-1] for index, image in reader.read_images(range(9))}
    assert sizes == {1: SIZE, 3: (201, 153), 5: (40, 31), 7: (1, 1)}


def test_frames_without_a_copy_come_from_the_video(files, extract):
    video, images = files()
    np.testing.assert_array_equal(
        extract(video, images, step=1)[0], extract(video, None, step=1)[0]
    )


def test_damage_is_reported_unless_it_changes_nothing(files, extract):
    video, images = files(scales=[0.1] * 4)
    intact, (expected, _) = images.read_bytes(), extract(video, images)
    for offset in np.flatnonzero(np.frombuffer(intact, np.uint8))[::41]:
        damaged = bytearray(intact)
        damaged[offset] ^= 0xFF
        images.write_bytes(damaged)
        try:
            np.testing.assert_array_equal(extract(video, images)[0], expected)
        except InputError as error:
            assert str(images) in str(error)
    images.write_bytes(intact[:-100])
    with pytest.raises(InputError, match=r"images\.h5: damaged"):
        extract(video, images)
