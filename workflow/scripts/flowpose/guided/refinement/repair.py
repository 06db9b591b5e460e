"""Detecting left/right swaps and outliers, so that they can be repaired before the refinement.

Optical flow leads from a joint to the same joint in the next frame, whatever its label is. The
Viterbi algorithm finds the swaps in the keypoints and in the 3D pose for which the keypoints follow
the flow best, the 3D pose moves least and has no twisted trunk, and both agree.

The cheapest path may swap right frames only to avoid a jump, for example if an estimate flips
suddenly and drifts back. So a swap must not make its frames face away from those around them.

From the side, legs also swap their names at the moment in which one hides the other. Nothing jumps
then, and the flow sees only the nearer leg. But legs have momentum: they do not bounce back.

Distances and costs are in heights of the person.
"""

from itertools import product

import numpy as np
from jaxtyping import Bool, Float, Int
from scipy.ndimage import correlate1d

from flowpose._utils.batches import in_batches
from flowpose.arrays import FrameMask, Joints2D, Joints3D, Pixels, Times, Values
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import (
    HEIGHT_M,
    HIPS,
    LIMB_GROUPS,
    LIMBS,
    MIRRORED,
    SHOULDERS,
    swap_permutations,
)
from flowpose.geometry.vectors import is_finite, left_to_right, norm, normalize, person_height
from flowpose.types.flow import TRACK_STEPS, Tracks

# The flow bridges at most this many consecutive frames without keypoints.
_MAX_GAP_FRAMES = TRACK_STEPS - 1

# A keypoint that is farther from a track has left it.
_MAX_TRACK_DISTANCE = 0.12

# In the search for swaps, a larger distance costs no more, so that one joint cannot decide.
_MAX_JOINT_DISTANCE = 0.2
# Cost of a change of state, so that small gains swap nothing.
_STATE_CHANGE_COST = 0.4
# Cost of a frame in which everything is swapped: estimators are right in most frames. Without it,
# a single unclear frame could swap all frames after it.
_SWAP_COST = 0.03
# Cost of a frame in which hips and legs are not swapped together. Without it, nothing would tell
# which sides of the two belong together.
_CROSSED_LEGS_COST = 0.01
# Further cost of a frame in which only the hips are swapped, or all but the hips. If a person is
# seen from the side, small errors look like this.
_HIPS_ONLY_COST = 0.03
# A frame is ambiguous if the way through its keypoints costs this much more than the way past them.
_MAX_DETOUR_COST = 1.5
# A swap shorter than this is shown well enough by the jumps at both of its ends.
_SHORT_SWAP_S = 0.5
# Any other is compared with the frames of this time before it, and with those after it.
_REFERENCE_S = 1.5
# It is taken back if, on both sides, more than this fraction of the pairs of frames would face
# opposite ways, at this angle or more. A real turn is seldom so fast.
_MAX_OPPOSED_FRACTION = 0.05
_OPPOSED_DEG = 120
# Avoids a division by 0 for a trunk without width.
_MIN_WIDTH_M = 1e-9

# For this long before and after they meet, legs keep their relative velocity. It is half of a
# runner's step.
_MOMENTUM_S = 0.17
# With fewer frames in that time, below 15 Hz, a single wrong keypoint would look like a bounce.
_MIN_MOMENTUM_FRAMES = 3
# The weights of hips, knees and ankles. Hips that are apart show that the view is not from the
# side. They count less, because a walker at the edge of the image is seen obliquely.
_SEPARATION_WEIGHTS = np.array([0.5, 1, 1])
# The typical error of the vector from one leg's keypoints to the other's.
_SEPARATION_ERROR = 0.02
# Legs that are nearer to each other count less: estimators put both on the one that they see.
_MERGED_SEPARATION = 0.05
# Legs meet while their knees and ankles are horizontally nearer to each other than this.
_MEETING_SEPARATION = 0.1
# The steps of a slow walk take up to this time.
_MAX_STEP_S = 1.0
# Keeps the fit defined in a window without keypoints.
_MIN_WEIGHT = 1e-6
# Cost of a swap where the legs meet. Costs of this search are logarithms of ratios of errors.
_MEETING_SWAP_COST = 0.2
# Cost of a second with swapped legs, so that the labels of most frames are kept.
_SWAPPED_LEGS_COST_PER_S = 0.3

