"""Deciding which joints of a pose are visible, and estimating the errors of its joint angles.

`flowpose.Person` uses both to mark uncertain angles in its tables and exports
(docs/reference/exports.md). The error estimate needs no ground truth, and has two main parts:

* The distance between a projected 3D joint and its detected 2D keypoint. The 3D pose is constrained
  to move like a human body, so it stays away from a wrongly detected keypoint. A large distance is
  a better sign of an error than a low confidence of the detector.
* The angle's sensitivity to typical errors in depth and in the direction of gravity. The joints are
  shifted along the line of sight, the vertical axis is tilted, and the resulting change of the
  angle is added to the estimate.

The module's constants were tuned on real videos: half of the LAAS Parkour data set, the six clips
listed in docs/explanations/method.md, and one recording of Human3.6M.
"""

from collections.abc import Mapping

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, maximum_filter1d, uniform_filter1d

from flowpose.arrays import FrameMask, JointMask, Points3D, Times, Weights
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.joint_angles import ANGLES, angle_differences, joint_angles
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, KNEES, LIMBS, NECK, WITH_FEET
from flowpose.geometry.vectors import left_to_right, norm, normalize, root_relative
from flowpose.guided.expected_errors.foreshortening import (
    find_ambiguous_flexions,
    measure_missing_depth,
)
from flowpose.guided.refinement.flips import find_flipped_frames

# An angle is uncertain if its expected error is larger. A hip's adduction spans only about 15
# degrees in walking and running, so it has a lower limit.
MAX_CERTAIN_ERROR_DEG = dict.fromkeys(ANGLES, 10) | {"adduction": 7}
# A joint is detected if the detector's confidence is at least this in most frames of a window.
# MediaPipe's is often only 0.3 for a runner's far knee in plain view.
MIN_CONFIDENCE = 0.2
# That window is long enough that a limb stays visible while it briefly passes behind another one.
_WINDOW_S = 0.4
# In most frames of that window, a visible joint is nearer than this to its keypoint.
_MAX_RESIDUAL_M = 0.13
# A hidden joint can have a confidence of 0.3, too, but unlike the far knee's, its confidence seldom
# rises in between. So the confidence must also reach this value within this time before or after.
_MIN_PEAK_CONFIDENCE, _PEAK_S = 0.4, 1.0
# A joint that is not visible counts as if it were at least this far from its keypoint.
_UNSEEN_RESIDUAL_M = 0.2
# A wrong keypoint also affects the frames around it. So the residuals are smoothed by a Gaussian
# with this standard deviation.
_RESIDUAL_SIGMA_S = 0.08
# The expected error grows by this much with the mean residual of the angle's joints.
_ERROR_DEG_PER_M = 150
# The expected error without any residual, for each kind of joint. The ankle's value is a guess,
# because we have no ground truth for the feet.
_BASE_ERROR_DEG = {"knee": 6, "elbow": 6, "ankle": 4, "hip": 2, "shoulder": 2, "neck": 2}
# The typical depth errors of a pose from one camera, in metres. The joints of each entry move
# together along the line of sight. In this order, the entries tilt the trunk, the lines from left
# to right, the upper bones of the limbs, the shanks, and the feet. A name stands for all joints
# whose names begin or end with it.
_DEPTH_ERRORS_M: tuple[Mapping[tuple[str, ...], float], ...] = (
    {("shoulder", "elbow", "wrist", "neck"): 0.04},
    {("r_",): 0.015, ("l_",): -0.015},
    {("knee", "ankle", "heel", "toe"): 0.04, ("elbow", "wrist"): 0.02},
    {("ankle", "heel", "toe"): 0.04},
    {("toe",): 0.03},
)
# Those errors apply to a person with thighs of this length, and are scaled with the body.
_THIGH_M = 0.42
# A trunk that turns head down with a larger sideways lean does so over the side, as in a cartwheel.
_MAX_SIDE_LEAN_DEG = 60
# The leans take the direction "forward" from the line between the hips. If that line is nearer to
# vertical than to level, as in a side plank, errors of the pose decide this direction.
_MAX_HIP_TILT_RAD = np.radians(45)
# The typical error of the vertical, both toward the camera and sideways. A steep camera
# foreshortens the vertical, so the error is divided by the cosine of the camera's pitch. The second
# value is a lower limit for that cosine.
_VERTICAL_ERROR_RAD, _MIN_PITCH_COSINE = np.radians(4), 0.1
# An angle that one of these errors makes undefined counts as changed by this much.
_MAX_CHANGE_DEG = 90
# In a comparison with optical markers, those depth errors did not predict a knee's error, but the
# bones' tilts out of the image plane did. The error of a knee and of an elbow grows by these angles
# if one of its bones points at the camera. For smaller tilts, the addition follows these powers of
# the tilt's sine.
_TILT_ERROR_DEG, _TILT_POWERS = np.array([[4], [22]]), np.array([[2], [4]])
# A shoulder gets the arm's error only if the upper arm points nearly straight at the camera. This
# is a precaution: our clips have hardly any such frames, and show no effect of smaller tilts.
_SHOULDER_TILT_POWER = 12
# The error grows by this much if the limb would look the same with another flexion.
_AMBIGUITY_ERROR_DEG = 5
# Angles are computed for this many frames at a time, so that a long video needs little memory.
BLOCK_FRAMES = 2000

