"""Read an image file as 8-bit RGB, also if it has more bits, as from a laboratory's camera."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageOps

from flowpose.arrays import RgbImage
from flowpose.errors import DecodingError, check
from flowpose.frames.video.bit_depth import DeepImage, apply_gain, choose_samples, find_gain
from flowpose.io.storage.atomic import check_readable
from flowpose.limits import check_frame_size


def measure_images(files: Sequence[Path]) -> float | None:
    """Find the factor that scales a video's images to 8 bits, or None if the first has 8 bits.

    Raises:
        InputError: An image is damaged.
    """
    if _read_all_bits(files[0]).dtype == np.uint8:
        return None
    return find_gain(_read_all_bits(files[n]) for n in choose_samples(len(files)))


def read_image(path: Path, gain: float | None) -> RgbImage:
    """Load an image file as an RGB array (H, W, 3), with its EXIF orientation applied.

    Args:
        path: The file.
        gain: The result of `measure_images` for the video's images.

    Raises:
        InputError: The image is damaged, or has more bits than the video's first image.
    """
    if gain:
        values = _read_all_bits(path)
        return values if values.dtype == np.uint8 else apply_gain(values, gain)
    with _open_image(path) as image:
        problem = f"the image has more than 8 bits (mode {image.mode}), unlike the first image"
        remedy = "save all images of a folder with the same number of bits"
        check(not image.mode.startswith(("I", "F")), path, problem, remedy)
        return np.asarray(ImageOps.exif_transpose(image).convert("RGB"))


def _read_all_bits(path: Path) -> DeepImage:
    """Load an image as RGB in the file's own type. Pillow would keep only 8 bits of a colour."""
    with _open_image(path):
        # On Windows, cv2.imread cannot open a path with letters outside ASCII.
        values = cv2.imdecode(
            np.fromfile(path, np.uint8), cv2.IMREAD_ANYCOLOR | cv2.IMREAD_ANYDEPTH
        )
    if values is None:
        # Pillow reads more kinds of images, and says what is wrong with a damaged one.
        return read_image(path, None)
    values = np.nan_to_num(values, posinf=0)
    return np.dstack([values] * 3) if values.ndim == 2 else np.ascontiguousarray(values[..., 2::-1])


@contextmanager
def _open_image(path: Path) -> Iterator[Image.Image]:
    """Open an image with Pillow, and raise an InputError if it turns out to be damaged."""
    try:
        with Image.open(path) as image:
            check_frame_size(path, *image.size)
            yield image
    except (OSError, SyntaxError, ValueError, Image.DecompressionBombError) as error:
        check_readable(path)
        raise DecodingError(f"{path}: not a readable image ({error}); replace it") from error
