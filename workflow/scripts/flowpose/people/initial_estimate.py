"""Making one person's pose and keypoints in the frames that are used, and checking them.

The joints are converted to METRO_14 and to px of the frames, gaps are filled, and the pose is
placed in front of the camera.
"""

import logging
from dataclasses import replace

import numpy as np

from flowpose.arrays import FrameMask, Joints2D, Joints3D
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.skeletons import HIPS, METRO_14, METRO_AND_NOSE
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.guided.lifting.feet import add_feet
from flowpose.guided.lifting.network import lift_pose
from flowpose.people.agreement import (
    check_pose_fits_keypoints,
    check_pose_moves_with_keypoints,
    check_same_person,
)
from flowpose.people.checks import check_any_frame, check_coverage, check_in_frames
from flowpose.people.placement import apply_axes, fit_root_translation, turn_from_crop_camera
from flowpose.people.plausibility import (
    check_size,
    find_bad_frames,
    format_frames,
    warn_of_flat_pose,
    warn_of_small_body,
)
from flowpose.people.selection import (
    resample_joints,
    resample_projection,
    select_keypoints,
    select_points,
    select_pose_rows,
)
from flowpose.types.people import People
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables, Pose

# The confidence of MediaPipe's 2D joints where they stand in for another tool's keypoints.
_FILLED_CONFIDENCE = 0.5

_log = logging.getLogger(__name__)


def assemble_pose(
    person: People, poses: People | None, header: FramesHeader, height: float | None = None
) -> tuple[Pose, Keypoints]:
    """Make the initial estimate of the pose, and the keypoints, for the frames that are used.

    Args:
        person: The rows with the keypoints of one person.
        poses: The rows with their poses. If None, these are lifted from the keypoints.
        height: The person's height, m. Without it, a pose of a child's size gets a warning.

    Returns:
        The pose, with its gaps interpolated, and the keypoints in px of the frames.

    Raises:
        InputError: The estimates are of another video or person, or are not plausible.
    """
    camera, is_seen = PinholeCamera.from_header(header), np.isin(header.index, person.frames)
    check_any_frame(person, header)
    if person.needs_checks:
        check_coverage(is_seen, person.source, is_pose=False)
    if poses is None:
        pose, keypoints = _assemble_from_2d(person, header, camera)
    else:
        pose, keypoints = _assemble_from_3d(person, select_pose_rows(poses, header), header, height)
    is_bad = find_bad_frames(keypoints.detected_joints(), header, person)
    if is_bad.any():
        keypoints = keypoints.without_frames(is_bad)
    if poses is None:
        pose = _mark_bad_frames(pose, is_bad)
    if keypoints.feet is None:
        return replace(pose, confidence=keypoints.pose_confidence()), keypoints
    return add_feet(pose, keypoints, camera, header.time), keypoints


def make_empty_estimates(n_frames: int) -> tuple[Pose, Keypoints]:
    """Make the estimates if nobody was found: every frame is missing, and the confidence is 0."""
    joints = np.full((n_frames, len(METRO_14), 3), np.nan)
    pose = Pose(joints, joints[:, 0], joints[..., :2], missing=tuple(range(n_frames)))
    return pose, Keypoints(joints[..., :2], np.zeros(joints.shape[:2]))


def _assemble_from_3d(
    person: People, poses: People, header: FramesHeader, height: float | None
) -> tuple[Pose, Keypoints]:
    """Position an estimator's 3D joints in front of the camera."""
    check_any_frame(poses, header)
    joints_3d, missing = resample_joints(poses, header)
    if poses.needs_checks:
        _check_joints(joints_3d, missing, header, poses.source)
        if height is None and not poses.needs_lifting:
            warn_of_small_body(joints_3d, poses.source)
    own_2d, weak_camera = resample_projection(poses, header, joints_3d)
    keypoints = select_keypoints(person, header)
    # The pose is fitted to the 2D joints of its own estimator if it has any.
    targets, where = keypoints, f"{poses.source} and {person.source}"
    if own_2d is not None:
        targets, where = Keypoints(own_2d, is_finite(own_2d).astype(np.float32)), poses.source
    pose, failed = _place_pose(poses, joints_3d, missing, targets, header, where)
    if weak_camera:
        # The paper refines METRO's own projection, so that one is kept.
        paper = PaperVariables(weak_camera if header.video.aspect == 1 else None)
        pose = replace(pose, joints_2d=targets.detected_joints(), paper=paper)
    if poses.needs_checks:
        check_in_frames(pose, header, poses.source)

    # The projection is a weaker test, because some translation fits the keypoints of any person.
    own_2d = pose.joints_2d if own_2d is None else own_2d
    estimated_2d = mask_points(own_2d, ~missing[:, None])
    is_bad = find_bad_frames(estimated_2d, header, poses, np.where(failed, np.nan, pose.px_per_m))
    check_same_person(keypoints, own_2d, person.source)
    if poses.needs_checks:
        projected = mask_points(pose.joints_2d, ~(missing | is_bad)[:, None])
        check_pose_moves_with_keypoints(projected, keypoints, poses.source)
    if poses.needs_lifting:
        keypoints = _fill_empty_frames(keypoints, estimated_2d)
    return _mark_bad_frames(pose, is_bad), keypoints


