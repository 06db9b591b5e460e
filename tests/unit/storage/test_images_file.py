"""small_frames.h5: copies of frames as JPEG."""

import cv2
import numpy as np
import pytest
from video_files import all_frames

from flowpose.errors import InputError
from flowpose.storage import hdf5
from flowpose.storage.images_file import ImageReader, ImageWriter

SIZE = (402, 306)
SCALES = {1: 2, 3: 0.5, 5: 0.1, 7: 1e-6}


def write(path, provenance, scales):
    image = np.full((*SIZE[::-1], 3), (250, 180, 100), np.uint8)
    with hdf5.create(path, provenance) as h5:
        writer = ImageWriter(h5)
        for index, scale in scales.items():
            writer.add(index, image, scale)
        writer.finish(all_frames(np.arange(8) / 25, SIZE))
    return path


def read(path):
    return {index: jpeg.tobytes() for index, jpeg in ImageReader(path).read_jpegs(range(9))}


def test_copies_are_never_larger_than_the_video(tmp_path, provenance):
    jpegs = read(write(tmp_path / "small.h5", provenance, SCALES))
    images = {
        index: cv2.imdecode(np.frombuffer(jpeg, np.uint8), cv2.IMREAD_COLOR_RGB)
        for index, jpeg in jpegs.items()
    }
    sizes = {index: image.shape[1::-1] for index, image in images.items()}
    assert sizes == {1: SIZE, 3: (201, 153), 5: (40, 31), 7: (1, 1)}
    np.testing.assert_allclose(images[3][9, 9], (250, 180, 100), atol=2)


def test_damage_is_reported_unless_it_changes_nothing(tmp_path, provenance):
    path = write(tmp_path / "small.h5", provenance, dict.fromkeys(SCALES, 0.1))
    intact, expected = path.read_bytes(), read(path)
    for offset in np.flatnonzero(np.frombuffer(intact, np.uint8))[::41]:
        damaged = bytearray(intact)
        damaged[offset] ^= 0xFF
        path.write_bytes(damaged)
        try:
            assert read(path) == expected
        except InputError as error:
            assert str(path) in str(error)
    path.write_bytes(intact[:-100])
    with pytest.raises(InputError, match=r"small\.h5: damaged"):
        read(path)
