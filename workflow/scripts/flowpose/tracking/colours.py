"""The colours of a person's clothes, by which they are told from others."""

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import norm

# The parts of the body whose colours are compared, each as two lines between joints. Left and right
# are pooled, so that the direction of view matters little.
BODY_PARTS = np.array(
    [
        METRO_14.bones("r_shoulder l_hip", "l_shoulder r_hip"),
        METRO_14.bones("r_shoulder r_elbow", "l_shoulder l_elbow"),
        METRO_14.bones("r_hip r_knee", "l_hip l_knee"),
        METRO_14.bones("r_knee r_ankle", "l_knee l_ankle"),
    ]
)
# The colours are sampled at these fractions of each line. The ends may be beside the body.
_SAMPLE_FRACTIONS = np.linspace(0.25, 0.75, 5)[:, None]
# A part counts if it was in the image in at least this fraction of the frames.
_MIN_SEEN_FRACTION = 0.25
# The weights of lightness and of the two colour axes of CIELAB. Shadows change the lightness.
_LAB_WEIGHTS = (0.5, 1, 1)
# Two tracks may be of one person if their parts differ by less than this on average, in CIELAB.
# In 13 videos, one person differed by up to 6 over time, and by 4 to 13 between cameras on opposite
# sides. Two people mostly differed by more than 15, but by only 4 if both wore dark clothes.
MAX_COLOUR_DIFFERENCE = 12

Colours = Float[np.ndarray, "4 3"]  # of the BODY_PARTS in weighted CIELAB; NaN if not seen


def sample_colours(image: RgbImage, joints: Float[np.ndarray, "14 2"]) -> Colours:
    """Measure the colours of a person, whose METRO_14 joints are in px of the RGB image.

    Returns:
        The median colour of each of the `BODY_PARTS`; NaN if it is not wholly in the image.
    """
    starts, ends = np.moveaxis(joints[BODY_PARTS], 2, 0)[..., None, :]
    points = (starts + _SAMPLE_FRACTIONS * (ends - starts)).reshape(len(BODY_PARTS), -1, 2).round()
    inside = points.clip(0, np.array(image.shape[1::-1]) - 1)
    x, y = np.moveaxis(inside.astype(int), -1, 0)
    colours = np.median(cv2.cvtColor(image[y, x] / np.float32(255), cv2.COLOR_RGB2Lab), axis=1)
    return np.where((inside == points).all((1, 2))[:, None], colours * _LAB_WEIGHTS, np.nan)


def summarise_colours(colours: Float[np.ndarray, "n 4 3"]) -> Colours:
    """Return the median colour of each part that was often in the image."""
    appearance = np.full(colours.shape[1:], np.nan)
    for part, is_seen in enumerate(np.isfinite(colours[..., 0]).T):
        if is_seen.mean() >= _MIN_SEEN_FRACTION:
            appearance[part] = np.median(colours[is_seen, part], axis=0)
    return appearance


def compare_colours(first: Colours, second: Colours) -> float:
    """Return the mean difference of the parts that two looks share; infinite if there are none."""
    differences = norm(first - second)
    return float(np.nanmean(differences)) if np.isfinite(differences).any() else np.inf


def measure_colour_change(
    before: Float[np.ndarray, "n 4 3"], after: Float[np.ndarray, "m 4 3"]
) -> float:
    """Measure by how much the colours of two periods differ, beyond their scatter within each.

    Those of a dancer scatter widely, as she turns and her pose misses thin limbs.
    """
    first, second = summarise_colours(before), summarise_colours(after)
    if (change := compare_colours(first, second)) == np.inf:
        return 0.0
    scatter = np.nanmedian(norm(before - first)) + np.nanmedian(norm(after - second))
    return change - float(scatter)
