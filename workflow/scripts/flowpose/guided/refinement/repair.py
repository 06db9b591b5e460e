"""Detect left/right swaps and outliers in estimated poses, so that they can be repaired.

Pose estimators sometimes swap the left and right labels of the hips, the legs or the arms. Optical
flow leads from a joint to the same joint in the next frame, whatever its label is, so it reveals
such swaps. The search has three parts:

1. In each frame, the 2D keypoints and the 3D pose each have one of 8 *swap states*, which says
   which of the three limb groups are swapped. The Viterbi algorithm finds the sequence of states
   for which the keypoints follow the flow best, the 3D pose moves least and has no twisted trunk,
   and keypoints and pose agree.
2. That search can report a swap where there is none. So a swap is rejected if correcting it would
   make the person face the opposite way from the frames before and after it.
3. In a side view, the legs can also swap their labels at the moment when one hides the other. The
   flow cannot reveal this. A second search therefore finds the moments at which the legs seem to
   bounce off each other instead of passing.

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
    """Detect the frames in which left and right are swapped in the 2D keypoints or the 3D pose.

    Hips, legs and arms can each be swapped on their own. The Viterbi algorithm chooses the most
    consistent correction: the keypoints should follow the optical flow, and the 3D pose should move
    smoothly and project onto the keypoints. A second search finds legs that exchange their labels
    while one passes the other.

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
    """Detect keypoints that jump to a wrong position for one or two frames, and then come back.

    A position is wrong if it is more than 12 % of the person's height away from where the optical
    flow predicts it.

    Args:
        keypoints: The detected 2D joints in pixels of the frames, with left/right swaps already
            undone, shape (T, 14, 2); NaN where undetected.
        tracks: The keypoints tracked by optical flow, in pixels, shape (3, T, 14, 2). Element [k,
            t] is the position in frame t + k + 1 of the keypoints of frame t. Unlike `keypoints`,
            this array still contains the left/right swaps.
        swapped: In which frames the detector has swapped left and right for the hips, the legs and
            the arms, shape (T, 3). This is used to undo the swaps in `tracks`.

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

    Normally, all three coordinates are exchanged. But an estimator may swap the legs only in the
    image plane, and get their depths right. So if exchanging the depths would make the legs cross,
    only their x and y coordinates are exchanged.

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
    """Split a video's frames into slices, at each gap of more than two frames without keypoints.

    Keypoints are tracked by optical flow over only three frames, so the two sides of such a gap
    cannot be compared. Each slice begins and ends with a frame that has keypoints.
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
    """Detect left/right swaps with the Viterbi algorithm, in consecutive frames of one person.

    The hips, the legs and the arms can each be swapped, separately in the 2D keypoints and in the
    3D joints. The search prefers a solution with few swaps in which:

    * the keypoints are near the positions that the optical flow predicts (`tracks`),
    * the 3D pose moves smoothly, and its trunk is not twisted,
    * the 3D pose projects onto the keypoints.

    2D distances are divided by `height_px`, the person's height in the image.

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
    """Find the false positives among detected left/right swaps, from the direction of the trunk.

    Each run of consecutive frames with a detected swap is tentatively corrected. If the corrected
    trunk faces the opposite way from both the 1.5 s before and the 1.5 s after the run, the
    detection was a false positive.

    A run is accepted as a real swap without this test in two cases:

    * Only the legs are swapped, which does not affect the trunk.
    * The run is shorter than 0.5 s, and has frames both before and after it.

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
    """Detect frames in which the left and right leg are swapped, from the motion of the legs.

    In a side view of walking or running, a detector may exchange the legs' labels at the moment
    when they overlap. The legs then seem to bounce off each other instead of passing. The Viterbi
    algorithm decides for each meeting whether the labels change there. This needs a frame rate of
    at least about 15 Hz; at lower rates, no swaps are reported.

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
    """Score for each frame how likely it is that the left and right leg swap their labels there.

    The vector between the legs should change at a nearly constant velocity. So a straight line over
    time is fitted to it in a window around the frame. The fit is done twice: on the data as given,
    and with the legs exchanged from this frame on.

    Args:
        separation: The 2D vectors from the right to the left hip, knee and ankle, in units of the
            person's height.
        distance: The distance between the legs, averaged over knees and ankles; infinite if
            unknown.
        radius: Half the length of the window, in frames.

    Returns:
        For each frame, log(error without the exchange / error with the exchange). A positive value
        favours the exchange. The value is 0 near the first and the last frame.
    """
    is_apart = 1 - np.exp(-((distance / _MERGED_SEPARATION) ** 2))
    weights = np.where(np.isfinite(distance), is_apart, 0)[:, None] + _MIN_WEIGHT
    values = np.nan_to_num(separation).reshape(len(separation), -1)
    offsets = np.arange(-radius, radius) + 0.5  # frames from the moment of the swap
    ones = np.ones_like(offsets)

    def average(series: np.ndarray | float, kernel: np.ndarray) -> np.ndarray:
        """Compute a weighted moving average of `series` over time, for a local least-squares fit.

        Each frame is weighted by the enclosing function's `weights`. Each value is also multiplied
        by the element of `kernel` at its position in the window.
        """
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
    """Find frames with corrupt 2D keypoints that no left/right swap of whole limbs can repair.

    An example is a frame in which the knees are swapped but the ankles are not. A frame is flagged
    if, even with the best swap, it matches its two neighbouring frames much worse than they match
    each other.

    Frames are compared through `tracks`, the keypoints tracked by optical flow. Distances are
    divided by `height_px`, the person's height in the image.
    """
    is_ambiguous = np.zeros(len(keypoints), bool)
    if len(keypoints) > 2:
        to_next = _compute_transition_costs(tracks[0, :-1], keypoints[1:], height_px).min(1)
        past_next = _compute_transition_costs(tracks[1, :-2], keypoints[2:], height_px).min(1)
        is_ambiguous[1:-1] = to_next[:-1] + to_next[1:] > past_next + _MAX_DETOUR_COST
    return is_ambiguous


def _bridge_gaps(keypoints: Joints2D, tracks: Tracks) -> tuple[Pixels, Pixels]:
    """Fill short gaps in 2D keypoints by optical flow, so that frames can be compared across gaps.

    A missing keypoint is replaced by the position to which the flow has moved it from one or two
    frames earlier. `tracks` has these positions for each keypoint, after 1, 2 and 3 frames.

    Returns:
        Two arrays in pixels, of shape (T-1, 14, 2), that cover all frames but the first. The first
        array has the positions that the flow predicts from earlier frames. The second has the
        keypoints with their gaps filled.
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
    """Compute how well the joints of consecutive frames match, for each possible left/right swap.

    These are the transition costs of the Viterbi search for swaps. A joint counts only if its left
    and its right version are valid in both frames, so that all swaps are compared on the same
    joints.

    Args:
        before: The 2D or 3D joint positions that are predicted from the earlier frame of each pair.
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
    """Penalise the left/right swaps that would twist a 3D pose's trunk by more than 90°.

    The hips, the legs and the arms can each be swapped or not, which gives 8 combinations. The
    twist is the angle between the left-right axis of the shoulders and that of the hips.

    Returns:
        The cost of each combination in each frame, shape (T, 8). It is 0 for a twist of up to 90°.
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
    """Find the cheapest sequence of left/right swaps with the Viterbi algorithm (Viterbi 1967).

    Each frame has two states: one of `a` states for the 2D keypoints, and one of `b` states for the
    3D pose. A state is a bit mask that says whether the hips, the legs and the arms are swapped; 0
    means no swap. The cost of a transition depends only on which bits change, so its index is the
    XOR of the old and the new state.

    Args:
        unary_costs: The cost of each pair of states in each frame.
        keypoint_transitions: The cost of each change of the keypoints' state, for each of the T-1
            pairs of consecutive frames.
        pose_transitions: The cost of each change of the pose's state, in the same form.
        change_cost: An additional cost for any change of state.

    Returns:
        The state of each frame, encoded as `b * keypoint_state + pose_state`.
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
