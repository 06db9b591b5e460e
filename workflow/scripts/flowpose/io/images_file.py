"""images.h5: small copies of a video's images, so that it is decoded only once for its pose.

The crop around a person is known only after the whole video has been searched for people. So the
search keeps the images that are used, as JPEG and no larger than the crop needs them.
"""

from collections.abc import Container, Iterator

import cv2
import h5py
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import File, RgbImage
from flowpose.geometry.frames import FramesHeader
from flowpose.io import hdf5
from flowpose.io.atomic import wrap_read_errors
from flowpose.io.frames_file import add_header, read_header


class ImageWriter:
    """Fills a new file with images, which have a JPEG quality of 0 to 100."""

    def __init__(self, h5: h5py.File, quality: int = 85) -> None:
        self._h5, self._quality, self._places = h5, quality, list[tuple[int, int, int]]()
        self._bytes = h5.create_dataset(
            "jpeg", (0,), "uint8", maxshape=(None,), chunks=(2**16,), fletcher32=True
        )

    def encode(self, picture: RgbImage, scale: float) -> UInt8[np.ndarray, "bytes"]:
        """The JPEG of an image that is scaled down by this factor."""
        size = [max(1, round(side * min(scale, 1))) for side in picture.shape[1::-1]]
        # Halving is much faster than scaling by area, and also averages all px.
        while min(picture.shape[:2]) > 2 * min(size):
            picture = cv2.resize(picture, [side // 2 for side in picture.shape[1::-1]])
        bgr = cv2.cvtColor(cv2.resize(picture, size), cv2.COLOR_RGB2BGR)
        return cv2.imencode(".jpg", bgr, (cv2.IMWRITE_JPEG_QUALITY, self._quality))[1].ravel()

    def add(self, index: int, picture: RgbImage, scale: float) -> None:
        """Add the image that has this number in the video."""
        data, start = self.encode(picture, scale), len(self._bytes)
        self._bytes.resize(start + len(data), axis=0)
        self._bytes[start:] = data
        self._places.append((index, start, start + len(data)))

    def finish(self, header: FramesHeader) -> None:
        """Describe the images and their video."""
        hdf5.add(self._h5, "places", np.array(self._places), axes="image index_start_stop")
        add_header(self._h5, header)


class ImageReader:
    """Like a `Video`: the images in a file, whose numbers in the video are `index`."""

    def __init__(self, path: File) -> None:
        header = read_header(path)
        self.info, self.times = header.video, header.time
        self.size, self.aspect = self.info.size, self.info.aspect
        with hdf5.open_file(path) as h5:
            self._path, self._places = path, hdf5.read(h5, "places")
        self.index = self._places[:, 0]

    def read_jpegs(self, used: Container[int]) -> Iterator[tuple[int, UInt8[np.ndarray, "bytes"]]]:
        """Index and JPEG of the images in `used`."""
        with hdf5.open_file(self._path) as h5, wrap_read_errors(self._path):
            yield from ((n, h5["jpeg"][a:b]) for n, a, b in self._places.tolist() if n in used)

    def read_images(self, used: Container[int]) -> Iterator[tuple[int, RgbImage]]:
        """The same decoded, each in its own size."""
        for index, jpeg in self.read_jpegs(used):
            yield index, np.asarray(cv2.imdecode(jpeg, cv2.IMREAD_COLOR_RGB))
