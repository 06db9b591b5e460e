"""Images in memory that stand in for a video."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile

import cv2
import numpy as np

from flowpose.arrays import File, RgbImage, Size
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.video.image_folder import ImageFolder
from flowpose.io.video.rotation import RotatedPath


class ImageArray:
    """RGB images of one size, with the interface of an open `Video`.

    Args:
        fps: Their rate, Hz.
    """

    def __init__(self, images: Sequence[RgbImage], fps: float) -> None:
        self._images = images
        self.size = images[0].shape[1], images[0].shape[0]
        self.times = np.arange(len(images)) / fps
        self.info = VideoInfo(self.size, fps, len(images))

    def __str__(self) -> str:
        """Name the images in messages."""
        return "frames"

    def probe(self) -> FramesHeader:
        """Return a header for all frames, without a crop."""
        return FramesHeader.for_all_frames(self.info, self.times)

    def skip_to(self, index: int) -> None:
        """Do nothing, as nothing has to be decoded."""

    def read_images(
        self, indices: Iterable[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Yield the index and the image of ascending frames, scaled to a size in px if given."""
        for index in takewhile(lambda n: n < len(self._images), indices):
            image = self._images[index]
            if size not in (None, self.size):
                image = cv2.resize(image, size, interpolation=cv2.INTER_AREA)
            yield index, image


# A video file, a folder of images or its listing, or images in memory.
VideoInput = File | RotatedPath | ImageFolder | ImageArray
