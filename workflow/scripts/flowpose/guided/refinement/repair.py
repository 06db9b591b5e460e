"""Detecting left/right swaps and outliers, so that they can be repaired before the refinement.

Pose estimators sometimes swap the left and right labels of the hips, the legs or the arms. Optical
flow leads from a joint to the same joint in the next frame, whatever its label is, so it reveals
such swaps. The search has three parts:

1. In each frame, the keypoints and the 3D pose each have one of 8 *swap states*, which says which
   of the three limb groups are swapped. The Viterbi algorithm finds the sequence of states for
   which the keypoints follow the flow best, the 3D pose moves least and has no twisted trunk, and
   keypoints and pose agree.
2. The cheapest sequence may swap correct frames only to avoid a jump, for example if an estimate
   flips suddenly and then drifts back. So a swap is rejected if it would make the person face away
   from the direction in the frames before and after it.
3. In a side view, the legs can also swap their labels at the moment when one hides the other.
   Nothing jumps then, and the flow sees only the nearer leg. But legs have momentum: a second
   search finds the moments at which they seem to bounce off each other instead of passing.

Distances, and the costs of the first search, are in units of the person's height.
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

# The flow tracks lead across at most this many consecutive frames without keypoints.
_MAX_GAP_FRAMES = TRACK_STEPS - 1

# A keypoint that is farther than this from a flow track has left the track.
_MAX_TRACK_DISTANCE = 0.12

# In the search for swaps, distances are truncated here, so that no single joint can decide.
_MAX_JOINT_DISTANCE = 0.2
# Cost of a change of the swap state, so that a small improvement of the fit causes no swap.
_STATE_CHANGE_COST = 0.4
# Cost of a frame in which everything is swapped: estimators are right in most frames. Without it,
# a single unclear frame could swap all frames after it.
_SWAP_COST = 0.03
# Cost of a frame in which only one of hips and legs is swapped. Without this cost, nothing would
# tell which leg belongs to which hip.
_CROSSED_LEGS_COST = 0.01
# Further cost of a frame in which only the hips are swapped, or all but the hips. If a person is
# seen from the side, small errors look like this.
_HIPS_ONLY_COST = 0.03
# A frame is ambiguous if following the flow through its keypoints costs this much more than
# skipping the frame.
_MAX_DETOUR_COST = 1.5
# A swap that is shorter than this is proved well enough by the jumps at both of its ends.
_SHORT_SWAP_S = 0.5
# A longer swap is compared with the frames within this time before it and after it.
_REFERENCE_S = 1.5
# The swap is rejected if, both before and after it, more than this fraction of the compared pairs
# of frames would face in directions that differ by more than the angle below. A real turn is seldom
# so fast.
_MAX_OPPOSED_FRACTION = 0.05
_OPPOSED_DEG = 120
# Avoids a division by 0 for a trunk without width.
_MIN_WIDTH_M = 1e-9

# The legs keep their relative velocity for this long before and after they meet. That is half of a
# runner's step.
_MOMENTUM_S = 0.17
# With fewer frames in that time, below 15 Hz, a single wrong keypoint would look like a bounce.
_MIN_MOMENTUM_FRAMES = 3
# The weights of hips, knees and ankles in the vector between the legs. Hips that are apart show
# that the view is not from the side. The hips count less, because a walker at the edge of the image
# is seen obliquely.
_SEPARATION_WEIGHTS = np.array([0.5, 1, 1])
# The typical error of the vector from one leg's keypoints to the other's.
_SEPARATION_ERROR = 0.02
# Frames in which the legs are closer than this count less, because estimators tend to put both legs
# on the one that they see.
_MERGED_SEPARATION = 0.05
# Legs meet while their knees and ankles are horizontally nearer to each other than this.
_MEETING_SEPARATION = 0.1
# One step of a slow walk takes up to this time.
_MAX_STEP_S = 1.0
# Keeps the fit defined in a window without keypoints.
_MIN_WEIGHT = 1e-6
# Cost of a change of labels where the legs meet. The costs in the search for bouncing legs are
# logarithms of ratios of errors.
_MEETING_SWAP_COST = 0.2
# Cost of one second with swapped legs, so that most frames retain the estimator's labels.
_SWAPPED_LEGS_COST_PER_S = 0.3

# The 8 swap states of a frame: for each of LIMB_GROUPS, whether left and right are swapped.
_STATES = np.array(list(product((False, True), repeat=len(LIMB_GROUPS))))
_HIPS_SWAPPED, _LEGS_SWAPPED, _ARMS_SWAPPED = _STATES.T
_LEGS = list(LIMB_GROUPS).index("legs")
# The order of the joints in each state, shape (8, 14).
_PERMUTATIONS = swap_permutations(_STATES)
# Element [a, b] is state b relative to state a. A state's index has one bit for each limb group,
# and two equal swaps cancel, so this is their XOR.
_RELATIVE_STATE = np.bitwise_xor.outer(range(len(_STATES)), range(len(_STATES)))
# The prior cost of each state, which does not depend on the data.
_PRIOR_COSTS = _SWAP_COST * _STATES.mean(1) + np.where(
    _HIPS_SWAPPED != _LEGS_SWAPPED,
    _CROSSED_LEGS_COST + np.where(_HIPS_SWAPPED != _ARMS_SWAPPED, _HIPS_ONLY_COST, 0),
    0,
)
Swaps = Bool[np.ndarray, "T 3"]  # whether the hips, the legs and the arms are swapped
_StateCosts = Float[np.ndarray, "_ 8"]  # the cost of each state, per frame or pair of frames


def detect_swaps(
    joints: Joints3D, keypoints: Joints2D, tracks: Tracks, camera: PinholeCamera, time: Times
) -> tuple[Swaps, Swaps]:
    """Detect the frames in which an estimator has swapped left and right, in the keypoints or pose.

    Hips, legs and arms can each be swapped on their own. The Viterbi algorithm finds the swaps
    after whose correction the keypoints follow the optical flow, the 3D pose moves smoothly, and
    both agree. A second search finds legs that exchange their labels while one passes the other.

    Args:
        joints: The estimated 3D joints relative to the root, in metres, shape (T, 14, 3).
        keypoints: The detected 2D joints in pixels of the frames, shape (T, 14, 2); NaN where
            undetected.
        tracks: The keypoints tracked by optical flow, in pixels, shape (3, T, 14, 2). Element [k,
            t] is the position in frame t + k + 1 of the keypoints of frame t.
        camera: The intrinsics of each frame.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        Two masks of shape (T, 3), for the keypoints and for the 3D pose. The columns tell whether
        the hips, the legs and the arms are swapped.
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
    """Detect keypoints that jump off their optical flow track for one or two frames, and return.

    A keypoint is off the track if it is more than 12 % of the person's height away from it.

    Args:
        keypoints: The detected 2D joints in pixels of the frames, with left/right swaps already
            undone, shape (T, 14, 2); NaN where undetected.
        tracks: The keypoints tracked by optical flow, in pixels, shape (3, T, 14, 2). Element [k,
            t] is the position in frame t + k + 1 of the keypoints of frame t. The joints still have
            the detector's left and right.
        swapped: In which frames the detector has swapped the hips, the legs and the arms, shape (T,
            3).

    Returns:
        The mask of the outliers, shape (T, 14), in the joint order of `keypoints`.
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
    """Undo left/right swaps in a 3D pose, by exchanging the joints of the affected limbs.

    An estimator that confuses the legs in the image may still put each leg at the depth of its own
    hip. Exchanging the joints completely would then cross the legs in depth. In that case, the legs
    exchange only their x and y coordinates.

    Args:
        joints: The 3D joints in metres and in the camera's axes, shape (T, 14, 3).
        swapped: In which frames the hips, the legs and the arms are swapped, shape (T, 3).

    Returns:
        A repaired copy of the joints, shape (T, 14, 3).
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
    """Split a sequence into ranges wherever more than two frames in a row have no keypoints.

    The flow tracks are too short to lead across such a gap. Each range begins and ends with a frame
    that has keypoints.
    """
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
    """Detect left/right swaps with the Viterbi algorithm, in a range of frames without long gaps.

    The search runs over the 8 x 8 combinations of swapped hips, legs and arms in the 2D keypoints
    and in the 3D joints. Its costs penalise keypoints that leave their flow `tracks`, jumps of the
    3D pose, reprojection errors, a twisted trunk, and swaps as such. `height_px`, the person's
    height in the image, is the unit of the 2D distances.

    Returns:
        Two masks of shape (T, 3), for the keypoints and for the 3D pose. The columns tell whether
        the hips, the legs and the arms are swapped.
    """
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
    """Find detected left/right swaps whose correction would make the person face the wrong way.

    A run of swapped frames is a false detection if, after the correction, the trunk would be turned
    against its direction both in the 1.5 s before the run and in the 1.5 s after it. Short runs in
    the middle of the sequence, and runs that swap only the legs, are always accepted.

    Args:
        joints: The 3D joints before the correction, shape (T, 14, 3).
        states: The detected swaps of each frame, as an index into `_STATES`; 0 means no swap.
        time: The time of each frame in seconds.

    Returns:
        The mask of the frames whose swaps should be discarded.
    """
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
    """Detect frames with swapped legs, from legs that seem to bounce back instead of passing.

    In a side view of walking or running, a detector may exchange the legs' labels at the moment
    when they overlap. The legs then appear to meet and reverse. The Viterbi algorithm decides for
    each meeting whether the labels change there. Nothing is detected below about 15 frames per
    second.

    Args:
        keypoints: The 2D joints in units of the person's height, shape (T, 14, 2).
        time: The time of each frame in seconds.

    Returns:
        The mask of the frames in which the left and the right leg must be exchanged.
    """
    radius = round(_MOMENTUM_S / frame_interval(time))
    if radius < _MIN_MOMENTUM_FRAMES or len(time) < 2 * radius:
        return np.zeros(len(time), bool)
    separation = np.diff(keypoints[:, LIMBS[0]], axis=2)[:, :, 0] * _SEPARATION_WEIGHTS[:, None]
    distance = np.nan_to_num(norm(separation[:, 1:]).mean(1), nan=np.inf)
    gains = _compute_swap_gains(separation, distance, radius)

    # The labels can change once at each meeting of the legs, at the frame with the largest gain.
    lead = separation[:, 1:, 0].mean(1)
    meetings = find_runs(np.minimum(np.abs(lead[:-1]), np.abs(lead[1:])) < _MEETING_SEPARATION)
    changes = np.array([1 + run.start + gains[1:][run].argmax() for run in meetings], int)
    durations = np.diff(time[[0, *changes, -1]])
    unary_costs = np.outer(durations, [0, _SWAPPED_LEGS_COST_PER_S])[..., None]
    # A swap that lasts to an end of the video has only one meeting as evidence, and pays for two.
    unary_costs[[0, -1], 1] += _MEETING_SWAP_COST
    # Legs have to pass each other only in walking or running, where they meet after each step.
    is_gait = np.maximum(durations[:-1], durations[1:]) <= _MAX_STEP_S
    transitions = np.outer(-np.where(is_gait, gains[changes], 0), [0, 1])
    path = _run_viterbi(unary_costs, transitions, np.zeros((len(changes), 1)), _MEETING_SWAP_COST)
    return np.repeat(path == 1, np.diff([0, *changes, len(time)]))


