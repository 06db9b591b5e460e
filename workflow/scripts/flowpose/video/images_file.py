"""images.h5: small copies of a video's images, so that it is decoded only once for its pose.

The crop around a person is known only after the whole video has been searched for people. So the
search keeps the images that are used, as JPEG and no larger than the crop needs them.
"""

from collections.abc import Container, Iterator
from contextlib import contextmanager
from pathlib import Path

import cv2
import h5py
import numpy as np

from flowpose.arrays import Picture, VideoTimes
from flowpose.storage import stage_files
from flowpose.storage.whole_files import damage_named
from flowpose.video.frames_file import FramesHeader, VideoInfo, View, add_header, read_header

_JPEG = (cv2.IMWRITE_JPEG_QUALITY, 85)


class ImageWriter:
    """Fills a new file with images."""

    def __init__(self, h5: h5py.File) -> None:
        self._h5 = h5
        self._bytes = h5.create_dataset(
            "jpeg", (0,), "uint8", maxshape=(None,), chunks=(2**16,), fletcher32=True
        )
        self._places: list[tuple[int, int, int]] = []

    def add(self, index: int, picture: Picture, scale: float) -> None:
        """Add an RGB image with this number in the video, scaled down by this factor."""
        size = [max(1, round(side * min(scale, 1))) for side in picture.shape[1::-1]]
        # Halving is much faster than scaling by area, and also averages all px.
        while min(picture.shape[:2]) > 2 * min(size):
            picture = cv2.resize(picture, [side // 2 for side in picture.shape[1::-1]])
        bgr = cv2.cvtColor(cv2.resize(picture, size), cv2.COLOR_RGB2BGR)
        data, start = cv2.imencode(".jpg", bgr, _JPEG)[1].ravel(), len(self._bytes)
        self._bytes.resize(start + len(data), axis=0)
        self._bytes[start:] = data
        self._places.append((index, start, start + len(data)))

    def finish(self, video: VideoInfo, times: VideoTimes) -> None:
        """Describe the video, whose frames have these times, s."""
        stage_files.add(self._h5, "places", np.array(self._places), axes="image index_start_stop")
        whole = View((0, 0, *video.size))
        add_header(self._h5, FramesHeader(np.arange(len(times)), times, video, whole))


class Images:
    """The images of an open file. It has the attributes of a `Video`."""

    def __init__(self, h5: h5py.File) -> None:
        header = read_header(h5.filename)
        self.info, self.times = header.video, header.time
        self.size, self.aspect, self.names = self.info.size, self.info.aspect, self.info.pictures
        self._bytes, self._places = h5["jpeg"], stage_files.read(h5, "places")
        self.index = self._places[:, 0]

    def pictures(self, used: Container[int]) -> Iterator[tuple[int, Picture]]:
        """Index and RGB of the images in `used`, each in its own size."""
        for index, start, stop in self._places.tolist():
            if index in used:
                with damage_named(self._bytes.file.filename):
                    data = self._bytes[start:stop]
                yield index, np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR_RGB))


@contextmanager
def open_images(path: Path | str) -> Iterator[Images]:
    """Open images.h5; raises an InputError if it is missing or damaged."""
    with stage_files.opened(path) as h5:
        yield Images(h5)
