"""Outvoting a view that has swapped left and right, or has put a joint in the wrong place."""

from collections.abc import Sequence
from itertools import permutations, product

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Joints3D, Points3D, Values
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.skeletons import HIPS, LIMB_GROUPS, SHOULDERS
from flowpose.geometry.vectors import left_to_right, norm, normalize
from flowpose.views.bundle_adjustment import Alignment
from flowpose.views.triangulation import (
    SIGMA_ACROSS_M,
    SIGMA_ALONG_M,
    Extrinsics,
    ViewPoints,
    ViewWeights,
    triangulate,
)
from flowpose.views.view_pose import ViewPose

# Gains and costs are mean distances of the joints of a group, in sigmas, summed over time.
# A larger distance between two views counts no more, so that a single joint cannot decide.
_MAX_DISTANCE = 6.0
# The cost of a swapped frame, so that small gains swap nothing.
_SWAP_COST = 0.15
# The start and the end of a swap each cost as much as a distance of one sigma for this time.
_CHANGE_COST_S = 0.05
# The further cost of a swapped frame in a view from the front or the back, which shows the sides.
_FRONTAL_COST = 0.3
# Joints that jump by one sigma there cost as much as a distance of one sigma for this time.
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
    for _, (group, joints) in product(range(len(views) // 2), enumerate(LIMB_GROUPS.values())):
        toggled = swaps ^ (np.arange(len(LIMB_GROUPS)) == group)
        as_they_are, swapped = (
            np.array(
                [
                    _apply_swaps(view, each)[:, joints]
                    for view, each in zip(views, state, strict=True)
                ]
            )
            for state in (swaps, toggled)
        )
        gains = _measure_gains(views, as_they_are, swapped)
        proposals = [
            (score, v, run)
            for v, view in enumerate(views)
            for score, run in _propose_swaps(view, gains[v], as_they_are[v], swapped[v])
        ]
        taken = np.zeros(swaps.shape[1], bool)
        for score, v, run in sorted(proposals, key=lambda proposal: -proposal[0]):
            if score > 0 and not taken[run].any():
                taken[run] = True
                swaps[v, run, group] ^= True
    return swaps


def _apply_swaps(view: ViewPose, swapped: Swaps) -> Joints3D:
    """Return a view's joints after some swaps, relative to the hips and in the world's axes."""
    return view.swap_sides(swapped).body @ view.calibration.extrinsics[:3, :3]


def _measure_gains(
    views: Sequence[ViewPose], as_they_are: ViewPoints, swapped: ViewPoints
) -> Float[np.ndarray, "V T"]:
    """Measure how much nearer to the other views some joints of a view get if they are swapped."""
    rays = np.array([normalize(v.root)[:, None] @ v.calibration.extrinsics[:3, :3] for v in views])
    covariances = SIGMA_ACROSS_M**2 * np.eye(3)
    covariances = covariances + (SIGMA_ALONG_M**2 - SIGMA_ACROSS_M**2) * rays.mT @ rays
    gains = np.zeros(swapped.shape[:2])
    for v, other in permutations(range(len(views)), 2):
        differences = np.array([as_they_are[v], swapped[v]]) - as_they_are[other]
        information = np.linalg.inv(covariances[v] + covariances[other])
        distances = np.sqrt(np.vecdot(differences @ information, differences))
        before, after = np.nan_to_num(distances.clip(max=_MAX_DISTANCE)).mean(-1)
        gains[v] += (views[v].estimated & views[other].estimated) * (before - after)
    return gains


def _propose_swaps(
    view: ViewPose, gains: Float[np.ndarray, "T"], as_it_is: Points3D, swapped: Points3D
) -> list[tuple[float, slice]]:
    """List the runs of frames in which a swap of some joints pays, each with its score."""
    gains = view.frame_interval * (gains - _SWAP_COST)
    sideways = normalize(left_to_right(view.body, HIPS) + left_to_right(view.body, SHOULDERS))
    frontal = np.nan_to_num(1 - np.vecdot(sideways, normalize(view.root)) ** 2)
    # How much farther the joints move from frame to frame, if only one of the two is swapped.
    jumps = np.nan_to_num(norm(swapped[1:] - as_it_is[:-1]) - norm(np.diff(as_it_is, axis=0)))
    is_seen = view.estimated[:-1] & view.estimated[1:]
    jumps = np.pad(is_seen * jumps.mean(1), 1) / SIGMA_ACROSS_M

    def score(run: slice) -> float:
        preference = _FRONTAL_COST * view.frame_interval * frontal[run].sum()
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
