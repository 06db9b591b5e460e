"""Test whether another tool's estimates agree with each other and with the video.

A 3D pose is compared with the 2D keypoints, and the keypoints are compared with the optical flow.
Clear contradictions are errors, and likely ones get a warning. In this module, a person's size is
the diagonal of the bounding box of their joints in the image.
"""

import logging
from itertools import compress

import numpy as np
from jaxtyping import Bool, Float
from numpy.lib.stride_tricks import sliding_window_view

from flowpose.arrays import Joints2D, Joints3D, Values, Weights
from flowpose.doubts import judge, report_doubt
from flowpose.errors import Message
from flowpose.flow.image_motion import KEYPOINTS, MAX_FB_ERROR, is_mismatch, measure_following
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14, swap_permutations
from flowpose.geometry.vectors import (
    is_finite,
    mask_points,
    measure_person_size,
    norm,
    subtract_mean,
)
from flowpose.io.joints.plausibility import measure_limb_length
from flowpose.types.flow import JointFlow
from flowpose.types.pose import Keypoints

# A keypoint with a lower confidence may be anywhere.
_MIN_CONFIDENCE = 0.5

# --- Comparing a pose with its keypoints ---
# If keypoints are typically farther than this from the pose's own 2D joints, as a fraction of the
# person's size, they belong to another person.
_MAX_DISTANCE = 0.2
# Limits for the mean reprojection error of a pose, in heights of the person. Correct poses stay
# below the first value. Above the second, a pose gets a warning, and above the third, an error.
_USUAL_MISFIT, _DOUBTFUL_MISFIT, _MAX_MISFIT = 0.025, 0.06, 0.1
# A single joint gets a warning above this reprojection error, which is about 20 cm.
_DOUBTFUL_JOINT_MISFIT = 0.12
# A person's height is about this many times the mean length of the bones in their limbs.
_HEIGHT_PER_LIMB = 5
# The groups of joints in which tools confuse left and right, as masks of the LIMB_GROUPS.
_SWAPS = {"legs": [True, True, False], "arms": [False, False, True], "sides": [True, True, True]}
# If swapping left and right lowers the reprojection error to the first fraction of its value, there
# is a warning. At the second fraction, there is an error.
_DOUBTFUL_SWAP_RATIO, _MIN_SWAP_RATIO = 0.7, 0.3
# A frame shows a changed posture if its keypoints are this far from their mean posture, as a
# fraction of the person's size.
_MIN_POSTURE_CHANGE = 0.03
# More than this fraction of the frames must show a changed posture for the pose to be tested. Fewer
# such frames may be errors of the detector.
_MIN_CHANGED_FRACTION = 0.2
# A pose that misses more than this fraction of the change gets a warning. In real clips, a correct
# pose misses up to 0.4, and a frozen pose at least 0.7.
_MAX_MISSED_FRACTION = 0.65

# --- Comparing keypoints with the optical flow ---
# Keypoints count as frozen if each has a smaller standard deviation, in sizes of the person.
_MAX_FROZEN_SPREAD = 0.015
# Frozen keypoints get a warning if the flow would have moved this many of them clearly.
_MIN_DRIFTING_JOINTS = 2
# Correct keypoints are usually within 0.05 of the person's size from where the flow predicts them.
# Random keypoints exceed this limit.
_MAX_JUMP = 0.2

_Flows = Float[np.ndarray, "pairs 14 2"]

_log = logging.getLogger(__name__)


def check_same_person(keypoints: Keypoints, pose_2d: Joints2D, where: str) -> None:
    """Check that 2D keypoints and a 3D pose show the same person, by their distance in the image.

    Args:
        keypoints: The detected keypoints in px of the frames.
        pose_2d: The pose's 2D joints in the same px, shape (T, 14, 2).
        where: The file or the model of the keypoints, for the message.

    Raises:
        InputError: In the median frame, the mean distance is at least 0.2 times the diagonal of the
            person's bounding box.
    """
    distances = norm(keypoints.detected_joints() - pose_2d)
    # Use one size for all frames, because a frame with a single joint would have the size 0.
    size = np.median(measure_person_size(pose_2d[np.isfinite(distances).any(1)]))
    misfit = _summarise(distances) / size
    problem = f"these keypoints are {misfit:.1f} times the person's size away from the pose"
    remedy = "are they of another video or person? Choose the person with the setting `person`"
    judge(misfit < _MAX_DISTANCE, where, problem, remedy)