def _compute_swap_gains(
    separation: Float[np.ndarray, "T 3 2"], distance: Float[np.ndarray, "T"], radius: int
) -> Float[np.ndarray, "T"]:
    """Score for each frame how much smoother the legs would move if their labels changed there.

    A straight line (constant velocity) is fitted to the vector between the legs in a window around
    the frame, once as it is, and once with the legs exchanged from this frame on. Legs that really
    stop beside each other, as in a step-to gait, fit better as they are.

    Args:
        separation: The 2D vectors from the right to the left hip, knee and ankle, in units of the
            person's height.
        distance: The mean length of the knees' and the ankles' vector; infinite where unknown.
        radius: Half the length of the window, in frames.

    Returns:
        The logarithm of the fit's error without the exchange, divided by its error with the
        exchange. So a positive gain favours the exchange. The gain is 0 near the first and the last
        frame.
    """
    is_apart = 1 - np.exp(-((distance / _MERGED_SEPARATION) ** 2))
    weights = np.where(np.isfinite(distance), is_apart, 0)[:, None] + _MIN_WEIGHT
    values = np.nan_to_num(separation).reshape(len(separation), -1)
    offsets = np.arange(-radius, radius) + 0.5  # frames from the moment of the swap
    ones = np.ones_like(offsets)

    def average(series: np.ndarray | float, kernel: np.ndarray) -> np.ndarray:
        """Compute the weighted mean of the series times the kernel in each window."""
        return correlate1d(weights * series, kernel, axis=0) / correlate1d(weights, ones, axis=0)

    # A weighted linear regression in each window, without and with the swap.
    centre = average(1.0, offsets)
    variance = average(1.0, offsets**2) - centre**2
    signs = ones, np.sign(offsets)
    means = np.array([average(values, sign) for sign in signs])
    covariances = np.array([average(values, sign * offsets) for sign in signs]) - centre * means
    residuals = (average(values**2, ones) - means**2 - covariances**2 / variance).sum(-1)
    gains = np.subtract(*np.log(residuals + _SEPARATION_ERROR**2)) / 2
    # A sprinter's legs fit no straight line. But if the leading leg changes, they have not bounced.
    lead = np.nan_to_num(separation[:, 1:, 0].mean(1, keepdims=True))
    has_passed = (average(lead, offsets < 0) * average(lead, offsets > 0))[:, 0] < 0
    gains[has_passed] = np.minimum(gains[has_passed], 0)
    gains[:radius] = gains[len(gains) - radius + 1 :] = 0
    return gains


