"""Read a sequence of images in memory as if it were a video, for callers of the Python API."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile

import cv2
import numpy as np

from flowpose.arrays import File, RgbImage, Size
from flowpose.frames.video.image_folder import ImageFolder
from flowpose.frames.video.rotation import RotatedPath
from flowpose.geometry.frames import FramesHeader, VideoInfo


class ImageArray:
    """Images in memory that are read like a video, with the same methods as an open video file.

    Args:
        images: The RGB frames, all of the same shape (H, W, 3).
        fps: The frame rate in Hz.

    Attributes:
        size: The width and height of the images in pixels.
        times: The time of each of the F frames in seconds, shape (F,).
        info: The size, frame rate and frame count, as for a video file.
    """

    def __init__(self, images: Sequence[RgbImage], fps: float) -> None:
        self._images = images
        self.size = images[0].shape[1], images[0].shape[0]
        self.times = np.arange(len(images)) / fps
        self.info = VideoInfo(self.size, fps, len(images))

    def __str__(self) -> str:
        """Return the word "frames". Messages use it in place of a file name, which arrays lack."""
        return "frames"

    def probe(self) -> FramesHeader:
        """Return the frame numbers, timestamps and video properties for all images, uncropped."""
        return FramesHeader.for_all_frames(self.info, self.times)

    def read_images(
        self, indices: Iterable[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Yield the selected frames from the images in memory, optionally resized.

        Args:
            indices: The numbers of the wanted frames, ascending from 0. Reading stops at the first
                number beyond the last image.
            size: The width and height in pixels to scale the images to. None keeps the original
                size.

        Yields:
            The frame number and the RGB image of shape (H, W, 3). An image that is not resized is
            not copied.
        """
        for index in takewhile(lambda n: n < len(self._images), indices):
            image = self._images[index]
            if size not in (None, self.size):
                image = cv2.resize(image, size, interpolation=cv2.INTER_AREA)
            yield index, image


# A video file, a folder of images or its listing, or images in memory.
VideoInput = File | RotatedPath | ImageFolder | ImageArray
