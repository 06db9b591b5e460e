"""How sure a pose is. This one score decides where tracks start and end, and which are people.

The landmark network's presence is high on almost anything, also on a swan or a cloud. But its
heatmaps have high peaks only on people. A clear person scores 0.6 to 0.8, and most things 0.3 to
0.5. The score is not a probability.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Points2D, Size
from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import ANKLES, LIMBS, MEDIAPIPE_33, NECK
from flowpose.geometry.vectors import norm, normalize

# A pose below this score is doubtful, and its track does not follow it.
MIN_SCORE = 0.22
# A pose with this score starts a track, or keeps it alive.
TRACK_SCORE = 0.43
# From this score on, a pose is sure. selection.py judges whole tracks by the same two limits.
SURE_SCORE = 0.55

LIMB_JOINTS = [
    joint
    for name in ("shoulder", "elbow", "wrist", "hip", "knee", "ankle")
    for joint in MEDIAPIPE_33.sides(name)
]
BODY_JOINTS = [MEDIAPIPE_33.index["nose"], *LIMB_JOINTS]
_SHOULDERS = MEDIAPIPE_33.sides("shoulder")
# Only the best joints of the body count, because the others may be hidden or outside the image.
_N_BEST_JOINTS = 6
# Most false poses lie on their side. So the score falls by a tenth as the cosine of the trunk's
# angle from the vertical goes from 0.8 to 0.3.
_TILT_COSINES, _TILT_WEIGHTS = (0.3, 0.8), (0.9, 1)
# People turn away and are occluded, so a track is judged by this best fraction of its frames.
BEST_FRACTION = 0.25
# A trunk is about this fraction of a leg's length.
_TRUNK_PER_LEG = 0.7


def compute_pose_confidence(presence: float, peaks: Float[np.ndarray, "35"]) -> float:
    """Compute the score of a pose, from 0 to 1.

    Args:
        presence: The network's probability that there is a person.
        peaks: The heatmaps' peaks at the 33 landmarks and at the two points of the ROI, 0 to 1.
    """
    best_joints = np.sort(peaks[BODY_JOINTS])[-_N_BEST_JOINTS:]
    groups = best_joints, peaks[_SHOULDERS], peaks[len(MEDIAPIPE_33) :]
    return presence * float(np.mean([group.mean() for group in groups]))


def weigh_tilt(up: Float[np.ndarray, "2"]) -> float:
    """Compute a factor for the score. `up` leads from the hips to the head, in px of the image."""
    cosine = np.cos(np.arctan2(up[0], -up[1]))
    return float(np.interp(cosine, _TILT_COSINES, _TILT_WEIGHTS))


def find_cut_off_trunks(
    joints: Points2D, scores: Float[np.ndarray, "T"] | None, size: Size
) -> FrameMask:
    """Find the frames in which the picture seems to show the legs, but not the shoulders.

    If the picture ends at the chest, the landmark network often draws a small trunk and a head
    into the belly, and calls them visible. But its heatmaps have no peaks there, so the score is
    low. A low score has other causes, too. So the neck must also be within a trunk's length of the
    edge that lies beyond it.

    Args:
        joints: METRO_14 or WITH_FEET in px of the video, shape (T, J, 2).
        scores: The score of each pose, shape (T,). Other tools' poses have None, and count as sure.
        size: The width and height of the video, px.

    Returns:
        A mask of shape (T,).
    """
    if scores is None:
        return np.zeros(len(joints), bool)
    neck, feet = joints[:, NECK], joints[:, ANKLES].mean(1)
    leg = norm(np.diff(joints[:, LIMBS[0]], axis=1)).sum(1).max(1, keepdims=True)
    beyond = neck + _TRUNK_PER_LEG * leg * normalize(neck - feet)
    has_knees = is_in_image(joints[:, LIMBS[0, 1]], size).any(1)
    return (scores < SURE_SCORE) & has_knees & ~is_in_image(beyond, size)