# The 8 swap states of a frame: for each of LIMB_GROUPS, whether left and right are swapped.
_STATES = np.array(list(product((False, True), repeat=len(LIMB_GROUPS))))
_HIPS_SWAPPED, _LEGS_SWAPPED, _ARMS_SWAPPED = _STATES.T
_LEGS = list(LIMB_GROUPS).index("legs")
# The order of the joints in each state, shape (8, 14).
_PERMUTATIONS = swap_permutations(_STATES)
# Element [a, b] is state b relative to state a. An index has a bit per group; equal swaps cancel.
_RELATIVE_STATE = np.bitwise_xor.outer(range(len(_STATES)), range(len(_STATES)))
# The cost of each state before the data are looked at.
_PRIOR_COSTS = _SWAP_COST * _STATES.mean(1) + np.where(
    _HIPS_SWAPPED != _LEGS_SWAPPED,
    _CROSSED_LEGS_COST + np.where(_HIPS_SWAPPED != _ARMS_SWAPPED, _HIPS_ONLY_COST, 0),
    0,
)
Swaps = Bool[np.ndarray, "T 3"]  # of each of the LIMB_GROUPS
_StateCosts = Float[np.ndarray, "_ 8"]  # of each state, in each frame or pair of frames


def detect_swaps(
    joints: Joints3D, keypoints: Joints2D, tracks: Tracks, camera: PinholeCamera, time: Times
) -> tuple[Swaps, Swaps]:
    """Detect left/right swaps in the keypoints and in the pose.

    Args:
        joints: The estimated joints relative to the root, m, shape (T, 14, 3).
        keypoints: Positions in px, shape (T, 14, 2); NaN where undetected.
        tracks: Where the flow moves the keypoints, px; see `JointFlow`.
        time: The time of each frame, s, shape (T,).

    Returns:
        Which LIMB_GROUPS are swapped in the keypoints, and which in the pose, shape (T, 3).
    """
    height_px = person_height(keypoints)
    swapped = np.zeros((2, len(joints), len(LIMB_GROUPS)), bool)
    # During a long gap, the person may have turned around. So each segment is solved separately.
    for segment in _split_at_long_gaps(keypoints):
        swapped[:, segment] = _detect_swaps_in_segment(
            keypoints[segment],
            tracks[:, segment],
            joints[segment],
            camera.select_frames(segment),
            time[segment],
            height_px,
        )
        order = swap_permutations(swapped[0, segment])[..., None]
        repaired = np.take_along_axis(keypoints[segment], order, axis=1)
        swapped[:, segment, _LEGS] ^= _detect_bouncing_legs(repaired / height_px, time[segment])
    return swapped[0], swapped[1]


def detect_outliers(
    keypoints: Joints2D, tracks: Tracks, swapped: Swaps
) -> Bool[np.ndarray, "T 14"]:
    """Detect keypoints that leave the flow's track for one or two frames, and then return to it.

    Args:
        keypoints: Positions in px with the swaps undone, shape (T, 14, 2); NaN where undetected.
        tracks: As in `JointFlow`, with the estimator's left and right.
        swapped: The swaps of the keypoints, shape (T, 3).
    """
    tracks = np.take_along_axis(tracks, swap_permutations(swapped)[None, ..., None], axis=2)
    # Element [k, t] compares the track from frame t with the keypoint k + 1 frames later.
    later = np.array([np.roll(keypoints, -step - 1, axis=0) for step in range(len(tracks))])
    distances = norm(later - tracks) / person_height(keypoints)
    is_outlier = np.zeros(keypoints.shape[:2], bool)
    for n_skipped in range(1, len(tracks)):
        leaves = (distances[:n_skipped] > _MAX_TRACK_DISTANCE).all(0)
        frames, joints = np.nonzero(leaves & (distances[n_skipped] < _MAX_TRACK_DISTANCE))
        for step in range(1, n_skipped + 1):
            is_outlier[frames + step, joints] = True
    return is_outlier


def undo_pose_swaps(joints: Joints3D, swapped: Swaps) -> Joints3D:
    """Give the joints of a 3D pose their right names.

    An estimator that confuses the legs in the image may still put each at the depth of its hip.
    So if new names would cross the legs, they exchange their places in the image only.

    Args:
        joints: The joints in the axes of the camera, m, shape (T, 14, 3).
        swapped: In which LIMB_GROUPS they are swapped, shape (T, 3).
    """
    repaired = np.take_along_axis(joints, swap_permutations(swapped)[..., None], axis=1)
    hips_swapped, legs_swapped, _ = swapped.T
    legs = LIMB_GROUPS["legs"]
    for frames in find_runs(hips_swapped != legs_swapped):
        hips, knees, ankles = (left_to_right(repaired[frames], pair) for pair in LIMBS[0].tolist())
        alignment = np.nansum(hips * (knees + ankles), axis=0)  # in x, y and z
        if alignment.sum() < 0 and alignment[2] < 0:
            repaired[frames, legs, 2] = repaired[frames, np.take(MIRRORED, legs), 2]
    return repaired