def _find_ambiguous_frames(keypoints: Joints2D, tracks: Tracks, height_px: float) -> FrameMask:
    """Find frames whose keypoints fit the neighbouring frames under no left/right assignment.

    This happens when an estimator mixes up both sides within a limb group. Such a frame is
    recognised by the flow `tracks`: going from the previous frame through its keypoints to the next
    frame costs much more than skipping it. `height_px` is the person's height in the image.
    """
    is_ambiguous = np.zeros(len(keypoints), bool)
    if len(keypoints) > 2:
        to_next = _compute_transition_costs(tracks[0, :-1], keypoints[1:], height_px).min(1)
        past_next = _compute_transition_costs(tracks[1, :-2], keypoints[2:], height_px).min(1)
        is_ambiguous[1:-1] = to_next[:-1] + to_next[1:] > past_next + _MAX_DETOUR_COST
    return is_ambiguous


def _bridge_gaps(keypoints: Joints2D, tracks: Tracks) -> tuple[Pixels, Pixels]:
    """Pair the keypoints of frames 1 to T-1 with their flow predictions, filling short gaps.

    A missing keypoint is replaced by the flow track from one of the two frames before it, so that
    swaps can be detected across the gap.

    Returns:
        The positions that the flow predicts from the previous frame, and the filled keypoints, both
        in pixels and of shape (T-1, 14, 2).
    """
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
    """Compute the distance between two sets of joints for each way to swap left and right in one.

    A joint counts only if it and its counterpart on the other side are valid in both sets.
    Otherwise, the swap that leaves the fewest joints to compare would be the cheapest.

    Args:
        before: The 2D or 3D joints that the earlier frame of each pair leads to expect.
        after: The joints of the later frame, to which the 8 combinations of swapped hips, legs and
            arms are applied.
        height: The person's height, in the unit of the joints.

    Returns:
        The sums of the truncated joint distances in units of `height`, shape (pairs, 8).
    """
    valid = is_finite(before) & is_finite(after)
    valid &= valid[:, MIRRORED]
    costs = [_sum_distances(before - after[:, order], valid, height) for order in _PERMUTATIONS]
    return np.stack(costs, -1)


