"""Turn a user's arrays of joints into a `Pose` that has nothing but what the user has given."""

from dataclasses import replace
from typing import get_args

import numpy as np
from jaxtyping import Float
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.api.clip import Clip
from flowpose.arrays import Joints2D, Points2D, Points3D
from flowpose.doubts import judge, passes_doubts
from flowpose.errors import check
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.initial_pose import make_empty_estimates
from flowpose.estimates.sources.conversion import make_people
from flowpose.evaluation.metrics.metric import MetricValues
from flowpose.formats import PoseAxes
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.skeletons import METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, norm, person_height
from flowpose.io.joints.conventions import is_detected
from flowpose.types.pose import Keypoints, Pose

# 3D joints have their own place in front of the camera if a fit to the image would move them by
# less than this fraction of their distance.
_MAX_SHIFT_FRACTION = 0.25
# 2D joints that are farther from the keypoints, relative to the person's size, are in other pixels.
_MAX_DISTANCE_FRACTION = 0.5


@passes_doubts()
def assemble_own_pose(
    clip: Clip,
    joints: ArrayLike | None,
    joints_2d: ArrayLike | None,
    skeleton: Skeleton,
    axes: PoseAxes | None,
    *,
    is_trusting: bool,
    name: str = "pose",
) -> Pose:
    """Check a user's joints as those of an estimator, and interpolate their gaps.

    Args:
        clip: The clip of T frames, out of the video's F frames.
        joints: The 3D joints in m, shape (T, J, 3) or (F, J, 3), or None.
        joints_2d: The 2D joints in pixels of the video, shape (T, J, 2) or (F, J, 2), or None.
        skeleton: The J joints.
        axes: The axes of `joints`, or None if the user has not stated them.
        is_trusting: Whether to use joints that a heuristic refuses.
        name: What to call `joints` in messages.

    Returns:
        The pose. Its 3D or its 2D joints are all NaN if they were not given.

    Raises:
        InputError: A shape or a unit is wrong, or the joints do not fit the video.
    """
    problem = f"expected camera, crop or world, found {axes!r}"
    check(axes in (None, *get_args(PoseAxes)), "axes", problem)
    pose, keypoints = make_empty_estimates(len(clip.header.index))
    if joints_2d is not None:
        pixels = _convert_pixels(clip, _select(clip, joints_2d, "joints_2d", skeleton, 2), skeleton)
        keypoints = Keypoints(pixels, is_finite(pixels).astype(float))
        is_missing = ~is_finite(pixels).all(1)
        pose = replace(pose, missing=tuple(np.flatnonzero(is_missing).tolist()))
    if joints is not None:
        values = _select(clip, joints, name, skeleton, 3)
        targets = clip.keypoints if joints_2d is None else keypoints
        pose = _place(clip, values, targets, skeleton, axes, is_trusting, name)
    return replace(pose, joints_2d=fill_gaps(keypoints.joints_2d, clip.header.time))


def _select(
    clip: Clip, given: ArrayLike, name: str, skeleton: Skeleton, n_axes: int
) -> Float[np.ndarray, "T J d"]:
    """Check the shape of a user's 2D or 3D joints, and select the clip's frames."""
    header, values = clip.header, to_numpy(given, name)
    expected = "a Pose or an array" if name == "pose" else "an array"
    problem = f"expected {expected} of {n_axes}D joints, found {type(given).__name__}"
    check(values.ndim and values.dtype.kind in "fiu", name, problem)
    n_used, n_all = len(header.index), header.video.n_frames
    problem = f"the array has {len(values)} frames, but the clip has {n_used} and its video {n_all}"
    check(len(values) in (n_used, n_all), name, problem, "give the joints of either")
    problem = f"the array has the shape {values.shape}, but the skeleton has {len(skeleton)} joints"
    remedy = f"give {n_axes} coordinates, and name the joints with skeleton or pose_skeleton"
    check(values.shape[1:] == (len(skeleton), n_axes), name, problem, remedy)
    values = values[header.index] if len(values) == n_all else values
    check(np.isfinite(values).any(), name, "no joint is known in the clip's frames")
    return values.astype(np.result_type(values, np.float32))


def _convert_pixels(clip: Clip, points: Points2D, skeleton: Skeleton) -> Joints2D:
    """Convert a user's 2D joints to the 14 joints and to pixels of the clip's frames."""
    joints = convert_joints(mask_points(points, is_detected(points)), skeleton, METRO_14)
    pixels, detected = clip.header.crop.to_frame(joints), clip.keypoints.detected_joints()
    distance = MetricValues(norm(pixels - detected)).mean()
    is_far = distance > _MAX_DISTANCE_FRACTION * person_height(detected)
    remedy = "give pixels of the original video, and not of a crop or fractions of the image"
    judge(not is_far, "joints_2d", "the joints are far from the person", remedy)
    return pixels


def _place(
    clip: Clip,
    joints: Points3D,
    targets: Keypoints,
    skeleton: Skeleton,
    axes: PoseAxes | None,
    is_trusting: bool,
    name: str,
) -> Pose:
    """Check a user's 3D joints, and place them in front of the camera unless they are there."""
    # As in a study, one person is followed across all cuts.
    header, uncut = clip.header, clip.header.with_cuts([])
    poses = make_people(
        name, uncut, header.index, skeleton, joints_3d=joints.astype(float), axes=axes
    )
    keypoints = make_people(
        "the clip's keypoints" if targets is clip.keypoints else "joints_2d",
        uncut,
        header.index,
        METRO_14,
        joints_2d=header.crop.to_video(targets.joints_2d),
        confidence=targets.confidence.astype(float),
    )
    # The keypoints were checked before. The header has the camera, scaled to the video.
    keypoints = replace(keypoints, needs_checks=False)
    keys = {"person": "largest", "trust_inputs": is_trusting, "intrinsics": None}
    settings = clip.settings.model_copy(update=keys)
    pose = assemble_estimates(keypoints, poses, settings, header=header).pose
    shift = np.median(norm(pose.root_translation) / norm(pose.joints_camera.mean(1)))
    if shift > _MAX_SHIFT_FRACTION or pose.crop_axes:
        return pose
    # With their own type, a row's joints get exactly the errors of that row.
    root = np.zeros(pose.root_translation.shape, joints.dtype)
    return replace(pose, joints_3d=pose.joints_3d.astype(joints.dtype), root_translation=root)
