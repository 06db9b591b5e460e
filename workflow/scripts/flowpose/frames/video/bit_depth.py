"""Scale images of more than 8 bits, as from a laboratory's camera, to 8 bits.

Cameras store 10, 12 or 14 bits in files of 16, which do not say so. So the brightest spot decides.
All frames of a video get the same factor, because a flicker would disturb the optical flow.
"""

from collections.abc import Iterable

import cv2
import numpy as np
from jaxtyping import Shaped

from flowpose.arrays import RgbImage

DeepImage = Shaped[np.ndarray, "h w 3"]

# The range of a video's values is measured in this many evenly spaced frames.
_N_SAMPLES = 16
# A median over this many px a side removes a sensor's stuck pixels and columns, but no lamp.
_SPOT_PX = 5


def choose_samples(n_frames: int) -> list[int]:
    """Choose the numbers of the frames for `find_gain`."""
    return sorted(set(np.linspace(0, n_frames - 1, _N_SAMPLES).astype(int).tolist()))


def find_gain(samples: Iterable[DeepImage]) -> float:
    """Find the factor that scales a video to 8 bits, such as 1 / 16 for 12 bits.

    Args:
        samples: Some frames in the file's own type. Floats below 2 are taken to range from 0 to 1.
    """
    brightest, is_float = 0.0, False
    for image in samples:
        spots = cv2.medianBlur(image.astype(np.float32), _SPOT_PX)
        # At the edge, the median counts a pixel several times.
        inner = slice(_SPOT_PX // 2, -(_SPOT_PX // 2))
        brightest = float(spots[inner, inner].max(initial=brightest))
        is_float |= image.dtype.kind == "f"
    if is_float and brightest < 2:
        return 255.0
    n_bits = max(8, int(brightest).bit_length())
    return 2.0 ** (8 - n_bits - n_bits % 2)


def apply_gain(image: DeepImage, gain: float) -> RgbImage:
    """Scale an image to 8 bits. Brighter pixels become white."""
    return np.asarray((image * np.float32(gain)).clip(0, 255), np.uint8)
