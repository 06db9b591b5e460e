"""Repair low-confidence keypoints with positions that were tracked from neighbouring frames.

A keypoint detector often loses a limb for some frames, especially on the far side of the body. The
module `flowpose.flow.sparse.votes` predicts the true positions of such keypoints, by tracking
confident keypoints from nearby frames with optical flow. This module moves the keypoints to the
predicted positions before the 3D pose is refined.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Bool
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Joints2D
from flowpose.geometry.skeletons import swap_permutations
from flowpose.geometry.vectors import is_finite, norm, person_height
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.repair import Swaps
from flowpose.types.flow import VOTE_STEPS

# A keypoint counts as lost if it is farther from its vote than this fraction of the person's
# height, which is about the width of a limb.
_MIN_LOST_DISTANCE = 0.06


def recover_lost_limbs(
    observations: Observations, votes: Joints2D, swapped: Swaps
) -> tuple[Observations, Bool[np.ndarray, "T 14"]]:
    """Move low-confidence keypoints to the positions predicted by tracking from nearby frames.

    Each keypoint that has a prediction in `votes` is moved there, and gets the highest confidence
    that occurs in the video. A move of more than 6 % of the person's height means that the detector
    had lost the limb. The optical flow that was measured at the old position is then wrong, so its
    weight in the pose refinement is set to 0.

    Detectors sometimes swap left and right for a while. Predictions near the start or the end of
    such a swap are unreliable, and are ignored.

    Args:
        observations: The keypoints of T frames and their flow, with left/right swaps already
            undone.
        votes: The predicted positions in pixels of the frames, shape (T, 14, 2); NaN where there is
            none. They still use the detector's left and right, and are corrected here with
            `swapped`.
        swapped: In which frames the detector has swapped the hips, the legs and the arms, shape (T,
            3).

    Returns:
        The updated observations, and the mask of the keypoints on lost limbs, shape (T, 14).
    """
    keypoints, order = observations.keypoints, swap_permutations(swapped)
    votes = np.take_along_axis(votes, order[..., None], axis=1)
    # Near the start or the end of a swap, some votes are from the other side of the body.
    changes = np.diff(order, axis=0, prepend=order[:1]) != 0
    is_mixed = maximum_filter1d(changes, 2 * VOTE_STEPS + 1, axis=0)

    moves = is_finite(votes - keypoints) & ~is_mixed
    is_lost = moves & (norm(votes - keypoints) > _MIN_LOST_DISTANCE * person_height(keypoints))
    return replace(
        observations,
        keypoints=np.where(moves[..., None], votes, keypoints),
        confidence=np.where(moves, observations.confidence.max(), observations.confidence),
        flow_weights=np.where(is_lost[:-1], 0, observations.flow_weights),
    ), is_lost
