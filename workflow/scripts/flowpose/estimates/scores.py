"""What the confidence score of a pose says about a track, and about the pose's trunk.

Another tool's poses have no such score. In their tracks, it counts as 1.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Points2D, Size
from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import ANKLES, LIMBS, NECK
from flowpose.geometry.vectors import norm, normalize

# A pose with this score starts a track, or keeps it alive.
TRACK_SCORE = 0.43
# From this score on, a pose is "sure": it almost certainly shows a person. ranking.py applies
# TRACK_SCORE and SURE_SCORE to whole tracks, too.
SURE_SCORE = 0.55
# People turn away and are occluded, so a track is judged by this best fraction of its frames.
BEST_FRACTION = 0.25
# A trunk is about this fraction of a leg's length.
_TRUNK_PER_LEG = 0.7


def find_cut_off_trunks(
    joints: Points2D, scores: Float[np.ndarray, "T"] | None, size: Size
) -> FrameMask:
    """Find the frames in which the image border probably cuts off a person's upper body.

    If the image ends at the chest, MediaPipe often squeezes a small trunk and a head into the
    belly, and reports them as visible. A frame is marked if all of these hold:

    * The pose has a low confidence score.
    * At least one knee is inside the image.
    * Extending the body beyond the neck by one trunk length leads out of the image.

    Args:
        joints: The 14 joints, or 18 with heels and toes, in px of the original video, shape (T, J,
            2).
        scores: The confidence score of each pose, shape (T,). If None, no frame is marked.
        size: The width and height of the original video, px.

    Returns:
        True for each frame in which the trunk is probably cut off, shape (T,).
    """
    if scores is None:
        return np.zeros(len(joints), bool)
    neck, feet = joints[:, NECK], joints[:, ANKLES].mean(1)
    leg = norm(np.diff(joints[:, LIMBS[0]], axis=1)).sum(1).max(1, keepdims=True)
    beyond = neck + _TRUNK_PER_LEG * leg * normalize(neck - feet)
    has_knees = is_in_image(joints[:, LIMBS[0, 1]], size).any(1)
    return (scores < SURE_SCORE) & has_knees & ~is_in_image(beyond, size)
