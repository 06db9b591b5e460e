"""Outvoting a view that has swapped left and right, or has put a joint in the wrong place."""

from collections.abc import Sequence
from itertools import combinations

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Values
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.skeletons import HIPS, LIMB_GROUPS, MIRRORED, SHOULDERS
from flowpose.geometry.vectors import left_to_right, norm, normalize
from flowpose.pose.multiview.bundle_adjustment import Alignment
from flowpose.pose.multiview.triangulation import (
    SIGMA_ACROSS_M,
    SIGMA_ALONG_M,
    Extrinsics,
    ViewPoints,
    ViewWeights,
    triangulate,
)
from flowpose.pose.multiview.view_pose import ViewPose

# Gains and costs are mean distances of the joints of a group, in sigmas, summed over time.
# A larger distance between two views counts no more, so that a single joint cannot decide.
_MAX_DISTANCE = 6.0
# The cost of a swapped frame, so that small gains swap nothing.
_SWAP_COST = 0.3
# The start and the end of a swap each cost as much as a distance of one sigma for this time.
_CHANGE_COST_S = 0.05
# The further cost of a swapped frame in a view from the front or the back, which shows the sides.
_FRONTAL_COST = 0.3
# The same for joints that jump by one sigma.
_JUMP_S = 0.03

# A joint that is this many sigmas from the triangulated one has half of its weight (Cauchy).
_OUTLIER_SIGMAS = 5.0
_REWEIGHTING_STEPS = 3

# In which LIMB_GROUPS each frame of a view is swapped.
Swaps = Bool[np.ndarray, "_ 3"]


def outvote_swaps(
    views: Sequence[ViewPose], alignments: Sequence[Alignment]
) -> tuple[list[ViewPose], list[Swaps]]:
    """Correct the views where one has left and right the other way round than the others.

    Of two views that disagree, the swap is in the one whose joints jump at its start and its end,
    or else in the one that sees the person from the side.

    Args:
        views: The same person in V views.
        alignments: Those of the views.

    Returns:
        The corrected views, and what was swapped in the frames of each.
    """
    time = views[0].time
    pairs = list(zip(views, alignments, strict=True))
    swaps = _find_swaps([alignment.apply(view, time) for view, alignment in pairs])
    own_swaps = [
        resample_linear(swapped.astype(float), time, view.time + alignment.offset) > 0.5
        for (view, alignment), swapped in zip(pairs, swaps, strict=True)
    ]
    return list(map(ViewPose.swap_sides, views, own_swaps)), own_swaps


def weigh_by_agreement(
    points: ViewPoints, weights: ViewWeights, extrinsics: Extrinsics
) -> ViewWeights:
    """Find the joints of each view that contradict the others, by iterative reweighting.

    Args:
        points: The joints in the axes of each camera, m, shape (V, T, J, 3).
        weights: Their reliability as each view judges it, 0 to 1, shape (V, T, J).
        extrinsics: The transform from the world to each camera, shape (V, 4, 4).

    Returns:
        Factors for these weights, 0 to 1.
    """
    factors = np.ones_like(weights)
    for _ in range(_REWEIGHTING_STEPS):
        deviations = triangulate(points, factors * weights, extrinsics).deviations
        factors = 1 / (1 + (deviations / _OUTLIER_SIGMAS) ** 2)
    return factors


def _find_swaps(views: Sequence[ViewPose]) -> Bool[np.ndarray, "V T 3"]:
    """Find the swaps of views that have the same times."""
    swaps = np.zeros((len(views), len(views[0].time), len(LIMB_GROUPS)), bool)
    # A round corrects one view in each frame. Of V views, up to half may be wrong.
    for _ in range(len(views) // 2):
        current = [view.swap_sides(swapped) for view, swapped in zip(views, swaps, strict=True)]
        gains = _measure_gains(current)
        for group, joints in enumerate(LIMB_GROUPS.values()):
            proposals = [
                (score, v, run)
                for v, view in enumerate(current)
                for score, run in _propose_swaps(view, gains[v][:, joints].mean(1), joints)
            ]
            taken = np.zeros(swaps.shape[1], bool)
            for _, v, run in sorted(proposals, key=lambda proposal: -proposal[0]):
                if not taken[run].any():
                    taken[run] = True
                    swaps[v, run, group] ^= True
    return swaps


def _measure_gains(views: Sequence[ViewPose]) -> Float[np.ndarray, "V T 14"]:
    """Measure how much nearer to the other views each joint of a view gets if it is swapped."""
    rotations = np.array([view.calibration.extrinsics[None, :3, :3] for view in views])
    postures = np.array([view.body - np.nanmean(view.body, 1, keepdims=True) for view in views])
    postures = postures @ rotations
    rays = np.array([normalize(view.root)[:, None] for view in views]) @ rotations
    covariances = SIGMA_ACROSS_M**2 * np.eye(3)
    covariances = covariances + (SIGMA_ALONG_M**2 - SIGMA_ACROSS_M**2) * rays.mT @ rays
    gains = np.zeros(postures.shape[:3])
    for u, v in combinations(range(len(views)), 2):
        information = np.linalg.inv(covariances[u] + covariances[v])
        as_they_are, swapped = (
            np.sqrt(np.vecdot(difference @ information, difference)).clip(max=_MAX_DISTANCE)
            for difference in (postures[u] - postures[v], postures[u] - postures[v][:, MIRRORED])
        )
        both_see = (views[u].estimated & views[v].estimated)[:, None]
        gains[[u, v]] += np.nan_to_num(both_see * (as_they_are - swapped))
    return gains


def _propose_swaps(
    view: ViewPose, gains: Float[np.ndarray, "T"], joints: list[int]
) -> list[tuple[float, slice]]:
    """List the runs of frames in which a swap of these joints pays, each with its score."""
    interval = view.frame_interval
    gains = interval * (gains - _SWAP_COST)
    sideways = normalize(left_to_right(view.body, HIPS) + left_to_right(view.body, SHOULDERS))
    frontal = np.nan_to_num(1 - np.vecdot(sideways, normalize(view.root)) ** 2)
    # How much farther the joints move from frame to frame, if only one of the two is swapped.
    image = view.body[..., :2]
    jumps = norm(image[1:, MIRRORED] - image[:-1]) - norm(np.diff(image, axis=0))
    jumps = np.nan_to_num(jumps[:, joints]).mean(1) * (view.estimated[:-1] & view.estimated[1:])
    jumps = np.pad(jumps, 1) / SIGMA_ACROSS_M

    def score(run: slice) -> float:
        preference = _FRONTAL_COST * interval * frontal[run].sum()
        return float(gains[run].sum() - preference - _JUMP_S * jumps[[run.start, run.stop]].sum())

    return [(score(run), run) for run in find_runs(_select_frames(gains, _CHANGE_COST_S))]


def _select_frames(gains: Values, change_cost: float) -> FrameMask:
    """Select the frames with the largest sum of gains, if each change costs (Viterbi, 2 states)."""
    # How much better the best path into "selected" is than the best one into "not selected".
    leads, lead = np.empty(len(gains)), 0.0
    for t, gain in enumerate(gains.tolist()):
        leads[t] = lead = min(max(lead, -change_cost), change_cost) + gain
    selected = leads > 0
    for t in reversed(range(len(gains) - 1)):
        if abs(leads[t]) <= change_cost:
            selected[t] = selected[t + 1]
    return selected