def _split_at_long_gaps(keypoints: Joints2D) -> list[slice]:
    """Split the frames with keypoints into segments, at the gaps that the flow cannot bridge."""
    frames = np.flatnonzero(is_finite(keypoints).any(1))
    gap_lengths = np.diff(frames) - 1
    segments = np.split(frames, np.flatnonzero(gap_lengths > _MAX_GAP_FRAMES) + 1)
    return [slice(segment[0], segment[-1] + 1) for segment in segments if len(segment) > 0]


def _detect_swaps_in_segment(
    keypoints: Joints2D,
    tracks: Tracks,
    joints: Joints3D,
    camera: PinholeCamera,
    time: Times,
    height_px: float,
) -> tuple[Swaps, Swaps]:
    """Detect which LIMB_GROUPS are swapped in the keypoints, and which in the pose."""
    # An ambiguous frame loses its keypoints, and repeats the pose of the frame before it.
    is_ambiguous = _find_ambiguous_frames(keypoints, tracks, height_px)
    keypoints = np.where(is_ambiguous[:, None, None], np.nan, keypoints)
    joints = joints[np.maximum.accumulate(np.where(is_ambiguous, 0, np.arange(len(joints))))]

    keypoint_transitions = _compute_transition_costs(*_bridge_gaps(keypoints, tracks), height_px)
    pose_transitions = _compute_transition_costs(joints[:-1], joints[1:], HEIGHT_M)
    # Axes: frame, state of the keypoints, state of the pose.
    reprojection_costs = _compute_reprojection_costs(joints, keypoints, camera, height_px)
    unary_costs = reprojection_costs.astype(np.float32)[:, _RELATIVE_STATE]
    unary_costs += _compute_twist_costs(joints)[:, None]
    unary_costs += _PRIOR_COSTS[:, None] + _PRIOR_COSTS

    path = _run_viterbi(unary_costs, keypoint_transitions, pose_transitions, _STATE_CHANGE_COST)
    keypoint_states, pose_states = np.divmod(path, len(_STATES))
    is_accepted = ~_find_false_swaps(joints, pose_states, time)[:, None]
    return _STATES[keypoint_states] & is_accepted, _STATES[pose_states] & is_accepted


def _find_false_swaps(joints: Joints3D, states: Int[np.ndarray, "T"], time: Times) -> FrameMask:
    """Find the runs of swapped frames that would face away from the frames around them."""
    repaired = np.take_along_axis(joints, _PERMUTATIONS[states][..., None], axis=1)
    trunk = left_to_right(repaired, HIPS) + left_to_right(repaired, SHOULDERS)
    directions = np.nan_to_num(normalize(trunk))
    max_cosine = np.cos(np.radians(_OPPOSED_DEG))
    is_false = np.zeros(len(time), bool)
    for run in find_runs(states > 0):
        start, stop = np.searchsorted(time, time[run][[0, -1]] + [-_REFERENCE_S, _REFERENCE_S])
        before, after = directions[start : run.start], directions[run.stop : stop]
        sides = [side for side in (before, after) if side.any()]
        is_short = len(sides) == 2 and np.ptp(time[run]) < _SHORT_SWAP_S
        changes_trunk = (_HIPS_SWAPPED | _ARMS_SWAPPED)[states[run]].any()
        if sides and changes_trunk and not is_short:
            opposed = (directions[run] @ side.T < max_cosine for side in sides)
            # If the person turns around, the run is opposed to only one of the two sides.
            is_false[run] = all(pairs.mean() > _MAX_OPPOSED_FRACTION for pairs in opposed)
    return is_false


