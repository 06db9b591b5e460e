"""Compute one person's initial 3D pose and 2D keypoints in the frames selected for processing.

The joints are converted to the 14 joints of METRO_14 and to px of the frames, gaps are
interpolated, and the pose is placed in front of the camera. `checks.check_estimates` then judges
the result.
"""

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from flowpose.arrays import FrameMask, Joints2D, Joints3D
from flowpose.estimates.lifting.lifter import lift_pose
from flowpose.estimates.per_frame import (
    check_any_frame,
    resample_joints,
    resample_projection,
    select_keypoints,
    select_points,
    select_pose_rows,
)
from flowpose.estimates.placement import Placement, fit_root_translation, turn_from_crop_camera
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps
from flowpose.geometry.skeletons import METRO_14, METRO_AND_NOSE
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.io.joints.plausibility import Jumps, find_jumps, find_steady_poses
from flowpose.types.people import People
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables, Pose

# The confidence of MediaPipe's 2D joints where they stand in for another tool's keypoints.
_FILLED_CONFIDENCE = 0.5


class GivenPose(NamedTuple):
    """A pose estimator's 3D pose of one person in T frames, before its root translation is fitted.

    Attributes:
        rows: The estimator's raw output for this person, as a table with one row per frame.
        joints_3d: flowpose's 14 joints in metres, in the estimator's coordinate system, shape (T,
            14, 3). Gaps are interpolated.
        joints_2d: The estimator's own 2D joints, or the projected pose if it has none, in px of the
            frames, shape (T, 14, 2).
        jumps: The frames in which the pose changes its position or size impossibly fast.
        is_steady: Those of these frames in which only the 2D joints jump, and not the 3D pose,
            shape (T,).
    """

    rows: People
    joints_3d: Joints3D
    joints_2d: Joints2D
    jumps: Jumps
    is_steady: FrameMask


class PoseFit(NamedTuple):
    """A person's 3D pose sequence, positioned in camera coordinates to match its 2D joints.

    This is an intermediate result of `assemble_pose`: outlier frames are not yet marked.

    Attributes:
        pose: The 3D pose. `pose.missing` lists the frames that had no estimate.
        keypoints: The detected 2D keypoints, in px of the frames.
        placement: The fitted root translation, and the frames in which the fit has failed.
        given: The 3D pose as a pose estimator supplied it. None if the 3D pose was instead
            predicted from the 2D keypoints.
    """

    pose: Pose
    keypoints: Keypoints
    placement: Placement
    given: GivenPose | None = None


class Assembly(NamedTuple):
    """A person's initial 3D pose and 2D keypoints, as `assemble_pose` returns them.

    `fit` and `jumps` are intermediate results, from which `check_estimates` judges whether the
    input is plausible.

    Attributes:
        pose: The 3D pose of the 14 body joints. Outlier frames are listed in `pose.missing`.
        keypoints: The 2D keypoints in px of the frames. They have the confidence 0 in outlier
            frames.
        fit: The pose and the keypoints before the outlier frames were marked.
        jumps: The frames in which the keypoints change their position impossibly fast.
    """

    pose: Pose
    keypoints: Keypoints
    fit: PoseFit
    jumps: Jumps


