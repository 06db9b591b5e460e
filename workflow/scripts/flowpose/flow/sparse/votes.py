"""Repair low-confidence keypoints by tracking confident ones with Lucas-Kanade
(docs/explanations/method.md).

A keypoint detector often loses a limb for a few frames, above all the limb on the far side of the
body, and its confidence drops. But the limb can be tracked from the frames in which it was detected
well. So each confident keypoint is tracked forward and backward in time, and the position that it
reaches in another frame is a *vote* for where the joint is there. The strongest cluster of votes is
the proposed repair.

Only low-confidence keypoints are repaired, because moving the confident ones too made the poses
less accurate.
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

# Keypoints above the high confidence cast votes, and those below the low one receive votes. Both
# are fractions of the highest confidence in the frames, because each detector has its own scale.
_HIGH_CONFIDENCE, _LOW_CONFIDENCE = 0.7, 0.6
# A vote has half of its weight if the forward-backward errors of its track add up to this. Like
# all distances here, it is a fraction of the person's size.
_FB_ERROR_SCALE = 0.02
# Votes within about this distance form a cluster.
_CLUSTER_SIGMA = 0.06
# A cluster is accepted if its weights add up to this. A single vote weighs at most 1.
_MIN_SUPPORT = 1.2


class VotingFrame(NamedTuple):
    """One frame of a person, with what is needed to track their keypoints into other frames.

    Attributes:
        pyramid: The grey image pyramid of the frame.
        keypoints: The detected keypoints in pixels, shape (14, 2); NaN where undetected.
        confidence: The detector's confidence in each keypoint, from 0 to 1, shape (14,).
    """

    pyramid: Pyramid
    keypoints: Float[np.ndarray, "14 2"]
    confidence: Float[np.ndarray, "14"]


def count_votes(frames: Sequence[VotingFrame], wanted: slice) -> Float[np.ndarray, "n 14 2"]:
    """Predict where low-confidence keypoints really are, from confident ones in nearby frames.

    Each confident keypoint is tracked by optical flow through up to `VOTE_STEPS` (6) frames in both
    directions. Each position that it reaches is a "vote" for that joint in that frame. The
    prediction is the centre of the strongest cluster of votes.

    Args:
        frames: Consecutive frames of one person.
        wanted: The slice of `frames` for which predictions are made, with n frames. Keypoints are
            tracked from all of `frames`.

    Returns:
        The predicted positions in pixels, shape (n, 14, 2). Only keypoints that were detected with
        low confidence get a prediction, and only if enough votes agree. All others are NaN.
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
    """Track confident keypoints by optical flow into the following frames of a sequence.

    Args:
        pyramids: The grey image pyramids of the T frames.
        voters: The confident keypoints in pixels, shape (T, 14, 2). All others are NaN.
        needs_votes: Marks the low-confidence keypoints, shape (T, 14). A track is continued only
            while it can still reach one of them.
        size: The height of the person in pixels.

    Returns:
        An array of shape (T, 14, VOTE_STEPS, 3). Element [t, j, k] describes the track of joint j
        from frame t - k - 1: its x and y in frame t, and the sum of its forward-backward errors,
        all in pixels. It is NaN if there is no such track.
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
    """Find the centre of the densest cluster among the predicted positions of each keypoint.

    Args:
        votes: For each of n keypoints, the predictions: x, y and the forward-backward error of the
            track, in pixels. A larger error gives a lower weight, and NaN gives none.
        size: The height of the person in pixels, which sets the radius of a cluster.

    Returns:
        The weighted mean of each cluster, shape (n, 2); NaN if its total weight is too small.
    """
    weights = np.nan_to_num(1 / (1 + (votes[..., 2] / size / _FB_ERROR_SCALE) ** 2))
    points = np.nan_to_num(votes[..., :2])
    distances = norm(points[:, :, None] - points[:, None]) / size
    # Element [i, a, b] is the support that vote a gets from vote b.
    support = weights[:, None] * np.exp(-0.5 * (distances / _CLUSTER_SIGMA) ** 2)
    best = support[np.arange(len(support)), support.sum(2).argmax(1)]
    total = best.sum(1, keepdims=True)
    return (best[..., None] * points).sum(1) / np.where(total >= _MIN_SUPPORT, total, np.nan)