def _detect_bouncing_legs(keypoints: Joints2D, time: Times) -> FrameMask:
    """Find the frames whose legs must be swapped, so that they pass each other where they meet."""
    radius = round(_MOMENTUM_S / frame_interval(time))
    if radius < _MIN_MOMENTUM_FRAMES or len(time) < 2 * radius:
        return np.zeros(len(time), bool)
    separation = np.diff(keypoints[:, LIMBS[0]], axis=2)[:, :, 0] * _SEPARATION_WEIGHTS[:, None]
    distance = np.nan_to_num(norm(separation[:, 1:]).mean(1), nan=np.inf)
    gains = _compute_swap_gains(separation, distance, radius)

    # Names can change once at each meeting, between the two frames where that gains most.
    lead = separation[:, 1:, 0].mean(1)
    meetings = find_runs(np.minimum(np.abs(lead[:-1]), np.abs(lead[1:])) < _MEETING_SEPARATION)
    changes = np.array([1 + run.start + gains[1:][run].argmax() for run in meetings], int)
    durations = np.diff(time[[0, *changes, -1]])
    unary_costs = np.outer(durations, [0, _SWAPPED_LEGS_COST_PER_S])[..., None]
    # A swap that lasts to an end of the video is shown by only one meeting.
    unary_costs[[0, -1], 1] += _MEETING_SWAP_COST
    # Only in a gait must legs pass each other. There, they meet after each step.
    is_gait = np.maximum(durations[:-1], durations[1:]) <= _MAX_STEP_S
    transitions = np.outer(-np.where(is_gait, gains[changes], 0), [0, 1])
    path = _run_viterbi(unary_costs, transitions, np.zeros((len(changes), 1)), _MEETING_SWAP_COST)
    return np.repeat(path == 1, np.diff([0, *changes, len(time)]))


def _compute_swap_gains(
    separation: Float[np.ndarray, "T 3 2"], distance: Float[np.ndarray, "T"], radius: int
) -> Float[np.ndarray, "T"]:
    """Compare how well a constant velocity fits the separation of the legs around each frame.

    Legs that really stop beside each other, as in a step-to gait, fit better as they are.

    Returns:
        The logarithm of the error of a straight line, minus that if the legs swap their names from
        this frame on. It is 0 near the first and the last frame.
    """
    is_apart = 1 - np.exp(-((distance / _MERGED_SEPARATION) ** 2))
    weights = np.where(np.isfinite(distance), is_apart, 0)[:, None] + _MIN_WEIGHT
    values = np.nan_to_num(separation).reshape(len(separation), -1)
    offsets = np.arange(-radius, radius) + 0.5  # frames from the moment of the swap
    ones = np.ones_like(offsets)

    def average(series: np.ndarray | float, kernel: np.ndarray) -> np.ndarray:
        return correlate1d(weights * series, kernel, axis=0) / correlate1d(weights, ones, axis=0)

    # A weighted linear regression in each window, without and with the swap.
    centre = average(1.0, offsets)
    variance = average(1.0, offsets**2) - centre**2
    signs = ones, np.sign(offsets)
    means = np.array([average(values, sign) for sign in signs])
    covariances = np.array([average(values, sign * offsets) for sign in signs]) - centre * means
    residuals = (average(values**2, ones) - means**2 - covariances**2 / variance).sum(-1)
    gains = np.subtract(*np.log(residuals + _SEPARATION_ERROR**2)) / 2
    # A sprinter's legs fit no line. But if the lead changes, they have not bounced.
    lead = np.nan_to_num(separation[:, 1:, 0].mean(1, keepdims=True))
    has_passed = (average(lead, offsets < 0) * average(lead, offsets > 0))[:, 0] < 0
    gains[has_passed] = np.minimum(gains[has_passed], 0)
    gains[:radius] = gains[len(gains) - radius + 1 :] = 0
    return gains


def _find_ambiguous_frames(keypoints: Joints2D, tracks: Tracks, height_px: float) -> FrameMask:
    """Find frames that fit their neighbours in no state: estimators may mix both sides."""
    is_ambiguous = np.zeros(len(keypoints), bool)
    if len(keypoints) > 2:
        to_next = _compute_transition_costs(tracks[0, :-1], keypoints[1:], height_px).min(1)
        past_next = _compute_transition_costs(tracks[1, :-2], keypoints[2:], height_px).min(1)
        is_ambiguous[1:-1] = to_next[:-1] + to_next[1:] > past_next + _MAX_DETOUR_COST
    return is_ambiguous


