"""Assembling the pose and the keypoints of a sequence from the estimates of any reader.

Readers return rows as their files have them: with any skeleton, in px of the video, and perhaps of
several people. This module selects the used frames and the person, converts to METRO_14 and px of
the frames, fills gaps, solves for the root translation, and checks that the result is plausible.
"""

from dataclasses import replace

import numpy as np

from flowpose.arrays import (
    FrameMask,
    Joints2D,
    Joints3D,
)
from flowpose.geometry.camera import PinholeCamera, rotate_from_crop_camera
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.skeletons import (
    METRO_14,
    METRO_AND_NOSE,
)
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.lifting.feet import add_feet
from flowpose.lifting.network import lift_pose
from flowpose.people.agreement import (
    check_pose_fits_keypoints,
    check_pose_moves_with_keypoints,
    check_same_person,
)
from flowpose.people.checks import check_in_frames
from flowpose.people.numbering import check_length, warn_of_unclear_numbering
from flowpose.people.placement import (
    check_stated_axes,
    fit_root_translation,
    rotate_to_camera_axes,
    turn_from_crop_camera,
)
from flowpose.people.plausibility import (
    check_shape,
    check_size,
    find_bad_frames,
    warn_of_flat_pose,
    warn_of_small_body,
)
from flowpose.people.selection import (
    drop_joints_at_edge,
    resample_joints,
    select_keypoints,
    select_person,
)
from flowpose.types.estimates import (
    Detections,
    Joints,
    align_to_video,
    detect_numbering,
)
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables, Pose

# The confidence of MediaPipe's 2D joints where they stand in for another tool's keypoints.
_FILLED_CONFIDENCE = 0.5


def assemble_pose(
    joints: Joints | None,
    detections: Detections,
    header: FramesHeader,
    camera: PinholeCamera,
    height: float | None = None,
) -> tuple[Pose, Keypoints]:
    """Make the initial estimate of the pose, and the keypoints, for the frames that are used.

    Args:
        joints: The 3D joints from a reader. If None, they are lifted from the detections.
        detections: The 2D keypoints from a reader. Of several people, the one nearest to `joints`
            is used. If these have no position in the image, there must be only one person.
        height: The person's height, m. Without it, a pose of a child's size gets a warning.

    Returns:
        The pose, with its gaps interpolated, and the keypoints in px of the frames.

    Raises:
        InputError: The estimates are of another video or person, or are not plausible.
    """
    used, video = header.frame_range, header.video
    joints = joints and align_to_video(detect_numbering(joints, used, video), video)
    is_guessed = detections.numbering == "either"
    detections = align_to_video(detect_numbering(detections, used, video), video)
    for estimates in filter(None, (joints, detections)):
        check_length(estimates, header)
    if is_guessed:
        warn_of_unclear_numbering(detections, header)
    if joints is None:
        pose, keypoints = _assemble_from_2d(detections, header, camera)
    else:
        joints = drop_joints_at_edge(joints, video.size)
        pose, keypoints = _assemble_from_3d(joints, detections, header, camera)
        if joints.is_external and not joints.needs_lifting and height is None:
            warn_of_small_body(pose.joints_3d, joints.source)
    is_bad = find_bad_frames(keypoints.detected_joints(), header, detections)
    if is_bad.any():
        keypoints = keypoints.without_frames(is_bad)
    if joints is None:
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
    joints: Joints, detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Position an estimator's 3D joints in front of the camera, and select their keypoints."""
    resampled, missing = resample_joints(joints, header)
    if joints.is_external:
        check_size(resampled.points, joints.source)
        warn_of_flat_pose(resampled.points, joints.source)

    # Some estimators tell where their joints are in the video: directly, or through a camera.
    in_video = resampled.joints_2d
    if resampled.camera is not None:
        in_video = resampled.camera.project(resampled.points)
    keypoints = select_keypoints(detections, header, in_video)
    # The pose is fitted to these 2D joints of its own if it has any, or else to the keypoints.
    if in_video is None:
        targets, sources = keypoints, f"{joints.source} and {detections.source}"
    else:
        own = header.crop.to_frame(in_video)
        # The authors' code draws METRO's projection in float32.
        own = own if joints.camera is None else own.astype(np.float32)
        targets, sources = Keypoints(own, is_finite(own).astype(np.float32)), joints.source
    pose, failed = _place_pose(joints, resampled, missing, targets, header, camera, sources)

    # The projection is a weaker test, because some translation fits the keypoints of any person.
    own_2d = pose.joints_2d if in_video is None else header.crop.to_frame(in_video)
    estimated_2d = mask_points(own_2d, ~missing[:, None])
    is_bad = find_bad_frames(estimated_2d, header, joints, np.where(failed, np.nan, pose.px_per_m))
    if joints.is_external or detections.is_external:
        check_same_person(keypoints, own_2d, detections.source)
    if joints.is_external:
        projected = mask_points(pose.joints_2d, ~(missing | is_bad)[:, None])
        check_pose_moves_with_keypoints(projected, keypoints, joints.source)
    # Our own tracks have keypoints wherever they have a pose.
    if joints.needs_lifting and detections.is_external:
        keypoints = _fill_empty_frames(keypoints, estimated_2d)
    return _mark_bad_frames(pose, is_bad), keypoints


