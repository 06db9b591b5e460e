"""Read a folder of numbered images as if it were a video."""

import logging
import os
from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import takewhile
from pathlib import Path

import numpy as np
from PIL import ExifTags, Image

from flowpose.arrays import File, RgbImage, Size
from flowpose.errors import check
from flowpose.frames.video.file_names import IMAGE_SUFFIXES, fingerprint_video, list_images
from flowpose.frames.video.image_file import measure_images, read_image
from flowpose.frames.video.rotation import rotate_image
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.frame_order import find_break, find_gap

_FOCAL_LENGTH_TAG = ExifTags.Base.FocalLengthIn35mmFilm


class ImageFolder:
    """A folder of images that is read like a video, with the same methods as an open video file.

    The frames are ordered by the counter or the time in their file names. Hidden files are ignored.

    Args:
        folder: The folder with the images, which must all have the same size.
        fps: The frame rate of the recording in Hz.
        rotate: A clockwise rotation in degrees, applied after the images' EXIF orientation.

    Attributes:
        size: The width and height of the rotated images in pixels.
        times: The time of each of the F frames in seconds, shape (F,).
        info: The properties of the video, including the file names and, if the first image's EXIF
            data has it, the 35 mm equivalent focal length.

    Raises:
        InputError: The folder has no images, their numbers have a gap, or the first image cannot
            be read.
    """

    def __init__(self, folder: File, fps: float, rotate: int = 0) -> None:
        self._rotate = rotate
        entries = frozenset(entry.name for entry in os.scandir(folder))
        self._files = _list_images(Path(folder), entries)
        problem = f"a folder without images ({', '.join(IMAGE_SUFFIXES)}) cannot be read as a video"
        check(bool(self._files), folder, problem, "give the folder that directly holds the images")
        fingerprint = fingerprint_video(self._files, rotate)
        self._gain = _find_gain(tuple(self._files), fingerprint)
        self.size = rotate_image(read_image(self._files[0], self._gain), rotate).shape[1::-1]
        names = tuple(path.name for path in self._files)
        with Image.open(self._files[0]) as first:
            focal_length_mm = first.getexif().get_ifd(ExifTags.IFD.Exif).get(_FOCAL_LENGTH_TAG)
        focal_length = f"{focal_length_mm} mm" if focal_length_mm else None
        self.times = np.arange(len(names)) / fps
        self.info = VideoInfo(
            self.size, fps, len(names), 1.0, names, focal_length, fingerprint=fingerprint
        )

    def probe(self) -> FramesHeader:
        """Return the folder's metadata: the frame numbers, timestamps and size of all images."""
        return FramesHeader.for_all_frames(self.info, self.times)

    def read_images(
        self, indices: Iterable[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Load the selected frames from their image files, and yield them as upright RGB images.

        Args:
            indices: The numbers of the wanted frames, ascending from 0. Reading stops at the first
                number beyond the last image.
            size: The width and height in pixels to scale the images to. None keeps the original
                size.

        Yields:
            The frame number and the RGB image of shape (H, W, 3).

        Raises:
            InputError: An image is damaged, or has another size than the first image.
        """
        first_name = self._files[0].name
        for index in takewhile(lambda n: n < len(self._files), indices):
            image = rotate_image(read_image(file := self._files[index], self._gain), self._rotate)
            actual = image.shape[1::-1]
            problem = "{} x {} px, but {} has {} x {}".format(*actual, first_name, *self.size)
            check(actual == self.size, file, problem, "all images of a folder need the same size")
            if size:
                image = np.array(Image.fromarray(image).resize(size))
            yield index, image


@lru_cache(maxsize=4)
def _list_images(folder: Path, names: frozenset[str]) -> list[Path]:
    """List a folder's images in frame order, and refuse a gap in their numbers.

    The result is cached, because the folder is opened again for each shot. `names` is the set of
    the folder's entries, and serves only as a cache key that changes when files are added or
    removed.
    """
    images = list_images(folder)
    # After a gap, each image would get the time, the labels and the estimates of another frame.
    gap = find_gap(images)
    remedy = (
        "add the missing image, or remove the stray one. If the images are consecutive frames all "
        "the same, number them anew"
    )
    check(not gap, folder, f"its images are not numbered evenly: {gap}", remedy)
    if problem := find_break(images):
        logging.getLogger(__name__).warning("%s: %s", folder, problem)
    return images


@lru_cache(maxsize=4)
def _find_gain(files: tuple[Path, ...], fingerprint: str) -> float | None:
    """Cache the result of `measure_images`. As a key, `fingerprint` notices replaced images."""
    return measure_images(files)