def assemble_pose(person: People, poses: People | None, header: FramesHeader) -> Assembly:
    """Build the initial 3D pose sequence of one person from their 2D keypoints and 3D estimates.

    Both are converted to flowpose's 14-joint skeleton (METRO_14). Gaps in the pose are
    interpolated, the pose is translated so that it projects onto the 2D joints, and outlier frames
    are marked. This function does not judge whether the input is plausible: pass its result to
    `check_estimates` before using it.

    Args:
        person: The 2D keypoints of one person, with at most one row for each frame.
        poses: The 3D poses of the same person. If None, flowpose's lifting network predicts the 3D
            pose from the keypoints.
        header: The metadata of the processed frames: their numbers, crop and camera intrinsics.

    Returns:
        The pose in m, the keypoints in px of the frames, and intermediate results for
        `check_estimates`.

    Raises:
        InputError: None of the processed frames has keypoints, none has a 3D pose, or one of the 14
            joints is missing from all 3D poses.
    """
    check_any_frame(person, header)
    fit = _fit_given_pose(person, poses, header) if poses else _lift_keypoints(person, header)
    pose, keypoints, given = fit.pose, fit.keypoints, fit.given
    if given and given.rows.needs_lifting:
        estimated_2d = mask_points(given.joints_2d, pose.estimated[:, None])
        keypoints = _fill_empty_frames(keypoints, estimated_2d)
    jumps = find_jumps(keypoints.detected_joints(), header, person)
    if jumps.is_bad.any():
        keypoints = keypoints.without_frames(jumps.is_bad)
    return Assembly(_mark_bad_frames(pose, given.jumps if given else jumps), keypoints, fit, jumps)


def make_empty_estimates(n_frames: int) -> tuple[Pose, Keypoints]:
    """Create a placeholder pose and placeholder keypoints for a sequence without any person.

    Args:
        n_frames: The length of the sequence.

    Returns:
        A pose whose joints are NaN and whose frames are all `missing`, and keypoints with the
        confidence 0.
    """
    joints = np.full((n_frames, len(METRO_14), 3), np.nan)
    pose = Pose(joints, joints[:, 0], joints[..., :2], missing=tuple(range(n_frames)))
    return pose, Keypoints(joints[..., :2], np.zeros(joints.shape[:2]))


def _fit_given_pose(person: People, poses: People, header: FramesHeader) -> PoseFit:
    """Position an estimated 3D pose in camera coordinates, so that it projects onto the 2D joints.

    `poses` is the output of a 3D pose estimator. The target of the fit is that estimator's own 2D
    joints. If it provides none, the target is the detected keypoints in `person`. A pose in world
    coordinates is first rotated into the camera's axes.
    """
    poses, camera = select_pose_rows(poses, header), PinholeCamera.from_header(header)
    check_any_frame(poses, header)
    given_3d, missing = resample_joints(poses, header)
    own_2d, weak_camera = resample_projection(poses, header, given_3d)
    keypoints = select_keypoints(person, header)
    targets, source = keypoints, f"{poses.source} and {person.source}"
    if own_2d is not None:
        targets, source = Keypoints(own_2d, is_finite(own_2d).astype(np.float32)), poses.source

    joints_3d = given_3d
    if poses.axes == "world":
        # This import is slow, and the poses of flowpose's tracker do not need it.
        from flowpose.geometry.orientation import solve_rotation

        rotation = solve_rotation(given_3d, targets.detected_joints(), camera)
        joints_3d = given_3d @ rotation.as_matrix().T
    placement = fit_root_translation(joints_3d, targets, header, source)
    pose = Pose(
        joints_3d,
        placement.translation,
        camera.project(joints_3d + placement.translation[:, None]),
        missing=tuple(np.flatnonzero(missing).tolist()),
        traits=EstimateTraits(
            poses.axes == "crop", poses.needs_lifting, has_unstated_axes=poses.axes == "unstated"
        ),
    )
    if weak_camera:
        # The paper's method starts from METRO's own projection, so it replaces the pinhole one.
        paper = PaperVariables(weak_camera if header.video.aspect == 1 else None)
        traits = replace(pose.traits, n_after_end=int((header.index > poses.frames.max()).sum()))
        pose = replace(pose, joints_2d=targets.detected_joints(), paper=paper, traits=traits)

    # The checks prefer the estimator's own 2D joints. The projection reveals less, because the pose
    # can be translated onto the keypoints of any person.
    own_2d = pose.joints_2d if own_2d is None else own_2d
    px_per_m = np.where(placement.is_failed, np.nan, pose.px_per_m)
    jumps = find_jumps(mask_points(own_2d, ~missing[:, None]), header, poses, px_per_m)
    # METRO's camera is a part of its estimate, so a jump of that camera is the estimator's failure.
    is_steady = find_steady_poses(given_3d, jumps.is_bad & (not weak_camera), missing, header.time)
    if is_steady.any():
        steady_frames = tuple(np.flatnonzero(is_steady).tolist())
        pose = replace(pose, traits=replace(pose.traits, steady_frames=steady_frames))
        if targets is keypoints or poses.source == person.source:
            keypoints = keypoints.without_frames(is_steady)
    return PoseFit(pose, keypoints, placement, GivenPose(poses, given_3d, own_2d, jumps, is_steady))