def _mark_bad_frames(pose: Pose, is_bad: FrameMask) -> Pose:
    """Count impossible frames as missing. They keep their joints, which are scored as they are."""
    bad_frames = tuple(np.flatnonzero(is_bad).tolist())
    missing = tuple(sorted({*pose.missing, *bad_frames}))
    return replace(pose, missing=missing, traits=replace(pose.traits, bad_frames=bad_frames))


def _place_pose(
    joints: Joints,
    resampled: Joints,
    missing: FrameMask,
    targets: Keypoints,
    header: FramesHeader,
    camera: PinholeCamera,
    sources: str,
) -> tuple[Pose, FrameMask]:
    """Turn and move joints so that they project to the targets. Also tell where that has failed."""
    joints_3d, pixels = resampled.points, targets.detected_joints()
    is_checked = joints.camera is None and joints.is_external
    if is_checked:
        joints_3d = _apply_axes(joints, joints_3d, pixels, header, camera)
    translation, failed = fit_root_translation(
        joints_3d,
        pixels,
        targets.confidence,
        camera,
        header,
        where=sources,
        strict=joints.is_external,
    )
    if is_checked:
        estimated = mask_points(joints_3d, ~missing[:, None])
        if joints.axes == "crop":
            estimated = rotate_from_crop_camera(estimated, translation)
        check_pose_fits_keypoints(estimated, targets, camera, sources)
    pose = Pose(
        joints_3d,
        translation,
        # The paper refines METRO's own projection, so that one is kept.
        camera.project(joints_3d + translation[:, None]) if joints.camera is None else pixels,
        missing=tuple(np.flatnonzero(missing).tolist()),
        traits=EstimateTraits(joints.axes == "crop", joints.needs_lifting),
        paper=PaperVariables(resampled.camera if header.video.aspect == 1 else None),
    )
    if joints.is_external:
        check_in_frames(pose, header, joints.source)
    return pose, failed


def _apply_axes(
    joints: Joints,
    joints_3d: Joints3D,
    pixels: Joints2D,
    header: FramesHeader,
    camera: PinholeCamera,
) -> Joints3D:
    """Turn a pose in the axes of the world into the camera's. Check any other axes."""
    stated = joints_3d
    if joints.axes == "crop":
        stated = turn_from_crop_camera(joints_3d, pixels, camera, header.time)
    rotated, angle_deg = rotate_to_camera_axes(stated, pixels, camera)
    # A mirrored pose needs a half turn, too. Its message is more useful.
    check_shape(rotated, pixels, header, joints.source)
    if joints.axes == "world":
        return rotated
    check_stated_axes(angle_deg, joints.axes, joints.source)
    return joints_3d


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
    detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Lift keypoints to a pose. Gaps are interpolated; joints that are never detected are NaN."""
    # PoseTrack's neck, head and hips are not quite METRO's, but there is nothing better here.
    names = tuple(name.removesuffix("_posetrack") for name in detections.skeleton.joints)
    detections = replace(detections, skeleton=replace(detections.skeleton, joints=names))
    points, confidence = select_person(detections, header, None, METRO_AND_NOSE)
    detected = confidence > 0
    with_confidence = np.where(detected[..., None], np.dstack([points, confidence]), 0)

    keypoints = select_keypoints(detections, header, None)
    joints_2d = fill_gaps(keypoints.detected_joints(), header.time)
    weights = is_finite(joints_2d).astype(float)
    lifted = lift_pose(joints_2d, weights, camera, header.time)
    joints_3d = turn_from_crop_camera(lifted, joints_2d, camera, header.time)
    source = detections.source
    translation, _ = fit_root_translation(
        joints_3d, joints_2d, weights, camera, header, where=source, strict=detections.is_external
    )
    pose = Pose(
        mask_points(joints_3d, weights > 0),
        translation,
        joints_2d,
        missing=tuple(np.flatnonzero(~keypoints.confidence.any(1)).tolist()),
        traits=EstimateTraits(needs_lifting=True),
        paper=PaperVariables(keypoints=with_confidence.astype(np.float32)),
    )
    if detections.is_external:
        check_in_frames(pose, header, source)
    return pose, keypoints
