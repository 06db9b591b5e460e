"""Replace the impossible poses of an estimate by interpolation.

`flowpose.io.joints.plausibility` finds these frames. The guided method always replaces them. The
filter and the paper's method both follow the setting `interpolate_bad_poses`.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Joints3D, Times
from flowpose.geometry.interpolation import Series, fill_gaps, resample_linear
from flowpose.geometry.vectors import mask_points
from flowpose.types.pose import PaperVariables, Pose


def choose_starting_pose(estimate: Pose, time: Times) -> Pose:
    """Return the pose from which both the filter and the paper's method start.

    Args:
        estimate: The estimated pose in T frames.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The pose in the estimator's axes, after `bridge_bad_frames` unless `interpolate_bad_poses`
        is off.
    """
    estimate = estimate.in_estimator_axes()
    return estimate if estimate.traits.keeps_bad_frames else bridge_bad_frames(estimate, time)


def bridge_bad_frames(estimate: Pose, time: Times) -> Pose:
    """Replace the frames in `estimate.traits.bad_frames` by linear interpolation over time.

    In these frames, the person's position or size changes impossibly fast. The joints, the root,
    and the variables of the paper's method are interpolated from the usable frames. The frames in
    `traits.steady_frames` keep their 3D joints, and then no longer count as missing.

    Args:
        estimate: The estimated pose in T frames.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The interpolated pose with empty `bad_frames`, or `estimate` itself if it has no bad frames.
    """
    if not estimate.traits.bad_frames:
        return estimate
    good = estimate.estimated

    def bridge(values: Series) -> Series:
        return resample_linear(values[good], time[good], time)

    camera, keypoints = estimate.paper.weak_camera, estimate.paper.keypoints
    if keypoints is not None:
        is_bad = np.isin(np.arange(len(time)), estimate.traits.bad_frames)
        keypoints = _bridge_keypoints(keypoints, is_bad, time)
    bridged = replace(
        estimate,
        joints_3d=bridge(estimate.joints_3d),
        root_translation=bridge(estimate.root_translation),
        joints_2d=bridge(estimate.joints_2d),
        paper=PaperVariables(camera and camera.apply(bridge), keypoints),
        traits=replace(estimate.traits, bad_frames=(), steady_frames=()),
    )
    return _restore_joints(bridged, estimate.joints_3d, list(estimate.traits.steady_frames))


def _restore_joints(bridged: Pose, joints: Joints3D, frames: list[int]) -> Pose:
    """Give some frames of an interpolated pose their own 3D joints back."""
    joints_3d, joints_2d = bridged.joints_3d.copy(), bridged.joints_2d.copy()
    # A pose has no camera, but a weak perspective is close enough for such a small change.
    change_m = (joints - joints_3d)[frames, :, :2]
    joints_2d[frames] += bridged.px_per_m[frames, None, None] * change_m
    joints_3d[frames] = joints[frames]
    missing = tuple(t for t in bridged.missing if t not in frames)
    return replace(bridged, joints_3d=joints_3d, joints_2d=joints_2d, missing=missing)


def _bridge_keypoints(
    keypoints: Float[np.ndarray, "T J 3"], is_bad: FrameMask, time: Times
) -> Float[np.ndarray, "T J 3"]:
    """Interpolate x, y and the confidence in the bad frames, from each keypoint's detections."""
    is_usable = (keypoints[..., 2] > 0) & ~is_bad[:, None]
    filled = np.nan_to_num(fill_gaps(mask_points(keypoints, is_usable), time))
    return np.where(is_bad[:, None, None], filled, keypoints)
