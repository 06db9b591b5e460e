"""Which joints are seen. This one judgement serves angles, exports and the overlay.

A detector is often sure of a joint that it has put on the wrong thing. So a joint must also be
possible: its bone has the usual length, the body can bend like this, and the refined pose fits its
keypoint. Nor may the body have flipped between front and back. docs/exports.md lists the limits.
"""

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import binary_propagation, gaussian_filter1d, median_filter, uniform_filter1d

from flowpose.arrays import FrameMask, JointMask, Points3D, Times, Values, Weights
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMBS, METRO_14, NECK
from flowpose.geometry.vectors import left_to_right, norm, normalize
from flowpose.guided.refinement.flips import find_flipped_frames

# A joint is detected if the detector's confidence is at least this in most frames of a window.
_MIN_CONFIDENCE = 0.5
# The window is so long that a limb that passes behind another one leaves no gap.
_WINDOW_S = 0.4
# In most frames of that window, the refined joint is nearer than this to its keypoint.
_MAX_RESIDUAL_M = 0.13
# The logarithm of a bone's length differs by less than this from its median. In nine real clips, it
# differs by up to 0.16.
_MAX_BONE_CHANGE = 0.2
# In a pose that was not refined, it may differ by this many times its median difference.
_MAX_BONE_DEVIATIONS = 6
# The bones of the limbs are between these fractions of the trunk's length, in infants, too.
_BONE_TO_TRUNK = 0.2, 1.7
# The limits of the joints. Motion capture exceeds each in less than one of 1,000 frames.
_MAX_FLEXION_DEG = 168
# A thigh stays within this angle of the middle of its range, which points forward, down and out.
_MAX_THIGH_ANGLE_DEG = 118
_MIDDLE_OF_THIGH_RANGE = np.array([0.62, -0.66, 0.42])
# A hip turns the axis of the knee by less than this. Only a knee that is bent this far shows it.
_MAX_HIP_ROTATION_DEG = 130
_MIN_BENT_KNEE_DEG = 45
# Nobody comes or goes faster than this. A skeleton that shrinks in the image seems to.
_MAX_SPEED_M_S = 12
# Then the person stays impossible while the logarithm of the distance is this far from its median,
_MAX_DISTANCE_CHANGE = 0.2
# which is taken over this time.
_DISTANCE_WINDOW_S = 30
# The distance is smoothed by this much, so that the jitter of a distant person is no leap.
_DISTANCE_SIGMA_S = 0.07


def find_detected_joints(
    observable: JointMask, confidence: Float[np.ndarray, "T J"], time: Times
) -> JointMask:
    """Find the joints of which the detector is sure, shape (T, J).

    Args:
        observable: Which joints are inside the image, in frames with an estimate, shape (T, J).
        confidence: The detector's confidence from 0 to 1, shape (T, J); NaN counts as sure.
        time: The time of each frame in s, shape (T,).
    """
    return observable & ~_is_mostly_true(observable & (confidence < _MIN_CONFIDENCE), time)


def find_visible_joints(
    joints: Points3D,
    time: Times,
    observable: JointMask,
    confidence: Float[np.ndarray, "T J"],
    residual: Weights | None,
) -> JointMask:
    """Find the joints that are detected and possible, shape (T, J). The others are only guessed.

    Args:
        joints: METRO_14 or WITH_FEET in the axes of the camera in m, shape (T, J, 3).
        time: See `find_detected_joints`, as for `observable` and `confidence`.
        residual: The distance of each joint from its keypoint in m, shape (T, 14); NaN or None
            where unknown.
    """
    detected = find_detected_joints(observable, confidence, time)
    impossible = np.zeros_like(detected)
    wrong_bones, has_wrong_trunk = _check_bones(joints, detected)
    impossible[:, LIMBS[:, 1:]] = wrong_bones | _check_limits(joints, detected)
    if residual is not None:
        impossible[:, : len(METRO_14)] |= _is_mostly_true(residual > _MAX_RESIDUAL_M, time)
    impossible &= detected

    # What hangs on a wrong joint is wrong, too. If most limbs are, the whole skeleton is misplaced.
    impossible[:, LIMBS] = np.logical_or.accumulate(impossible[:, LIMBS], axis=2)
    if joints.shape[1] > len(METRO_14):
        impossible[:, len(METRO_14) :] = impossible[:, ANKLE_OF]
    is_misplaced = impossible[:, LIMBS[:, 2]].sum((1, 2)) > 2
    is_misplaced |= has_wrong_trunk | _check_distance(joints, time, np.any(observable, axis=1))
    is_misplaced |= find_flipped_frames(joints, time, np.any(observable[:, HIPS], axis=1))
    return detected & ~impossible & ~is_misplaced[:, None]


def _is_mostly_true(mask: np.ndarray, time: Times) -> np.ndarray:
    """Tell for each frame whether a mask is true in most frames of the window around it."""
    rate = 1 / frame_interval(time)
    window = 2 * round(_WINDOW_S * rate / 2) + 1
    return uniform_filter1d(mask.astype(np.float32), window, axis=0) > 0.5