JointValues = Float[np.ndarray, "T J"]


def find_visible_joints(
    joints: Points3D,
    time: Times,
    observable: JointMask,
    confidence: JointValues,
    residual: Weights | None,
) -> JointMask:
    """Decide which joints of an estimated pose are visible in each frame, and not merely guessed.

    A joint that is inside the image counts as visible, unless one of these holds:

    * In most frames within a window of 0.4 s, the joint is badly detected. That means a confidence
      below 0.2, or a distance of more than 13 cm between the projected joint and the detected 2D
      keypoint.
    * The joint's confidence stays below 0.4 from 1 s before the frame to 1 s after it.
    * The estimated body has made an impossibly sudden half turn, and so probably faces the wrong
      way. Then no joint of that frame counts as visible.

    Args:
        joints: The 14 joints, or 18 with heels and toes, in camera coordinates in metres, shape (T,
            J, 3).
        time: The time of each frame in seconds, shape (T,).
        observable: True where the joint is inside the image and the frame has a pose estimate,
            shape (T, J).
        confidence: The detector's confidence from 0 to 1, shape (T, J). NaN counts as full
            confidence.
        residual: The distance of each projected joint from its keypoint, in metres at the person's
            depth, shape (T, 14). NaN or None means unknown, and counts as 0.

    Returns:
        The mask of the visible joints, shape (T, J).
    """
    is_far = _expand_residuals(residual, joints) > _MAX_RESIDUAL_M
    is_wrong = (confidence < MIN_CONFIDENCE) | is_far
    rate = 1 / frame_interval(time)
    window = 2 * round(_WINDOW_S * rate / 2) + 1
    is_wrong = uniform_filter1d((observable & is_wrong).astype(np.float32), window, axis=0) > 0.5
    peak_window = 2 * round(_PEAK_S * rate) + 1
    peaks = maximum_filter1d(np.nan_to_num(confidence, nan=1), peak_window, axis=0)
    is_wrong |= peaks < _MIN_PEAK_CONFIDENCE
    is_flipped = find_flipped_frames(joints, time, np.any(observable[:, HIPS], axis=1))
    return observable & ~is_wrong & ~is_flipped[:, None]


