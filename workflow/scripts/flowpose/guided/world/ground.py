"""Find the floor and the world frame of a 3D pose.

The floor is the lowest level that the person reaches. Only the frames in which the detector is sure
of the body's lowest part show that level. `vertical` finds the direction of gravity.

A person who seems to be under the floor is not raised, as that would move them off their keypoints.
The floor is the less certain of the two: a travelling camera, for example, makes it wrong.
"""

import logging
from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.ndimage import distance_transform_edt, grey_opening, maximum_filter1d, median_filter

from flowpose.arrays import JointMask, Points3D, Times, Transform, Values
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS, TRUNK
from flowpose.geometry.vectors import is_finite, left_to_right, norm
from flowpose.guided.world.vertical import (
    LEVEL_UP,
    MIN_CONFIDENCE,
    Body,
    Direction,
    estimate_up,
    list_horizontal_axes,
    measure_heights,
)
from flowpose.types.pose import Pose

# The noise of a pose's heights. It is less than the step of a stair.
HEIGHT_NOISE_M = 0.1
# In this fraction of the frames, the pose may be wrong by more than its noise.
_OUTLIER_FRACTION = 0.02
# An estimate may be falling apart if its confidence is below this fraction of the usual one.
_MIN_RELATIVE_CONFIDENCE = 0.7
# While the feet are guessed, the distance may change this much faster than ever before or after.
_MAX_SPEED_GAIN_M_S = 1.5
# A slope gets a warning if it rises by more than this, but by less per metre of path than stairs.
_MIN_SLOPE_RISE_M, _MAX_SLOPE = 0.25, 0.35
# A jump, a flicker of the confidence, and the collapse of an estimate take less than this time.
_BRIEF_S = 1.0

_Confidence = Float[np.ndarray, "T _"]
_Heights = Float[np.ndarray, "T J"]

_log = logging.getLogger(__name__)


def add_world_frame(pose: Pose, time: Times) -> Pose:
    """Estimate the direction of gravity and the ground plane from a person's 3D pose sequence.

    Frames whose pose is only interpolated are not used, unless all frames are interpolated.

    Args:
        pose: The 3D poses in T frames, in the coordinates of a camera that does not move. If the
            real camera moves, its motion must have been removed.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        A copy of `pose` whose field `camera_to_world` holds the rigid transform to world
        coordinates. In the world, y is up, the ground is at y = 0, and the person mostly faces +x.
    """
    frames = pose.estimated if pose.estimated.any() else slice(None)
    confidence = smooth_confidence(pose, time)[frames]
    contact = None if pose.contact is None else pose.contact[frames]
    transform = estimate_camera_to_world(pose.joints_and_feet[frames], confidence, contact)
    return replace(pose, camera_to_world=transform)


def smooth_confidence(pose: Pose, time: Times) -> _Confidence:
    """Take the running median of a pose's confidence, which flickers where a joint is guessed.

    Args:
        pose: A pose in T frames with J joints. An unknown confidence counts as 1.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The confidence from 0 to 1, shape (T, J). It is 0 in frames without an estimate.
    """
    confidence = np.ones(pose.joints_and_feet.shape[:2])
    if pose.confidence is not None:
        confidence = np.nan_to_num(pose.confidence, nan=1)
    smooth = median_filter(confidence, _count_frames(_BRIEF_S, time), mode="mirror", axes=0)
    return np.asarray(smooth * pose.estimated[:, None])


def estimate_camera_to_world(
    joints: Points3D,
    confidence: _Confidence | None = None,
    contact: JointMask | None = None,
) -> Transform:
    """Estimate the rigid transform from a static camera to the world, from a person's postures.

    In the world, y is up, and y = 0 is the lowest level that the body touches. The hips start above
    the origin, and the person mostly faces +x, with their right side toward +z.

    Args:
        joints: The 3D joints (the 14 body joints, optionally followed by foot joints) in camera
            coordinates, in metres, shape (T, J, 3); NaN if unknown.
        confidence: The detector's confidence in these joints from 0 to 1, shape (T, J). NaN or None
            counts as full confidence.
        contact: Which joints rest, as in `Pose.contact`, shape (T, J). None if that is unknown.

    Returns:
        The matrix for homogeneous column vectors, shape (4, 4). If no frame has both hips, the
        camera is taken to be level, to be above the origin, and to look along -z.
    """
    hips = joints[is_finite(joints[:, HIPS]).all(1)][:, HIPS]
    transform, up = np.diag([1.0, -1, -1, 1]), LEVEL_UP
    if len(hips):
        body = Body(joints, confidence, contact)
        up = estimate_up(body)
        right = _find_right(body.joints, up)
        transform[:3, :3] = np.cross(up, right), up, right
        transform[:3, 3] = -transform[:3, :3] @ hips[0].mean(0)
    levels = measure_levels(joints, up, confidence, contact)
    if np.isnan(levels).all():
        levels = measure_levels(joints, up)
    if is_finite(joints).any():
        transform[1, 3] = -find_floor(levels, contact)
    return transform


