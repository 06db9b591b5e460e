"""How sure a pose is. This one score decides where tracks start and end, and which are people.

The landmark network's presence is high on almost anything, also on a swan or a cloud. But its
heatmaps have high peaks only on people. A clear person scores 0.6 to 0.8, and most things 0.3 to
0.5. The score is not a probability.
"""

import numpy as np
from jaxtyping import Float

from flowpose.geometry.skeletons import MEDIAPIPE_33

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


def score_pose(presence: float, peaks: Float[np.ndarray, "35"]) -> float:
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