@in_batches
def _compute_reprojection_costs(
    joints: Joints3D, keypoints: Joints2D, camera: PinholeCamera, height_px: float
) -> _StateCosts:
    """Compute how badly the 3D pose fits the keypoints, for each way to swap its left and right.

    For each of the 8 combinations of swapped hips, legs and arms, the root translation is fitted
    anew, and the truncated reprojection errors of the joints are summed.

    Returns:
        The costs in units of `height_px`, the person's height in the image, shape (T, 8).
    """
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
    """Compute a penalty for each left/right swap that would leave the trunk twisted by over 90°.

    Returns:
        The cost of each of the 8 combinations of swapped hips, legs and arms, shape (T, 8). The
        cost is 0 unless the line of the shoulders would point against the line of the hips.
    """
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
    """Sum the lengths of the valid joint offsets in each frame, in units of the person's `height`.

    Each length is truncated at 0.2 heights, so that a single wrong joint cannot dominate the sum.
    """
    distance = np.minimum(norm(offsets) / height, _MAX_JOINT_DISTANCE)
    return np.where(valid & np.isfinite(distance), distance, 0).sum(1)


def _run_viterbi(
    unary_costs: Float[np.ndarray, "T a b"],
    keypoint_transitions: Float[np.ndarray, "_ a"],
    pose_transitions: Float[np.ndarray, "_ b"],
    change_cost: float,
) -> Int[np.ndarray, "T"]:
    """Find the cheapest sequence of swap states with the Viterbi algorithm (Viterbi 1967).

    A frame's state combines one of a states of the keypoints with one of b states of the pose. Each
    bit of a state says whether a limb group is swapped, so the change between two states is their
    XOR. Ties go to the lowest state, which is the one without swaps.

    Args:
        unary_costs: The cost of each combined state in each frame.
        keypoint_transitions: The cost of each change of the keypoints' state, for each of the T-1
            pairs of consecutive frames.
        pose_transitions: The cost of each change of the pose's state, for these pairs.
        change_cost: An additional cost for any change of state.

    Returns:
        The state of each frame, encoded as b * state of the keypoints + state of the pose.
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