def measure_levels(
    joints: Points3D,
    up: Direction,
    confidence: _Confidence | None = None,
    contact: JointMask | None = None,
) -> Values:
    """Measure the height of a body's lowest point in the frames that show this point.

    Args:
        joints: The 14 body joints, optionally followed by foot joints, in metres, shape (T, J, 3).
        up: The unit vector that points up, in the axes of the joints, shape (3,).
        confidence: The detector's confidence in the joints from 0 to 1, shape (T, J).
        contact: Which joints rest, as in `Pose.contact`, shape (T, J). If a resting foot seems to
            sink or to rise, the whole body is taken to be wrong by as much.

    Returns:
        The heights above the origin of the coordinates in metres, shape (T,). A height is NaN if
        the lowest part of the body is only guessed, or the detector is far less sure than usual.
    """
    heights = measure_heights(joints, up)
    is_guessed = False if confidence is None else confidence <= MIN_CONFIDENCE
    lowest = np.where(is_guessed, np.inf, heights).min(1)
    levels = np.where(lowest < heights.min(1) + HEIGHT_NOISE_M, lowest, np.nan)
    if confidence is not None:
        sureness = np.nan_to_num(confidence, nan=1).mean(1)
        levels[sureness < _MIN_RELATIVE_CONFIDENCE * np.median(sureness)] = np.nan
    if contact is None:
        return levels
    errors = np.where(contact, heights - measure_contact_heights(heights, contact), 0)
    return np.asarray(levels - errors.sum(1) / contact.sum(1).clip(1))


def measure_contact_heights(heights: _Heights, contact: JointMask) -> _Heights:
    """Give each contact one height, the median over its frames.

    Args:
        heights: The heights of the joints in metres, shape (T, J).
        contact: Which joints rest, as in `Pose.contact`, shape (T, J).

    Returns:
        The heights in metres, shape (T, J). They are NaN where a joint does not rest.
    """
    medians = np.full(heights.shape, np.nan)
    for joint, rests in enumerate(contact.T):
        for run in find_runs(rests):
            frames = slice(run.start, run.stop + 1)
            medians[frames, joint] = np.median(heights[frames, joint])
    return medians


def find_floor(levels: Values, contact: JointMask | None = None) -> float:
    """Find the height of the floor, which is the lowest level that a person reaches.

    Jumps and the higher steps of a staircase do not count. Within the noise of the lowest level,
    resting feet show the floor best.

    Args:
        levels: The result of `measure_levels` in metres, shape (T,). It must not be all NaN.
        contact: Which joints rest, as in `Pose.contact`, shape (T, J).

    Returns:
        The floor's height in metres, from the same origin as `levels`.
    """
    highest = np.nanquantile(levels, _OUTLIER_FRACTION, method="lower") + HEIGHT_NOISE_M
    floor = np.median(levels[levels < highest])
    if contact is not None and (rests := contact.any(1) & (levels < floor + HEIGHT_NOISE_M)).any():
        floor = min(np.median(levels[rests]), highest)
    return float(floor)


