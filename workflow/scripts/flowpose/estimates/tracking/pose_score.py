"""The confidence score of a MediaPipe pose. `flowpose.estimates.scores` has its thresholds.

The tracker uses this score to start and end tracks, and to reject false positives. MediaPipe's
network outputs a probability that a person is present, but this is high even for a swan or a cloud.
The peaks of its joint heatmaps are high only for people, so the score is that probability times the
mean height of selected peaks. A clearly visible person scores 0.6 to 0.8, and most objects 0.3 to
0.5. The score is not a probability.
"""

import numpy as np
from jaxtyping import Float

from flowpose.geometry.skeletons import MEDIAPIPE_33

# A pose below this score has low confidence, and does not correct the box of its track.
MIN_SCORE = 0.22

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


def compute_pose_confidence(presence: float, peaks: Float[np.ndarray, "35"]) -> float:
    """Compute the confidence score of a whole pose from the outputs of MediaPipe's network.

    Args:
        presence: The network's probability that the crop shows a person.
        peaks: The maximum of each of the network's heatmaps, from 0 to 1, shape (35,). There are 33
            body landmarks, and two auxiliary points that define the next crop.

    Returns:
        A score from 0 to 1. It is `presence` times the average of three values: the mean of the six
        highest peaks among the body joints, the mean peak of the shoulders, and the mean peak of
        the two auxiliary points.
    """
    best_joints = np.sort(peaks[BODY_JOINTS])[-_N_BEST_JOINTS:]
    groups = best_joints, peaks[_SHOULDERS], peaks[len(MEDIAPIPE_33) :]
    return presence * float(np.mean([group.mean() for group in groups]))


def weigh_tilt(up: Float[np.ndarray, "2"]) -> float:
    """Compute a factor that lowers the score of poses that are not upright in the image.

    Most false detections of people are roughly horizontal, whereas most real people are upright.

    Args:
        up: The vector from the hips to the head, in px of the image, shape (2,).

    Returns:
        A factor from 1 for an upright pose down to 0.9 for a horizontal or inverted pose.
    """
    cosine = np.cos(np.arctan2(up[0], -up[1]))
    return float(np.interp(cosine, _TILT_COSINES, _TILT_WEIGHTS))
