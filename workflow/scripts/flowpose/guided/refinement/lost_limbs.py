"""Moving keypoints to where the flow has carried their limb; see flow/sparse/votes.py."""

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

# A keypoint was lost if it moves by more than this fraction of the person's size, a limb's width.
_MIN_LOST_DISTANCE = 0.06


def recover_lost_limbs(
    observations: Observations, votes: Joints2D, swapped: Swaps
) -> tuple[Observations, Bool[np.ndarray, "T 14"]]:
    """Move the doubtful keypoints to their votes, and give them the highest confidence.

    Args:
        observations: The keypoints and their flow, with the swaps undone.
        votes: As in `JointFlow`, with the estimator's left and right.
        swapped: The swaps of the keypoints, shape (T, 3).

    Returns:
        The new observations, and the mask of the keypoints that were lost, shape (T, 14). These
        have no flow, because it was measured beside the limb.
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
