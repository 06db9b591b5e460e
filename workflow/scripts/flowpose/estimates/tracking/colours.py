"""An appearance descriptor for re-identifying people: the colours of their clothes.

The descriptor has one CIELAB colour for each of four body parts: trunk, upper arms, thighs and
shanks. The tracker uses it to associate poses with tracks, to detect identity switches, and to link
the tracklets of one person.
"""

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
# A body part counts if it was in the image in at least this fraction of the frames.
_MIN_SEEN_FRACTION = 0.25
# The weights of lightness and of the two colour axes of CIELAB. Shadows change the lightness.
_LAB_WEIGHTS = (0.5, 1, 1)
# Two tracks may show one person if their colours differ by less than this on average (CIELAB).
# In 13 videos, one person differed by up to 6 over time, and by 4 to 13 between cameras on opposite
# sides. Two people mostly differed by more than 15, but by only 4 if both wore dark clothes.
MAX_COLOUR_DIFFERENCE = 12

Colours = Float[np.ndarray, "4 3"]  # of the BODY_PARTS in weighted CIELAB; NaN if not seen


def sample_colours(image: RgbImage, joints: Float[np.ndarray, "14 2"]) -> Colours:
    """Sample the colours of a person's clothes in one image, as an appearance descriptor.

    Args:
        image: The RGB image, shape (H, W, 3).
        joints: The person's 14 joints of the METRO_14 skeleton in px of the image, shape (14, 2).

    Returns:
        The median CIELAB colour of the trunk, the upper arms, the thighs and the shanks, shape (4,
        3). The lightness is halved, so that shadows matter less. A body part is NaN if any of its
        sample points lies outside the image.
    """
    starts, ends = np.moveaxis(joints[BODY_PARTS], 2, 0)[..., None, :]
    points = (starts + _SAMPLE_FRACTIONS * (ends - starts)).reshape(len(BODY_PARTS), -1, 2).round()
    inside = points.clip(0, np.array(image.shape[1::-1]) - 1)
    x, y = np.moveaxis(inside.astype(int), -1, 0)
    colours = np.median(cv2.cvtColor(image[y, x] / np.float32(255), cv2.COLOR_RGB2Lab), axis=1)
    return np.where((inside == points).all((1, 2))[:, None], colours * _LAB_WEIGHTS, np.nan)


def summarise_colours(colours: Float[np.ndarray, "n 4 3"]) -> Colours:
    """Combine a person's clothing colours from several frames into one appearance descriptor.

    Args:
        colours: The CIELAB colours of four body parts in n frames, shape (n, 4, 3); NaN where a
            body part is outside the image.

    Returns:
        The median colour of each body part, shape (4, 3). A body part that was in the image in less
        than a quarter of the frames is NaN.
    """
    appearance = np.full(colours.shape[1:], np.nan)
    for part, is_seen in enumerate(np.isfinite(colours[..., 0]).T):
        if is_seen.mean() >= _MIN_SEEN_FRACTION:
            appearance[part] = np.median(colours[is_seen, part], axis=0)
    return appearance


def compare_colours(first: Colours, second: Colours) -> float:
    """Compute the distance between two appearance descriptors (colours of clothes).

    Args:
        first: The CIELAB colours of four body parts, shape (4, 3); NaN where unknown.
        second: The colours to compare with, in the same format.

    Returns:
        The mean Euclidean distance over the body parts that both descriptors have. The distance is
        infinite if they share no body part.
    """
    differences = norm(first - second)
    return float(np.nanmean(differences)) if np.isfinite(differences).any() else np.inf


def measure_colour_change(
    before: Float[np.ndarray, "n 4 3"], after: Float[np.ndarray, "m 4 3"]
) -> float:
    """Measure how much the colours of a tracked person's clothes change between two periods.

    A large change suggests that the track has switched to another person. The measured colours of
    one person also fluctuate from frame to frame, so this scatter is subtracted from the change.

    Args:
        before: The CIELAB colours of four body parts in the frames of the first period, shape (n,
            4, 3).
        after: The colours in the frames of the second period, shape (m, 4, 3).

    Returns:
        The distance between the median colours of the periods, minus the median deviation within
        each. The result can be negative, and is 0 if the periods share no visible body part.
    """
    first, second = summarise_colours(before), summarise_colours(after)
    if (change := compare_colours(first, second)) == np.inf:
        return 0.0
    scatter = np.nanmedian(norm(before - first)) + np.nanmedian(norm(after - second))
    return change - float(scatter)