def estimate_angle_errors(
    joints: Points3D,
    time: Times,
    seen: JointMask,
    residual: Weights | None,
    up: Float[np.ndarray, "3"],
    *,
    is_lifted: bool,
    false_tilt: Float[np.ndarray, "3"] | None = None,
) -> dict[str, JointValues]:
    """Estimate the mean absolute error of each joint angle in each frame, without ground truth.

    The estimate starts from a constant for each kind of joint, and grows in these cases:

    * The projected joints that define the angle are far from their detected 2D keypoints.
    * These joints are not visible.
    * The angle is sensitive to an error in the upward direction `up`.
    * The angle is sensitive to errors in depth, as when a bone points at the camera. This counts
      only if `is_lifted` is true.

    Args:
        joints: The 14 joints, or 18 with heels and toes, in camera coordinates in metres, shape (T,
            J, 3).
        time: The time of each frame in seconds, shape (T,).
        seen: The mask of the visible joints, as `find_visible_joints` returns it, shape (T, J).
        residual: The distance of each projected joint from its keypoint, in metres at the person's
            depth, shape (T, 14). NaN or None means unknown, and counts as 0.
        up: The unit vector that points up, in the camera's axes, shape (3,).
        is_lifted: Whether the joints' depth is a monocular estimate by MediaPipe or by flowpose's
            2D-to-3D lifting network.
        false_tilt: An error of `up` that is expected beyond the usual one, as a vector to add to
            `up`, shape (3,).

    Returns:
        For each kind of angle in `ANGLES`, such as "flexion", the expected error in degrees at each
        joint, shape (T, J). The value is NaN at joints for which flowpose computes no angles, such
        as the wrists. It is large in frames in which an angle cannot be computed.
    """
    sigma = _RESIDUAL_SIGMA_S / frame_interval(time)
    distances = gaussian_filter1d(_expand_residuals(residual, joints), sigma, axis=0)
    distances = np.where(seen, distances, np.maximum(distances, _UNSEEN_RESIDUAL_M))
    # A hidden hip takes the distance of the other hip, from which its position follows.
    distances[:, HIPS] = np.where(seen[:, HIPS], distances[:, HIPS], distances[:, HIPS[::-1]])

    errors = np.full(seen.shape, np.nan, np.float32)
    for joint, needed in _list_needed_joints(joints.shape[1]).items():
        base = _BASE_ERROR_DEG[WITH_FEET.joints[joint].split("_")[-1]]
        errors[:, joint] = base + _ERROR_DEG_PER_M * distances[:, needed].mean(1)
    if is_lifted:
        bones, middles = np.diff(joints[:, LIMBS], axis=2), joints[:, LIMBS[:, 1:2]]
        sines = np.abs(np.nan_to_num(np.vecdot(normalize(bones), normalize(middles))))
        errors[:, LIMBS[:, 1]] += _TILT_ERROR_DEG * sines.max(2) ** _TILT_POWERS
        errors[:, LIMBS[1, 0]] += _TILT_ERROR_DEG[1] * sines[:, 1, 0] ** _SHOULDER_TILT_POWER
        errors += _AMBIGUITY_ERROR_DEG * find_ambiguous_flexions(joints, time, seen)
    changes = _propagate_errors(joints, up, false_tilt, is_lifted=is_lifted)
    # For knees and elbows, the terms above already account for the viewing direction.
    changes["flexion"][:, LIMBS[:, 1]] = 0
    hips_rise = np.abs(normalize(left_to_right(joints, HIPS)) @ up)
    for name in "lean_forward", "lean_right":
        changes[name][hips_rise > np.sin(_MAX_HIP_TILT_RAD)] = _MAX_CHANGE_DEG
        changes[name][_find_cartwheels(joints, up), NECK] = _MAX_CHANGE_DEG
    return {name: errors + change for name, change in changes.items()}


def _find_cartwheels(joints: Points3D, up: Float[np.ndarray, "3"]) -> FrameMask:
    """Find the frames in which a person is upside down by a sideways rotation, as in a cartwheel.

    `joint_angles` reports every upside-down trunk as leaning forward, as in a somersault. That is
    wrong for a cartwheel, so the caller marks the trunk's lean in these frames as uncertain. `up`
    is the upward direction in the coordinate system of `joints`.
    """
    is_cartwheel = root_relative(joints)[:, NECK] @ up < 0
    for run in find_runs(is_cartwheel):
        lean = joint_angles(joints[run], up)["lean_right"][:, NECK]
        is_cartwheel[run] = not np.all(np.abs(lean) < _MAX_SIDE_LEAN_DEG)
    return is_cartwheel