def _mark_bad_frames(pose: Pose, jumps: Jumps) -> Pose:
    """Return a copy of a pose sequence in which frames with impossibly large jumps are flagged.

    These frames are added to `pose.missing`, the list of frames without a valid estimate. Their
    joint positions stay unchanged, so that an evaluation still counts their errors.
    """
    bad_frames = tuple(np.flatnonzero(jumps.is_bad).tolist())
    missing = tuple(sorted({*pose.missing, *bad_frames}))
    return replace(pose, missing=missing, traits=replace(pose.traits, bad_frames=bad_frames))


def _fill_empty_frames(keypoints: Keypoints, pose_2d: Joints2D) -> Keypoints:
    """Fill the frames in which a keypoint detector found nothing with a 3D estimator's 2D joints.

    Without this, the 3D pose that is later lifted from the keypoints would freeze during such gaps.
    The filled keypoints get the confidence 0.5. Only joints that the detector has found in at least
    one other frame are filled.
    """
    is_detected = keypoints.confidence > 0
    is_filled = ~is_detected.any(1, keepdims=True) & is_detected.any(0) & is_finite(pose_2d)
    joints_2d, confidence = keypoints.joints_2d.copy(), keypoints.confidence.copy()
    joints_2d[is_filled], confidence[is_filled] = pose_2d[is_filled], _FILLED_CONFIDENCE
    raw = keypoints.raw_confidence
    raw = None if raw is None else np.where(is_filled, confidence, raw)
    return replace(keypoints, joints_2d=joints_2d, confidence=confidence, raw_confidence=raw)


def _lift_keypoints(person: People, header: FramesHeader) -> PoseFit:
    """Predict a person's 3D pose from their 2D keypoints alone, and place it before the camera.

    flowpose's lifting network predicts the pose after gaps in the keypoints have been interpolated.
    Joints that are never detected are NaN in the result.
    """
    # PoseTrack's neck, head and hips are not quite METRO's, but there is nothing better here.
    names = tuple(name.removesuffix("_posetrack") for name in person.skeleton.joints)
    person = replace(person, skeleton=replace(person.skeleton, joints=names))
    points, confidence = select_points(person, header, METRO_AND_NOSE, person.confidence)
    detected = confidence > 0
    with_confidence = np.where(detected[..., None], np.dstack([points, confidence]), 0)

    keypoints, camera = select_keypoints(person, header), PinholeCamera.from_header(header)
    joints_2d = fill_gaps(keypoints.detected_joints(), header.time)
    targets = Keypoints(joints_2d, is_finite(joints_2d).astype(float))

    def lift(shot: range) -> Joints3D:
        rows = slice(shot.start, shot.stop)
        points, own_camera, time = joints_2d[rows], camera.select_frames(rows), header.time[rows]
        lifted = lift_pose(points, targets.confidence[rows], own_camera, time)
        return turn_from_crop_camera(lifted, points, own_camera, time)

    # The network looks at neighbouring frames, which must not be those of another shot.
    joints_3d = np.concatenate([lift(shot) for shot in header.split_at_cuts()])
    placement = fit_root_translation(joints_3d, targets, header, person.source)
    pose = Pose(
        mask_points(joints_3d, targets.confidence > 0),
        placement.translation,
        joints_2d,
        missing=tuple(np.flatnonzero(~keypoints.confidence.any(1)).tolist()),
        traits=EstimateTraits(needs_lifting=True),
        paper=PaperVariables(keypoints=with_confidence.astype(np.float32)),
    )
    return PoseFit(pose, keypoints, placement)