def _bridge_gaps(keypoints: Joints2D, tracks: Tracks) -> tuple[Pixels, Pixels]:
    """Return the flow's predictions for frames 1 to T-1 and their keypoints; tracks fill gaps."""
    keypoints = keypoints.copy()
    predicted = tracks[0].copy()
    for gap in range(1, min(len(tracks), len(keypoints))):
        is_missing = np.isnan(keypoints[gap:])
        keypoints[gap:][is_missing] = tracks[gap - 1, :-gap][is_missing]
        predicted[gap:][is_missing] = tracks[gap, :-gap][is_missing]
    return predicted[:-1], keypoints[1:]


@in_batches
def _compute_transition_costs(
    before: Float[np.ndarray, "pairs 14 d"], after: Float[np.ndarray, "pairs 14 d"], height: float
) -> _StateCosts:
    """Sum the distances between the joints of two frames, for each relative state of the second.

    A joint counts only if it and its mirror image are valid in both frames. Otherwise, the state
    that compares the fewest joints would be the cheapest.

    Returns:
        The costs as multiples of `height`, which is in the unit of the joints.
    """
    valid = is_finite(before) & is_finite(after)
    valid &= valid[:, MIRRORED]
    costs = [_sum_distances(before - after[:, order], valid, height) for order in _PERMUTATIONS]
    return np.stack(costs, -1)


@in_batches
def _compute_reprojection_costs(
    joints: Joints3D, keypoints: Joints2D, camera: PinholeCamera, height_px: float
) -> _StateCosts:
    """Sum the reprojection errors for each state of the pose, at the best root translation."""
    valid = is_finite(keypoints)
    valid &= valid[:, MIRRORED]
    costs = np.zeros((len(keypoints), len(_STATES)))
    for state, order in enumerate(_PERMUTATIONS):
        swapped = joints[:, order]
        root = solve_translation(swapped, keypoints, valid, camera)
        errors = camera.project(swapped + root[:, None]) - keypoints
        # A pose without a valid translation gets the maximum cost.
        errors = np.where(np.isnan(errors), np.inf, errors)
        costs[:, state] = _sum_distances(errors, valid, height_px)
    return costs


def _compute_twist_costs(joints: Joints3D) -> _StateCosts:
    """Penalise states in which the shoulders are rotated by more than 90 degrees to the hips."""
    shoulders = left_to_right(joints, SHOULDERS)
    hips = left_to_right(joints, HIPS)
    # The shorter of the two lines, projected onto the longer one. It is negative if they oppose.
    max_width = np.maximum(norm(shoulders), norm(hips))
    alignment = (shoulders * hips).sum(-1) / np.maximum(max_width, _MIN_WIDTH_M) / HEIGHT_M
    sign = np.where(_HIPS_SWAPPED != _ARMS_SWAPPED, -1, 1)
    return np.nan_to_num(np.maximum(-alignment[:, None] * sign, 0))


def _sum_distances(
    offsets: Float[np.ndarray, "n 14 d"], valid: Bool[np.ndarray, "n 14"], height: float
) -> Values:
    """Sum the truncated lengths of the valid offsets of each frame, in heights of the person."""
    distance = np.minimum(norm(offsets) / height, _MAX_JOINT_DISTANCE)
    return np.where(valid & np.isfinite(distance), distance, 0).sum(1)


def _run_viterbi(
    unary_costs: Float[np.ndarray, "T a b"],
    keypoint_transitions: Float[np.ndarray, "_ a"],
    pose_transitions: Float[np.ndarray, "_ b"],
    change_cost: float,
) -> Int[np.ndarray, "T"]:
    """Find the cheapest sequence of states (Viterbi 1967). Ties go to the one without swaps.

    Returns:
        For each frame, b * state of the keypoints + state of the pose.
    """
    path_costs = unary_costs[0].ravel()
    states = np.arange(path_costs.size)
    # Rows are the next state, and columns the previous one.
    relative_states = np.bitwise_xor.outer(states, states)
    change_costs = change_cost * (states > 0)
    predecessors = np.empty((len(keypoint_transitions), len(states)), np.uint8)
    for t, unary in enumerate(unary_costs[1:]):
        transitions = np.add.outer(keypoint_transitions[t], pose_transitions[t]).ravel()
        candidates = (transitions + change_costs).take(relative_states) + path_costs
        predecessors[t] = best = candidates.argmin(1)
        path_costs = candidates[states, best] + unary.ravel()

    path = [int(path_costs.argmin())]
    for predecessor in predecessors[::-1]:
        path.append(int(predecessor[path[-1]]))
    return np.array(path[::-1])
