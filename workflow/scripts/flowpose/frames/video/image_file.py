"""Read an image file as 8-bit RGB, also if it has more bits, as from a laboratory's camera."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Shaped
from PIL import Image, ImageOps

from flowpose.arrays import RgbImage
from flowpose.errors import DecodingError, check
from flowpose.io.storage.atomic import check_readable
from flowpose.limits import check_frame_size

# The range of a video's values is measured in this many evenly spaced images.
_N_SAMPLES = 16


def find_gain(files: Sequence[Path]) -> float | None:
    """Find the factor that scales the values of a video's images to 8 bits.

    Cameras store 10, 12 or 14 bits in files of 16, which do not say so. So the brightest value
    decides. All images get the same factor, because a flicker would disturb the optical flow.

    Returns:
        The factor, such as 1 / 16 for 12 bits, or None if the first image has 8 bits.

    Raises:
        InputError: An image is damaged.
    """
    first = _read_all_bits(files[0])
    if first.dtype == np.uint8:
        return None
    numbers = np.unique(np.linspace(0, len(files) - 1, _N_SAMPLES).astype(int))
    brightest = max(float(_read_all_bits(files[n]).max()) for n in numbers)
    if first.dtype.kind == "f" and brightest < 2:
        return 255.0
    n_bits = max(8, int(brightest).bit_length())
    return 2.0 ** (8 - n_bits - n_bits % 2)


def read_image(path: Path, gain: float | None) -> RgbImage:
    """Load an image file as an RGB array (H, W, 3), with its EXIF orientation applied.

    Args:
        path: The file.
        gain: The result of `find_gain` for the video's images.

    Raises:
        InputError: The image is damaged, or has more bits than the video's first image.
    """
    if gain:
        values = _read_all_bits(path)
        if values.dtype == np.uint8:
            return values
        return np.asarray((values * np.float32(gain)).clip(0, 255), np.uint8)
    with _open_image(path) as image:
        problem = f"the image has more than 8 bits (mode {image.mode}), unlike the first image"
        remedy = "save all images of a folder with the same number of bits"
        check(not image.mode.startswith(("I", "F")), path, problem, remedy)
        return np.asarray(ImageOps.exif_transpose(image).convert("RGB"))


def _read_all_bits(path: Path) -> Shaped[np.ndarray, "h w 3"]:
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