def check_pose_fits_keypoints(
    joints: Joints3D, keypoints: Keypoints, camera: PinholeCamera, where: str
) -> None:
    """Check that a 3D pose has a small reprojection error against the 2D joints it was fitted to.

    In each frame, the pose is translated to fit the confident 2D joints. A warning is logged in
    each of these cases:

    * The median error is above 6 % of the person's height.
    * One joint is far from its 2D position in most frames.
    * The error is clearly smaller if the left and right 2D joints are swapped.

    Args:
        joints: The 14 joints in metres in the axes of the camera, with any origin; NaN in frames
            without a pose. The shape is (T, 14, 3).
        keypoints: The 2D joints in px of the frames.
        camera: The camera of these frames.
        where: The files or models of the pose and the 2D joints, for the messages.

    Raises:
        InputError: The median error is at least 10 % of the person's height. Or swapping left and
            right removes most of the error, which shows that the joints are mislabelled.
    """
    points = mask_points(keypoints.joints_2d, keypoints.confidence >= _MIN_CONFIDENCE)
    distances = _measure_misfit(joints, points, camera)
    misfit = _summarise(distances)
    _log.info("%s: the pose's reprojection error is %.3f of the person's height", where, misfit)
    if misfit <= _USUAL_MISFIT:
        return
    problem = f"the projected 3D joints are {misfit:.0%} of the person's height from the 2D joints"
    ratio, limbs = _try_swaps(joints, points, camera)
    if ratio < _DOUBTFUL_SWAP_RATIO:
        remedy = f"are the left and right {limbs} swapped in the 3D or in the 2D joints?"
    else:
        remedy = "do both have the same order of joints, the same frames and the same person?"
    judge(misfit < _MAX_MISFIT and ratio > _MIN_SWAP_RATIO, where, problem, remedy)
    # Missing distances count as 0, so that a rarely detected joint causes no warning.
    is_far = np.median(np.nan_to_num(distances), axis=0) > _DOUBTFUL_JOINT_MISFIT
    if misfit > _DOUBTFUL_MISFIT or ratio < _DOUBTFUL_SWAP_RATIO:
        report_doubt("estimate", "%s: %s (%s)", where, problem, remedy)
    elif is_far.any():
        message = "%s: the 3D and the 2D joints are far apart at %s (are joint names mixed up?)"
        report_doubt("estimate", message, where, ", ".join(compress(METRO_14.joints, is_far)))


def check_pose_moves_with_keypoints(pose_2d: Joints2D, keypoints: Keypoints, where: str) -> None:
    """Warn if the 2D keypoints change their posture over time, but the 3D pose does not follow.

    This reveals a pose that is frozen, or that belongs to other frames or another person. The
    person's position and size in the image are normalised away, so only the posture counts. The
    test is skipped if the keypoints hardly change their posture.

    Args:
        pose_2d: The projected pose in px of the frames, shape (T, 14, 2); NaN in frames without a
            pose.
        keypoints: The detected keypoints in the same px.
        where: The file or the model of the pose, for the message.
    """
    is_known = _is_confident(keypoints) & is_finite(pose_2d)
    frames = is_known.any(1)
    size = measure_person_size(pose_2d[frames])[:, None, None]

    def measure_change(points: Joints2D) -> Values:
        """Measure in each frame how far the 2D joints are from their average posture over time.

        The joints are first centred in each frame. The result is their mean distance from their
        time-averaged positions, as a fraction of the person's size in the image.
        """
        centred = subtract_mean(mask_points(points, is_known)[frames], 1) / size
        return np.asarray(np.nanmean(norm(subtract_mean(centred, 0)), axis=1))

    change = measure_change(keypoints.joints_2d)
    is_changed = change > _MIN_POSTURE_CHANGE
    if is_changed.sum() <= _MIN_CHANGED_FRACTION * len(pose_2d):
        return
    missed = measure_change(keypoints.joints_2d - pose_2d)
    if np.median(missed[is_changed] / change[is_changed]) > _MAX_MISSED_FRACTION:
        message = (
            "%s: the pose does not fit the video: the 2D keypoints move, but the 3D pose does not "
            "follow (check that the pose is not frozen, and that it belongs to the same frames and "
            "the same person)"
        )
        report_doubt("estimate", message, where)


def check_keypoints(
    keypoints: Keypoints, flow: JointFlow, header: FramesHeader, where: str
) -> None:
    """Warn if the motion of 2D keypoints disagrees with the optical flow at these keypoints.

    This reveals keypoints that are frozen or random, or that were detected at another frame rate or
    in another video. It is never an error, because the flow itself may fail on a person without
    texture.

    Args:
        keypoints: The detected keypoints in px of the frames.
        flow: The optical flow that starts at the keypoints.
        header: The crop and the frame rate of the frames.
        where: The file or the model of the keypoints, for the messages.
    """
    points, flows, fb_error = _scale_flow(keypoints, flow, header)
    if problem := _describe_frozen_or_random(points, mask_points(flows, fb_error < MAX_FB_ERROR)):
        message = "%s: the estimate does not fit the video: the keypoints %s (%s)"
        report_doubt("estimate", message, where, problem, "did the estimator get this video?")
        return
    # Each motion consists of the steps in a sliding window.
    n_steps = min(max(1, round(KEYPOINTS.interval_s * header.fps)), len(flows))
    steps, flows, fb_error = (
        np.moveaxis(sliding_window_view(values, n_steps, axis=0), -1, 2)
        for values in (np.diff(points, axis=0), flows, fb_error)
    )
    if is_mismatch(measure_following(steps, flows, fb_error, KEYPOINTS), KEYPOINTS):
        message = (
            "%s: the keypoints move, but the pixels under them do not follow (were they detected "
            "at another frame rate than %.4g Hz, or in a trimmed, mirrored or other video?)"
        )
        report_doubt("estimate", message, where, header.video.fps)


