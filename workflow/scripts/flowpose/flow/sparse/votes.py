"""Where the flow carries confident keypoints, to mend the doubtful ones (docs/method.md).

An estimator loses a limb for some frames, above all the far one, and its confidence falls. The flow
at such a keypoint is that of something else. But the limb can be followed from the frames in which
it was found. So each confident keypoint is carried forward and backward, and votes where it
arrives. If all keypoints voted and moved, the pose would get worse.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Joints2D
from flowpose.flow.sparse.lucas_kanade import Pyramid, track_points
from flowpose.geometry.vectors import mask_points, norm, person_height
from flowpose.types.flow import VOTE_STEPS

# Keypoints above the first confidence vote, and those below the second get votes. Both are
# fractions of the highest one in these frames, because each tool has its own scale.
_HIGH_CONFIDENCE, _LOW_CONFIDENCE = 0.7, 0.6
# A vote has half of its weight if the forward-backward errors on its way add up to this. Like all
# distances here, it is a fraction of the person's size.
_FB_ERROR_SCALE = 0.02
# Votes within about this distance form a cluster.
_CLUSTER_SIGMA = 0.06
# A cluster wins if its weights add up to this. So a single vote never does.
_MIN_SUPPORT = 1.2


class VotingFrame(NamedTuple):
    """An image, with its keypoints in px and their confidence. Undetected ones are NaN."""

    pyramid: Pyramid
    keypoints: Float[np.ndarray, "14 2"]
    confidence: Float[np.ndarray, "14"]


def count_votes(frames: Sequence[VotingFrame], wanted: slice) -> Float[np.ndarray, "n 14 2"]:
    """Find the strongest cluster of votes for each doubtful keypoint.

    Args:
        frames: Consecutive frames of one person.
        wanted: The n frames that get votes. `VOTE_STEPS` frames on each side give votes, too.

    Returns:
        Their centres, px. They are NaN for keypoints that are not doubtful, or have too few votes.
    """
    confidence = np.array([frame.confidence for frame in frames])
    keypoints, highest = np.array([frame.keypoints for frame in frames]), confidence.max()
    needs_votes = np.zeros(confidence.shape, bool)
    needs_votes[wanted] = ((confidence > 0) & (confidence < _LOW_CONFIDENCE * highest))[wanted]
    size = person_height(keypoints)
    result = np.full((*confidence.shape, 2), np.nan)
    if needs_votes.any() and size > 0:
        pyramids = [frame.pyramid for frame in frames]
        voters = mask_points(keypoints, confidence > _HIGH_CONFIDENCE * highest)
        forward = _propagate(pyramids, voters, needs_votes, size)
        backward = _propagate(pyramids[::-1], voters[::-1], needs_votes[::-1], size)[::-1]
        votes = np.concatenate([forward, backward], axis=2)
        result[needs_votes] = _find_cluster(votes[needs_votes], size)
    return result[wanted]


def _propagate(
    pyramids: Sequence[Pyramid],
    voters: Joints2D,
    needs_votes: Bool[np.ndarray, "T 14"],
    size: float,
) -> Float[np.ndarray, "T 14 steps 3"]:
    """Follow the confident keypoints into the next frames, as far as these have doubtful ones.

    Returns:
        For each frame, where those of 1, 2, ... frames before have arrived: x, y and the sum of
        their forward-backward errors, px.
    """
    votes = np.full((*needs_votes.shape, VOTE_STEPS, 3), np.nan)
    for t, (before, after) in enumerate(pairwise(pyramids), 1):
        own = np.pad(voters[t - 1], ((0, 0), (0, 1)))
        starts = np.concatenate([own[:, None], votes[t - 1, :, :-1]], axis=1)
        for age in range(VOTE_STEPS):
            is_needed = needs_votes[t : t + VOTE_STEPS - age].any(0)
            starts[~is_needed, age] = np.nan
        points, errors = starts[..., :2], starts[..., 2]
        moved = track_points(before, after, points, size)
        returned = track_points(after, before, moved, size)
        votes[t] = np.dstack([moved, errors + norm(returned - points)])
    return votes


def _find_cluster(votes: Float[np.ndarray, "n votes 3"], size: float) -> Float[np.ndarray, "n 2"]:
    """Average the votes near the one that has the most support. A weak cluster gives NaN."""
    weights = np.nan_to_num(1 / (1 + (votes[..., 2] / size / _FB_ERROR_SCALE) ** 2))
    points = np.nan_to_num(votes[..., :2])
    distances = norm(points[:, :, None] - points[:, None]) / size
    # Element [i, a, b] is the support that vote a gets from vote b.
    support = weights[:, None] * np.exp(-0.5 * (distances / _CLUSTER_SIGMA) ** 2)
    best = support[np.arange(len(support)), support.sum(2).argmax(1)]
    total = best.sum(1, keepdims=True)
    return (best[..., None] * points).sum(1) / np.where(total >= _MIN_SUPPORT, total, np.nan)
