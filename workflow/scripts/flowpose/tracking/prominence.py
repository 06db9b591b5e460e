"""How much a person stands out in an image. This decides whom a video is about."""

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Size
from flowpose.geometry.frames import is_in_image

# People point a camera at their subject. So between these distances from the middle, where 1 is the
# left or right edge, a person's weight falls from 1 to a quarter.
_OFFSETS, _WEIGHTS = (0.4, 0.9), (1, 0.25)


def measure_prominence(
    keypoints: Float[np.ndarray, "*n K 2"], detected: Bool[np.ndarray, "*n K"], size: Size
) -> Float[np.ndarray, "*n"]:
    """Measure a person's size in the image, weighted by how central they are.

    Args:
        keypoints: Positions in px. Those outside the image do not count.
        detected: Which of them were found.
        size: The width and height of the image, px.

    Returns:
        The longer side of their bounding box, as a fraction of the image's mean side, times a
        weight that is 1 in the middle. It is 0 without keypoints.
    """
    mask = (detected & is_in_image(keypoints, size))[..., None]
    lowest = keypoints.min(-2, where=mask, initial=max(size))
    highest = keypoints.max(-2, where=mask, initial=0)
    extent = (highest - lowest).max(-1).clip(min=0) / np.mean(size)
    offset = np.abs((lowest + highest)[..., 0] / size[0] - 1)
    return np.asarray(extent * np.interp(offset, _OFFSETS, _WEIGHTS))
