"""A folder of images instead of a video."""

from collections.abc import Container, Iterator
from pathlib import Path

import numpy as np
from PIL import ExifTags, Image, ImageOps

from flowpose.arrays import File, RgbImage, Size
from flowpose.errors import InputError, check
from flowpose.geometry.frames import VideoInfo
from flowpose.io.atomic import check_readable
from flowpose.io.video.file_names import is_image_file, natural_sort_key

_FOCAL_LENGTH = ExifTags.Base.FocalLengthIn35mmFilm


class ImageFolder:
    """Like a `Video`: a folder of images, in the order of the numbers in their names."""

    aspect = 1.0

    def __init__(self, folder: File, fps: float) -> None:
        files = [path for path in Path(folder).iterdir() if not path.name.startswith(".")]
        self._files = sorted((path for path in files if is_image_file(path)), key=natural_sort_key)
        check(bool(self._files), folder, f"a folder without images ({', '.join(PICTURES)})")
        self.size = _read(self._files[0]).shape[1::-1]
        names = tuple(path.stem for path in self._files)
        with Image.open(self._files[0]) as first:
            film_mm = first.getexif().get_ifd(ExifTags.IFD.Exif).get(_FOCAL_LENGTH)
        self.focal_length = f"{film_mm} mm" if film_mm else None
        self.times = np.arange(len(names)) / fps
        self.info = VideoInfo(self.size, fps, len(names), 1.0, names, self.focal_length)

    def read_images(
        self, used: Container[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Like `Video.read_images`; raises an InputError if an image is damaged or of another size."""
        for index, file in enumerate(self._files):
            if index not in used:
                continue
            picture = _read(file)
            own, first = picture.shape[1::-1], self._files[0].name
            problem = "{} x {} px, {} has {} x {}".format(*own, first, *self.size)
            check(own == self.size, file, problem, "all images of a folder must be of one size")
            yield index, np.array(Image.fromarray(picture).resize(size)) if size else picture


def _read(path: Path) -> RgbImage:
    """RGB of an image, rotated as its file specifies."""
    try:
        with Image.open(path) as picture:
            problem = f"grey levels of more than 8 bits (mode {picture.mode})"
            remedy = "convert the images to 8 bits a channel"
            check(not picture.mode.startswith(("I", "F")), path, problem, remedy)
            return np.asarray(ImageOps.exif_transpose(picture).convert("RGB"))
    except (OSError, SyntaxError, ValueError) as error:
        check_readable(path)
        raise InputError(f"{path}: not a readable image ({error})") from error
