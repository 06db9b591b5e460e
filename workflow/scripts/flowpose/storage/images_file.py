"""small_frames.h5: small copies of frames as JPEG, for a page in the browser."""

from collections.abc import Container, Iterator

import cv2
import h5py
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import File, RgbImage
from flowpose.geometry.frames import FramesHeader
from flowpose.storage import hdf5
from flowpose.storage.atomic import wrap_read_errors
from flowpose.storage.frames_file import add_header, read_header


class ImageWriter:
    """Writes images as JPEG. Call `add` for each image, then `finish`.

    Args:
        h5: A new file.
        quality: JPEG quality, 0 to 100.
    """

    def __init__(self, h5: h5py.File, quality: int = 85) -> None:
        self._h5 = h5
        self._quality = quality
        self._index: list[int] = []

    def encode(self, image: RgbImage, scale: float) -> UInt8[np.ndarray, "bytes"]:
        """Scale an image down and compress it, without storing it.

        Args:
            image: RGB, shape (h, w, 3).
            scale: Factor for both sides. Values above 1 count as 1.

        Returns:
            The bytes of the JPEG.
        """
        size = [max(1, round(side * min(scale, 1))) for side in image.shape[1::-1]]
        # Halving is much faster than scaling by area, and also averages all pixels.
        while min(image.shape[:2]) > 2 * min(size):
            image = cv2.resize(image, [side // 2 for side in image.shape[1::-1]])
        bgr = cv2.cvtColor(cv2.resize(image, size), cv2.COLOR_RGB2BGR)
        _, jpeg = cv2.imencode(".jpg", bgr, (cv2.IMWRITE_JPEG_QUALITY, self._quality))
        return jpeg.ravel()

    def add(self, index: int, image: RgbImage, scale: float) -> None:
        """Scale an image down, compress it and store it.

        Args:
            index: The frame's index in the video.
            image: RGB, shape (h, w, 3).
            scale: Factor for both sides. Values above 1 count as 1.
        """
        hdf5.append_bytes(self._h5, "jpeg", self.encode(image, scale).tobytes())
        self._index.append(index)

    def finish(self, header: FramesHeader) -> None:
        """Store the table of images and the header.

        Args:
            header: Describes the video and the times of its frames.
        """
        hdf5.add(self._h5, "jpeg_index", self._index, axes="file")
        add_header(self._h5, header)


class ImageReader:
    """Reads the images of an `ImageWriter`.

    Args:
        path: The file.

    Attributes:
        info: The properties of the original video.
        times: The times in the header, s.
        size: Width and height of the original video, px.
        aspect: Its pixel aspect ratio.
        index: The index in the video of each stored image.

    Raises:
        InputError: The file is missing or damaged.
    """

    def __init__(self, path: File) -> None:
        header = read_header(path)
        self.info = header.video
        self.times = header.time
        self.size = self.info.size
        self.aspect = self.info.aspect
        self._path = path
        with hdf5.open_file(path) as h5:
            self.index = hdf5.read(h5, "jpeg_index")

    def read_jpegs(
        self, indices: Container[int]
    ) -> Iterator[tuple[int, UInt8[np.ndarray, "bytes"]]]:
        """Read images without decoding them.

        Args:
            indices: The frames to read. Those that are not stored are skipped.

        Yields:
            The frame's index in the video, and the bytes of its JPEG.

        Raises:
            InputError: The file is damaged.
        """
        with hdf5.open_file(self._path) as h5, wrap_read_errors(self._path):
            jpegs = hdf5.read_bytes_stream(h5, "jpeg")
            for n, index in enumerate(self.index.tolist()):
                if index in indices:
                    yield index, np.frombuffer(jpegs[n], np.uint8)