def _is_confident(keypoints: Keypoints) -> Bool[np.ndarray, "T 14"]:
    """Find the keypoints with a confidence of at least 0.5, as a mask of shape (T, 14).

    Some detectors give low scores throughout. So if the 75th percentile of the non-zero scores is
    below 0.5, that percentile is the threshold instead.
    """
    scores = keypoints.confidence
    best = np.quantile(scores[scores > 0], 0.75) if scores.any() else 1.0
    return scores >= min(_MIN_CONFIDENCE, best)


def _measure_misfit(joints: Joints3D, keypoints: Joints2D, camera: PinholeCamera) -> Weights:
    """Measure each joint's reprojection error after translating a 3D pose to fit 2D keypoints.

    The joints are in m, and the keypoints in px. The result has the shape (T, 14), is a fraction of
    the person's height, and is NaN where a joint or a keypoint is missing.
    """
    placed = joints + solve_translation(joints, keypoints, is_finite(keypoints), camera)[:, None]
    depth = placed[..., 2:].mean(1, keepdims=True)
    errors_m = (camera.unproject(keypoints) - camera.unproject(camera.project(placed))) * depth
    return np.asarray(norm(errors_m) / (_HEIGHT_PER_LIMB * measure_limb_length(joints)))


def _try_swaps(joints: Joints3D, keypoints: Joints2D, camera: PinholeCamera) -> tuple[float, str]:
    """Test whether a 3D pose fits its 2D keypoints better if their left and right are swapped.

    Three swaps of the keypoints are tried: the legs, the arms, and both. For each, the pose is
    rotated to fit the keypoints before the reprojection error is measured.

    Returns:
        The error of the best swap, divided by the error without a swap. Also the name of that swap:
        "legs", "arms", or "sides" for both.
    """
    # This import is slow, and a pose that fits its keypoints does not need it.
    from flowpose.geometry.orientation import solve_rotation

    def fit(points: Joints2D) -> float:
        """Rotate the 3D pose to fit the 2D points, and return the remaining reprojection error."""
        rotated = joints @ solve_rotation(joints, points, camera).as_matrix().T
        return _summarise(_measure_misfit(rotated, points, camera))

    misfit = max(fit(keypoints), _USUAL_MISFIT / 2)
    orders = {limbs: swap_permutations(np.array(groups)) for limbs, groups in _SWAPS.items()}
    return min((fit(keypoints[:, order]) / misfit, limbs) for limbs, order in orders.items())


def _summarise(distances: Weights) -> float:
    """Reduce distances of shape (T, 14) to the median over frames of the mean over joints.

    NaN is ignored. The result is 0 if all distances are NaN.
    """
    known = distances[np.isfinite(distances).any(1)]
    return float(np.median(np.nanmean(known, axis=1))) if len(known) else 0.0


def _scale_flow(
    keypoints: Keypoints, flow: JointFlow, header: FramesHeader
) -> tuple[Joints2D, _Flows, Float[np.ndarray, "pairs 14"]]:
    """Convert keypoints and their optical flow to video coordinates, divided by the person's size.

    This undoes a moving crop, and makes the thresholds independent of the video's resolution.

    Returns:
        The keypoints, shape (T, 14, 2), with NaN where their confidence is low; their flow into
        the next frame, shape (T-1, 14, 2); and its forward-backward error, shape (T-1, 14).
    """
    detected = header.crop.to_video(keypoints.detected_joints())
    size = np.median(measure_person_size(detected[np.isfinite(detected).any((1, 2))]))
    points = mask_points(detected, _is_confident(keypoints))
    # The crop may move, and each track ends in the next frame.
    ends = header.crop.to_video(np.roll(flow.tracks[0], 1, axis=0))[1:]
    fb_error = flow.fb_error / header.scales[:-1, :1]
    # A single keypoint has no size.
    size = size or np.nan
    return points / size, (ends - points[:-1]) / size, fb_error / size


def _describe_frozen_or_random(points: Joints2D, flows: _Flows) -> Message:
    """Detect 2D keypoints that are frozen or jump at random, given their reliable optical flow.

    Returns:
        A phrase for a warning about the keypoints, such as "never move, but the pixels under them
        do". It is empty if neither fault is found, or if there is too little reliable flow to tell.
    """
    jumps = norm(flows - np.diff(points, axis=0))
    if np.isfinite(jumps).sum() < KEYPOINTS.min_count:
        return ""
    if np.nanmedian(jumps) > _MAX_JUMP:
        return "jump from frame to frame, but the pixels under them do not"
    spread = norm(np.nanstd(points[:, is_finite(points).any(0)], axis=0))
    n_drifting = (norm(np.nancumsum(flows, axis=0)).max(0) > KEYPOINTS.min_motion).sum()
    if spread.max() < _MAX_FROZEN_SPREAD and n_drifting >= _MIN_DRIFTING_JOINTS:
        return "never move, but the pixels under them do"
    return ""