def keep_last_distance(pose: Pose, time: Times) -> Pose:
    """Give a person their last good distance from the camera where the estimate has fallen apart.

    At the edge of the image, a detector may draw a skeleton of half the size. The person then seems
    to shoot away along the line of sight, and through the floor. So an estimate has fallen apart if
    its lowest part is only guessed, and it recedes under the floor or moves impossibly fast.

    Another distance changes the person's size in the picture. So where the detector is as sure of
    the trunk as usual, only an impossible speed overrules the keypoints, and the floor does not.

    Args:
        pose: A pose in T frames with its `camera_to_world`, in the axes of a static camera.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        A copy with a new root translation, on the same lines of sight. Its 2D joints are the old.
    """
    assert pose.camera_to_world is not None
    joints, (up, camera_height) = pose.joints_and_feet, np.split(pose.camera_to_world[1], [3])
    confidence = smooth_confidence(pose, time)
    is_good = np.isfinite(measure_levels(joints, up, confidence))
    good, distance = np.flatnonzero(is_good), norm(pose.root_translation)
    if len(good) < 2:
        return pose
    change = distance - np.interp(time, time[good], distance[good])
    since_good_s = distance_transform_edt(~is_good) * frame_interval(time)
    top_speed = np.abs(np.diff(distance[good]) / np.diff(time[good])).max()
    is_too_fast = np.abs(change) > (top_speed + _MAX_SPEED_GAIN_M_S) * since_good_s
    is_under = measure_heights(joints, up).min(1) + camera_height < -HEIGHT_NOISE_M
    is_wrong = is_too_fast | is_under & (change > HEIGHT_NOISE_M)
    sureness = confidence[:, TRUNK].mean(1)
    is_sure = sureness >= _MIN_RELATIVE_CONFIDENCE * np.median(sureness[good])

    # An estimate begins to fall apart before that shows.
    window = _count_frames(2 * _BRIEF_S, time)
    is_kept = is_good | ~maximum_filter1d(is_wrong, window)
    is_kept |= is_sure & ~maximum_filter1d(is_sure & is_too_fast, window)
    scale = np.interp(time, time[is_kept], distance[is_kept]) / distance
    return replace(pose, root_translation=pose.root_translation * scale[:, None])


def check_slope(pose: Pose, time: Times) -> bool:
    """Tell, and warn, if a person seems to walk on a slope that is less steep than stairs.

    An error of a few degrees in the vertical looks just like such a slope, and is more common.

    Args:
        pose: A pose in T frames with its `camera_to_world`.
        time: The time of each frame in seconds, shape (T,).
    """
    assert pose.camera_to_world is not None
    up, confidence = pose.camera_to_world[1, :3], smooth_confidence(pose, time)
    levels = measure_levels(pose.joints_and_feet, up, confidence)
    frames = np.isfinite(levels)
    # A travelling camera has a warning of its own.
    if not frames.any() or pose.camera_estimate.travels is not None:
        return False
    ground = grey_opening(levels[frames], _count_frames(_BRIEF_S, time))
    n_outliers = round(_OUTLIER_FRACTION * (len(ground) - 1))
    low, high = np.argsort(ground)[[n_outliers, -1 - n_outliers]]
    rise, hips = ground[high] - ground[low], pose.joints_camera[frames][:, HIPS].mean(1)
    distance = norm(hips[high] - hips[low])
    if has_slope := bool(_MIN_SLOPE_RISE_M < rise < _MAX_SLOPE * distance):
        _log.warning(
            "the ground under the person seems to be %.1f m higher at %.1f s than at %.1f s of "
            "their track. If the ground is level, the vertical is wrong by about %.0f degrees, and "
            "so are heights and leans (give the focal length, and film the feet from above knee "
            "height)",
            rise,
            *time[frames][[high, low]],
            np.degrees(np.arcsin(rise / distance)),
        )
    return has_slope


def _count_frames(duration_s: float, time: Times) -> int:
    """Compute the odd number of frames in a window of this duration."""
    return 1 + 2 * round(duration_s / 2 / frame_interval(time))


def _find_right(joints: Points3D, up: Direction) -> Direction:
    """Find the horizontal unit vector toward which the person's right side points most of the time.

    The vector from the left to the right hip is projected onto the plane perpendicular to `up` in
    each frame. The result is the principal axis of these vectors, and becomes the z axis of the
    world coordinates.
    """
    horizontal_axes = np.concatenate(list_horizontal_axes(up[None]))
    hip_axes = left_to_right(joints, HIPS) @ horizontal_axes.T
    # Unlike the mean, the principal axis does not cancel in a walk there and back.
    axis = np.linalg.eigh(hip_axes.T @ hip_axes)[1][:, -1]
    return np.asarray(np.copysign(1, hip_axes.sum(0) @ axis) * axis @ horizontal_axes)
