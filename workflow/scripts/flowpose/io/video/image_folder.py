"""A folder of images instead of a video."""

import logging
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import lru_cache
from itertools import takewhile
from pathlib import Path

import numpy as np
from PIL import ExifTags, Image, ImageOps

from flowpose.arrays import File, RgbImage, Size
from flowpose.errors import DecodingError, check
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.storage.atomic import check_readable
from flowpose.io.video.file_names import IMAGE_SUFFIXES, find_break, is_image_file, list_files
from flowpose.io.video.fingerprint import fingerprint_video
from flowpose.io.video.rotation import rotate_image

_FOCAL_LENGTH_TAG = ExifTags.Base.FocalLengthIn35mmFilm


class ImageFolder:
    """A folder of images, with the interface of a `Video`.

    The frames are ordered by the numbers in their file names. Hidden files are ignored.

    Args:
        fps: The frame rate of the recording, Hz.
        rotate: A further clockwise rotation after the one that EXIF specifies, degrees.

    Attributes:
        size: Width and height of the images, px.
        times: The time of each frame, shape (F,), s.
        info: Its `focal_length` is the 35 mm equivalent from EXIF, if that is known.

    Raises:
        InputError: The folder has no images, or the first one cannot be read.
    """

    def __init__(self, folder: File, fps: float, rotate: int = 0) -> None:
        self._rotate = rotate
        entries = frozenset(entry.name for entry in os.scandir(folder))
        self._files = _list_images(Path(folder), entries)
        check(bool(self._files), folder, f"a folder without images ({', '.join(IMAGE_SUFFIXES)})")
        self.size = rotate_image(_read_image(self._files[0]), rotate).shape[1::-1]
        names = tuple(path.name for path in self._files)
        with Image.open(self._files[0]) as first:
            focal_length_mm = first.getexif().get_ifd(ExifTags.IFD.Exif).get(_FOCAL_LENGTH_TAG)
        focal_length = f"{focal_length_mm} mm" if focal_length_mm else None
        self.times = np.arange(len(names)) / fps
        info = VideoInfo(self.size, fps, len(names), 1.0, names, focal_length)
        self.info = replace(info, fingerprint=fingerprint_video(self._files, rotate))

    def probe(self) -> FramesHeader:
        """Return a header for all frames, without a crop."""
        return FramesHeader.for_all_frames(self.info, self.times)

    def skip_to(self, index: int) -> None:
        """Do nothing: `read_images` opens only the files that it needs."""

    def read_images(
        self, indices: Iterable[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Read the images with these ascending indices, as far as there are any.

        Args:
            size: Width and height to scale them to, px. None keeps their size.

        Yields:
            The index and the upright RGB image of each frame, in order.

        Raises:
            InputError: An image is damaged, or has another size than the first.
        """
        first_name = self._files[0].name
        for index in takewhile(lambda n: n < len(self._files), indices):
            image = rotate_image(_read_image(file := self._files[index]), self._rotate)
            actual = image.shape[1::-1]
            problem = "{} x {} px, but {} has {} x {}".format(*actual, first_name, *self.size)
            check(actual == self.size, file, problem, "all images of a folder need the same size")
            if size:
                image = np.array(Image.fromarray(image).resize(size))
            yield index, image


@lru_cache(maxsize=4)
def _list_images(folder: Path, names: frozenset[str]) -> list[Path]:
    """Sort a folder only once while it has these names, although each shot opens it."""
    images = list(filter(is_image_file, list_files(folder)))
    if problem := find_break(images):
        logging.getLogger(__name__).warning("%s: %s", folder, problem)
    return images


def _read_image(path: Path) -> RgbImage:
    """Return an image as RGB, with its EXIF orientation applied."""
    try:
        with Image.open(path) as image:
            problem = f"the image has grey levels of more than 8 bits (mode {image.mode})"
            remedy = "convert the images to 8 bits per channel"
            check(not image.mode.startswith(("I", "F")), path, problem, remedy)
            return np.asarray(ImageOps.exif_transpose(image).convert("RGB"))
    except (OSError, SyntaxError, ValueError) as error:
        check_readable(path)
        raise DecodingError(f"{path}: not a readable image ({error})") from error