def _check_bones(
    joints: Points3D, detected: JointMask
) -> tuple[Bool[np.ndarray, "T 2 2 2"], FrameMask]:
    """Return which bones of the LIMBS have a wrong length, and when the trunk has."""
    trunk = norm(joints[:, NECK] - joints[:, HIPS].mean(1))
    lengths = norm(np.diff(joints[:, LIMBS], axis=2))
    seen = detected[:, LIMBS[:, 1:]] & detected[:, LIMBS[:, :-1]]
    wrong = np.zeros_like(seen)
    for bone in np.ndindex(seen.shape[1:]):
        wrong[:, *bone] = _find_changes(lengths[:, *bone], seen[:, *bone])
    # A bone that is wrong for most of the video has a wrong median, too.
    shortest, longest = np.multiply.outer(_BONE_TO_TRUNK, trunk)[..., None, None, None]
    trunk_seen = np.all(detected[:, [NECK, *HIPS]], axis=1)
    wrong |= seen & trunk_seen[:, None, None, None] & ((lengths < shortest) | (lengths > longest))
    # The trunk is no bone: it gets shorter when the back bends.
    return wrong, _find_changes(np.sqrt(trunk), trunk_seen)


def _find_changes(length: Values, seen: FrameMask) -> FrameMask:
    """Return when a length is far from its median, and the frames in which it gets there."""
    seen = seen & (length > 0)
    change = np.zeros(len(length))
    if not seen.any():
        return seen
    change[seen] = np.abs(np.log(length[seen] / np.median(length[seen])))
    limit = max(_MAX_BONE_CHANGE, _MAX_BONE_DEVIATIONS * np.median(change[seen]))
    return binary_propagation(change > limit, mask=change > limit / 2)


def _check_limits(joints: Points3D, detected: JointMask) -> Bool[np.ndarray, "T 2 2 2"]:
    """Return which bones of the LIMBS point where no joint lets them."""

    def exceeds(first: np.ndarray, second: np.ndarray, limit_deg: float) -> np.ndarray:
        return np.vecdot(first, second) < np.cos(np.radians(limit_deg))

    upper, lower = np.moveaxis(normalize(np.diff(joints[:, LIMBS], axis=2)), 2, 0)
    right = normalize(left_to_right(joints, HIPS))[:, None]
    forward = normalize(np.cross((joints[:, NECK] - joints[:, HIPS].mean(1))[:, None], right))
    outward = right * np.array([[1], [-1]], joints.dtype)
    x, y, z = _MIDDLE_OF_THIGH_RANGE.tolist()
    middle = x * forward + y * np.cross(right, forward) + z * outward
    thigh, shank = upper[:, 0], lower[:, 0]

    # Without a rotation of the hip, the knee's axis is that of the hips, swung with the thigh.
    axis = normalize(right - np.vecdot(right, middle)[..., None] * middle)
    half = normalize(middle + thigh)
    axis = axis - 2 * np.vecdot(axis, half)[..., None] * half
    bends_backward = exceeds(normalize(np.cross(shank, thigh)), axis, _MAX_HIP_ROTATION_DEG)
    bends_backward &= exceeds(thigh, shank, _MIN_BENT_KNEE_DEG)

    wrong = np.zeros((len(joints), 2, 2, 2), bool)
    wrong[:, :, 1] = exceeds(upper, lower, _MAX_FLEXION_DEG)
    has_pelvis = detected[:, [NECK, *HIPS]].all(1, keepdims=True)
    wrong[:, 0, 0] = has_pelvis & exceeds(thigh, middle, _MAX_THIGH_ANGLE_DEG)
    wrong[:, 0, 1] |= has_pelvis & bends_backward
    return wrong & detected[:, LIMBS[:, :-1]]


def _check_distance(joints: Points3D, time: Times, estimated: FrameMask) -> FrameMask:
    """Return when the person has leapt to another distance, and back."""
    distance = norm(joints[:, HIPS].mean(1)).astype(float)
    frames = np.flatnonzero(estimated & (distance > 0))
    wrong = np.zeros(len(time), bool)
    if len(frames) > 1:
        distance, time = distance[frames], time[frames]
        interval = frame_interval(time)
        smooth = gaussian_filter1d(distance, _DISTANCE_SIGMA_S / interval)
        leaps = np.abs(np.gradient(smooth, time)) > _MAX_SPEED_M_S
        window = round(_DISTANCE_WINDOW_S / interval) | 1
        usual = median_filter(distance, min(window, len(frames)), mode="reflect")
        is_elsewhere = np.abs(np.log(distance / usual)) > _MAX_DISTANCE_CHANGE
        wrong[frames] = binary_propagation(leaps & is_elsewhere, mask=is_elsewhere)
    return wrong