def _propagate_errors(
    joints: Points3D,
    up: Float[np.ndarray, "3"],
    false_tilt: Float[np.ndarray, "3"] | None,
    *,
    is_lifted: bool,
) -> dict[str, JointValues]:
    """Compute how much each joint angle changes under typical errors of the depth and the vertical.

    The function perturbs the inputs, and computes the angles again. It tilts the upward direction
    `up` about two horizontal axes, and by `false_tilt`. If the depth is a monocular estimate
    (`is_lifted`), it also shifts groups of joints along the line of sight, and the elbows of upper
    arms that are too short. The changes are combined as the root of the sum of their squares.

    Returns:
        For each kind of angle in `ANGLES`, the change in degrees at each joint, shape (T, J).
    """
    horizontal_axes = np.linalg.svd(up[None]).Vh[1:]
    tilts = horizontal_axes * _VERTICAL_ERROR_RAD / max(np.hypot(*up[:2]), _MIN_PITCH_COSINE)
    errors: list[tuple[np.ndarray, np.ndarray]] = [(np.zeros(1), tilt) for tilt in tilts]
    if false_tilt is not None:
        errors.append((np.zeros(1), false_tilt))
    if is_lifted:
        thighs = norm(joints[:, KNEES] - joints[:, HIPS])
        size = np.nanmedian(thighs) / _THIGH_M if np.isfinite(thighs).any() else 1
        shifts = (size * _list_shifts(row)[: joints.shape[1], None] for row in _DEPTH_ERRORS_M)
        elbows = np.zeros((*joints.shape[:2], 1), np.float32)
        elbows[:, LIMBS[1, 1], 0] = measure_missing_depth(joints)
        errors += [(shift, 0 * up) for shift in (*shifts, elbows)]
    totals = {name: np.zeros(joints.shape[:2], np.float32) for name in ANGLES}
    for start in range(0, len(joints), BLOCK_FRAMES):
        block = slice(start, start + BLOCK_FRAMES)
        angles, rays = joint_angles(joints[block], up), normalize(joints[block])
        for shift, tilt in errors:
            shifted = joints[block] + np.broadcast_to(shift, joints.shape)[block] * rays
            for name, changed in joint_angles(shifted, up + tilt).items():
                change = np.fmin(angle_differences(changed, angles[name]), _MAX_CHANGE_DEG)
                totals[name][block] = np.hypot(totals[name][block], change)
    return totals


def _list_shifts(row: Mapping[tuple[str, ...], float]) -> Float[np.ndarray, "J"]:
    """Convert depth shifts given by joint name into an array with a shift for each of 18 joints.

    The keys of `row` are tuples of prefixes or suffixes of joint names, and the values are shifts
    in metres. For example, `{("knee", "ankle"): 0.04}` gives 0.04 for both knees and both ankles,
    and 0 for all other joints.
    """
    shifts = np.zeros(len(WITH_FEET))
    for names, shift_m in row.items():
        is_named = [joint.startswith(names) or joint.endswith(names) for joint in WITH_FEET.joints]
        shifts[is_named] += shift_m
    return shifts


def _list_needed_joints(n_joints: int) -> dict[int, list[int]]:
    """Map each joint that has angles to the joints whose positions mainly determine these angles.

    For example, a knee's angle depends on the hip, the knee and the ankle. All joints are given as
    indices. `n_joints` is 14 for a skeleton without feet, and 18 for one with heels and toes.
    """
    needed = {NECK: [NECK, *HIPS]}
    for side in 0, 1:
        (hip, knee, ankle), (shoulder, elbow, wrist) = LIMBS[..., side].tolist()
        foot = [WITH_FEET.sides(name)[side] for name in ("heel", "toe")]
        needed[hip], needed[shoulder] = [NECK, hip, knee], [NECK, shoulder, elbow]
        needed[knee], needed[elbow] = [hip, knee, ankle], [shoulder, elbow, wrist]
        needed[ankle] = [knee, ankle, *(joint for joint in foot if joint < n_joints)]
    return needed


def _expand_residuals(residual: Weights | None, joints: Points3D) -> JointValues:
    """Extend the reprojection errors of the 14 body joints to the heels and toes, if present.

    Heels and toes get the error of their ankle. NaN becomes 0, and if `residual` is None, all
    errors are 0. The result has the shape (T, J) of the first two axes of `joints`.
    """
    if residual is None:
        return np.zeros(joints.shape[:2], np.float32)
    return np.nan_to_num(np.hstack([residual, residual[:, ANKLE_OF]])[:, : joints.shape[1]])