def _check_joints(
    joints_3d: Joints3D, missing: FrameMask, header: FramesHeader, where: str
) -> None:
    check_coverage(~missing, where, is_pose=True)
    if missing.any():
        message = "%s: no estimate in %d of %d frames, which are interpolated: %s"
        frames = format_frames(header.index, missing)
        _log.warning(message, where, missing.sum(), len(missing), frames)
    check_size(joints_3d, where)
    warn_of_flat_pose(joints_3d, where)


def _mark_bad_frames(pose: Pose, is_bad: FrameMask) -> Pose:
    """Count impossible frames as missing. They keep their joints, which are scored as they are."""
    bad_frames = tuple(np.flatnonzero(is_bad).tolist())
    missing = tuple(sorted({*pose.missing, *bad_frames}))
    return replace(pose, missing=missing, traits=replace(pose.traits, bad_frames=bad_frames))


def _place_pose(
    poses: People,
    joints_3d: Joints3D,
    missing: FrameMask,
    targets: Keypoints,
    header: FramesHeader,
    where: str,
) -> tuple[Pose, FrameMask]:
    """Turn and move joints so that they project to the targets. Also tell where that has failed."""
    camera, pixels = PinholeCamera.from_header(header), targets.detected_joints()
    # A projection by the estimator's own camera says nothing about the axes.
    is_checked = poses.needs_checks and poses.weak_camera is None
    if is_checked:
        joints_3d = apply_axes(poses, joints_3d, pixels, header, camera)
    translation, failed = fit_root_translation(
        joints_3d,
        pixels,
        targets.confidence,
        camera,
        header,
        where=where,
        strict=poses.needs_checks,
    )
    if is_checked:
        estimated = mask_points(joints_3d, ~missing[:, None])
        if poses.axes == "crop":
            # The crop looks at the hips, and the pose's origin may be anywhere.
            estimated = rotate_from_crop_camera(estimated, translation + joints_3d[:, HIPS].mean(1))
        check_pose_fits_keypoints(estimated, targets, camera, where)
    pose = Pose(
        joints_3d,
        translation,
        camera.project(joints_3d + translation[:, None]),
        missing=tuple(np.flatnonzero(missing).tolist()),
        traits=EstimateTraits(poses.axes == "crop", poses.needs_lifting),
    )
    return pose, failed


def _fill_empty_frames(keypoints: Keypoints, pose_2d: Joints2D) -> Keypoints:
    """Put the pose's own 2D joints (px) into frames without keypoints, for the lifting network."""
    is_detected = keypoints.confidence > 0
    is_filled = ~is_detected.any(1, keepdims=True) & is_detected.any(0) & is_finite(pose_2d)
    joints_2d, confidence = keypoints.joints_2d.copy(), keypoints.confidence.copy()
    joints_2d[is_filled], confidence[is_filled] = pose_2d[is_filled], _FILLED_CONFIDENCE
    raw = keypoints.raw_confidence
    raw = None if raw is None else np.where(is_filled, confidence, raw)
    return replace(keypoints, joints_2d=joints_2d, confidence=confidence, raw_confidence=raw)


def _assemble_from_2d(
    person: People, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Lift keypoints to a pose. Gaps are interpolated; joints that are never detected are NaN."""
    # PoseTrack's neck, head and hips are not quite METRO's, but there is nothing better here.
    names = tuple(name.removesuffix("_posetrack") for name in person.skeleton.joints)
    person = replace(person, skeleton=replace(person.skeleton, joints=names))
    points, confidence = select_points(person, header, METRO_AND_NOSE, person.confidence)
    detected = confidence > 0
    with_confidence = np.where(detected[..., None], np.dstack([points, confidence]), 0)

    keypoints = select_keypoints(person, header)
    joints_2d = fill_gaps(keypoints.detected_joints(), header.time)
    weights = is_finite(joints_2d).astype(float)
    lifted = lift_pose(joints_2d, weights, camera, header.time)
    joints_3d = turn_from_crop_camera(lifted, joints_2d, camera, header.time)
    source = person.source
    translation, _ = fit_root_translation(
        joints_3d, joints_2d, weights, camera, header, where=source, strict=person.needs_checks
    )
    pose = Pose(
        mask_points(joints_3d, weights > 0),
        translation,
        joints_2d,
        missing=tuple(np.flatnonzero(~keypoints.confidence.any(1)).tolist()),
        traits=EstimateTraits(needs_lifting=True),
        paper=PaperVariables(keypoints=with_confidence.astype(np.float32)),
    )
    if person.needs_checks:
        check_in_frames(pose, header, source)
    return pose, keypoints
