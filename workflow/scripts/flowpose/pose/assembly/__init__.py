"""Assembling the pose and the keypoints of a sequence from the estimates of any reader.

Readers return rows as their files have them: with any skeleton, in px of the video, and perhaps of
several people. This module selects the used frames and the person, converts to METRO_14 and px of
the frames, fills gaps, solves for the root translation, and checks that the result is plausible.
"""

import logging
from dataclasses import replace
from itertools import compress

import numpy as np
from jaxtyping import Float

from flowpose.arrays import (
    FrameMask,
    Indices,
    Joints2D,
    Joints3D,
    Points2D,
    Values,
    Vectors,
    Weights,
)
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import Samples, Series, fill_gaps, resample_linear
from flowpose.geometry.skeletons import (
    HEAD,
    HEAD_ABOVE_NECK,
    METRO_14,
    METRO_AND_NOSE,
    NECK,
    WITH_FEET,
    Skeleton,
    convert_confidence,
    convert_joints,
)
from flowpose.geometry.vectors import is_finite, mask_points, norm, root_relative
from flowpose.geometry.weak_perspective import Crop, WeakCamera
from flowpose.pose.plausibility import check_one_person, check_shape, check_size
from flowpose.types.estimates import (
    FRAME_COUNT_TOLERANCE,
    Detections,
    Estimates,
    Joints,
    align_to_video,
    count_usable_frames,
    detect_numbering,
)
from flowpose.types.pose import Keypoints, Pose

# With at least this many keypoints in a frame, it is an error if no root translation fits them.
_MIN_KEYPOINTS_FOR_TRANSLATION = 7
# If the person is smaller, the keypoints have another unit, or optical flow is useless.
_MIN_PERSON_SIZE_PX = 16
# If a smaller fraction of the joints lies inside the frames, the crop probably misses the person.
_MIN_INSIDE_FRACTION = 0.5
# Poses in camera coordinates may be rotated by up to 20 degrees against their keypoints. A larger
# rotation than this means that they have other axes.
_MAX_CAMERA_ROTATION_DEG = 30
# This many evenly spaced frames are enough to fit that rotation.
_ROTATION_FIT_FRAMES = 60
# The typical error of a keypoint, as a fraction of the standard deviation of all keypoints.
_KEYPOINT_SIGMA_FRACTION = 0.05
# Estimates that cover a smaller fraction of the frames are probably of another sequence.
_MIN_COVERED_FRACTION = 0.5
# So are keypoints that are farther from the pose, as a fraction of the person's size.
_MAX_DISTANCE_FRACTION = 0.2
# The confidence of MediaPipe's 2D joints where they stand in for another tool's keypoints.
_FILLED_CONFIDENCE = 0.5

_log = logging.getLogger(__name__)


def assemble_pose(
    joints: Joints | None, detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Make the first estimate of the pose, and the keypoints, for the frames that are used.

    Args:
        joints: The 3D joints from a reader. If None, they are lifted from the detections.
        detections: The 2D keypoints from a reader. Of several people, the one nearest to `joints`
            is used.
        header: The frames that are used, and their crop.
        camera: The camera of these frames.

    Returns:
        The pose, with its gaps interpolated, and the keypoints in px of the frames.

    Raises:
        InputError: The estimates are of another video or person, or are not plausible, or several
            people cannot be told apart.
    """
    used, video = header.frame_range, header.video
    joints = joints and align_to_video(detect_numbering(joints, used, video), video)
    is_guessed = detections.numbering == "either"
    detections = align_to_video(detect_numbering(detections, used, video), video)
    for estimates in filter(None, (joints, detections)):
        _check_length(estimates, header)
    if is_guessed:
        _warn_of_unclear_numbering(detections, header)
    if joints is None:
        pose, keypoints = _assemble_from_2d(detections, header, camera)
    else:
        pose, keypoints = _assemble_from_3d(joints, detections, header, camera)
    check_one_person(keypoints.detected_joints(), header, detections)
    if keypoints.feet is None:
        return replace(pose, confidence=keypoints.pose_confidence()), keypoints
    # Only here, so that the paper's method does not depend on our model of the feet.
    from flowpose.pose.feet import add_feet

    return add_feet(pose, keypoints, camera, header.time), keypoints


def make_empty_estimates(n_frames: int) -> tuple[Pose, Keypoints]:
    """Make the pose and the keypoints of a sequence in which nobody was found.

    Args:
        n_frames: The number of frames that are used.

    Returns:
        A pose without an estimate in any frame, and keypoints with the confidence 0.
    """
    joints = np.full((n_frames, len(METRO_14), 3), np.nan)
    pose = Pose(joints, joints[:, 0], joints[..., :2], missing=tuple(range(n_frames)))
    return pose, Keypoints(joints[..., :2], np.zeros(joints.shape[:2]))


def convert_detections_to_video(detections: Detections, header: FramesHeader) -> Detections:
    """Convert detections to the px and the frame numbers of the video.

    Args:
        detections: From a reader, with any numbering of the frames.
        header: The frames that are used.

    Returns:
        The detections, with the `numbering` "video".

    Raises:
        InputError: The detections are of another video.
    """
    detections = detect_numbering(detections, header.frame_range, header.video)
    detections = align_to_video(detections, header.video)
    if detections.numbering == "video":
        return detections
    detections = detections.select_rows(detections.frames < len(header.index))
    return replace(detections, frames=header.index[detections.frames], numbering="video")


def _assemble_from_3d(
    joints: Joints, detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Position an estimator's 3D joints in front of the camera, and select their keypoints."""
    resampled, missing = _resample_joints(joints, header)
    joints_3d = resampled.points
    if joints.is_external:
        check_size(joints_3d, joints.source)

    # Some estimators tell where their joints are in the video: directly, or through a camera.
    joints_in_video = resampled.joints_2d
    weak_camera = None
    if resampled.camera is not None:
        joints_in_video = resampled.camera.project(joints_3d)
        if header.video.aspect == 1:
            weak_camera = _convert_weak_camera(resampled.camera, header.crop)
    keypoints = _select_keypoints(detections, header, joints_in_video)

    # The pose is fitted to these 2D joints of its own if it has any, or else to the keypoints.
    if joints_in_video is None:
        targets = keypoints.detected_joints()
        weights = keypoints.confidence
    else:
        if weak_camera is None:
            targets = header.crop.to_frame(joints_in_video)
        else:
            targets = weak_camera.project(joints_3d)
        weights = is_finite(targets).astype(np.float32)
    # Estimators that see only a crop always have the camera's axes.
    if joints.camera is None and not joints.in_crop_camera:
        joints_3d = _rotate_to_camera_axes(joints_3d, targets, camera, joints.source)
    if joints.camera is None and joints.is_external:
        check_shape(joints_3d, targets, header, joints.source)
    sources = f"{joints.source} and {detections.source}"
    translation = _fit_root_translation(
        joints_3d, targets, weights, camera, header, where=sources, strict=joints.is_external
    )

    # The paper refines METRO's own projection, so that one is kept.
    if joints.camera is None:
        joints_2d = camera.project(joints_3d + translation[:, None])
    else:
        joints_2d = targets
    pose = Pose(
        joints_3d,
        translation,
        joints_2d,
        missing=tuple(np.flatnonzero(missing).tolist()),
        in_crop_camera=joints.in_crop_camera,
        needs_lifting=joints.needs_lifting,
        weak_camera=weak_camera,
    )
    if joints.is_external:
        _check_in_frames(pose, header, joints.source)
    # The projection is a weaker test, because some translation fits the keypoints of any person.
    del targets
    px_per_m = pose.px_per_m
    own_2d = joints_2d if joints_in_video is None else header.crop.to_frame(joints_in_video)
    check_one_person(mask_points(own_2d, ~missing[:, None]), header, joints, px_per_m)
    if joints.is_external or detections.is_external:
        _check_same_person(keypoints, own_2d, detections.source)
    # Our own tracks have keypoints wherever they have a pose.
    if joints.needs_lifting and detections.is_external:
        keypoints = _fill_empty_frames(keypoints, mask_points(own_2d, ~missing[:, None]))
    return pose, keypoints


def _fill_empty_frames(keypoints: Keypoints, pose_2d: Joints2D) -> Keypoints:
    """Put the pose's own 2D joints (px) into frames without keypoints, for the lifting network."""
    is_detected = keypoints.confidence > 0
    is_filled = ~is_detected.any(1, keepdims=True) & is_detected.any(0) & is_finite(pose_2d)
    joints_2d, confidence = keypoints.joints_2d.copy(), keypoints.confidence.copy()
    joints_2d[is_filled], confidence[is_filled] = pose_2d[is_filled], _FILLED_CONFIDENCE
    return replace(keypoints, joints_2d=joints_2d, confidence=confidence)


def _assemble_from_2d(
    detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Lift keypoints to a pose. Gaps are interpolated; joints that are never detected are NaN."""
    # Only here, so that the estimates of other tools do not depend on our network.
    from flowpose.pose.lifting import lift_pose

    # PoseTrack's neck, head and hips are not quite METRO's, but there is nothing better here.
    names = tuple(name.removesuffix("_posetrack") for name in detections.skeleton.joints)
    detections = replace(detections, skeleton=replace(detections.skeleton, joints=names))
    points, confidence = _select_person(detections, header, None, METRO_AND_NOSE)
    detected = confidence > 0
    with_confidence = np.where(detected[..., None], np.dstack([points, confidence]), 0)

    keypoints = _select_keypoints(detections, header, None)
    joints_2d = fill_gaps(keypoints.detected_joints(), header.time)
    weights = is_finite(joints_2d).astype(float)
    joints_3d = lift_pose(joints_2d, weights, camera, header.time)
    source = detections.source
    pose = Pose(
        mask_points(joints_3d, weights > 0),
        _fit_root_translation(
            joints_3d,
            joints_2d,
            weights,
            camera,
            header,
            where=source,
            strict=detections.is_external,
        ),
        joints_2d,
        missing=tuple(np.flatnonzero(~detected.any(1)).tolist()),
        in_crop_camera=True,
        needs_lifting=True,
        keypoints_with_confidence=with_confidence.astype(np.float32),
    )
    if detections.is_external:
        _check_in_frames(pose, header, source)
    return pose, keypoints


def _resample_joints(joints: Joints, header: FramesHeader) -> tuple[Joints, FrameMask]:
    """Make METRO_14 joints with a row for each used frame, and tell which rows are interpolated."""
    n_frames = len(header.index)
    source = joints.source
    check((np.diff(joints.frames) > 0).all(), source, "the numbers of the frames do not increase")
    used_index = _index_in_used_frames(joints.frames, joints, header)
    is_used = used_index >= 0
    points = np.full((n_frames, len(METRO_14), 3), np.nan, joints.points.dtype)
    points[used_index[is_used]] = convert_joints(joints.points[is_used], joints.skeleton, METRO_14)
    if np.isnan(points[:, HEAD]).all():
        _log.warning("%s: no head, it is placed above the neck", source)
        points[:, HEAD] = points[:, NECK] + HEAD_ABOVE_NECK * root_relative(points)[:, NECK]

    has_joint = np.any(is_finite(points), axis=0)
    missing = ~(is_finite(points[:, has_joint]).all(1) & np.isin(range(n_frames), used_index))
    _check_coverage(joints, n_frames - int(missing.sum()), n_frames)
    if missing_frames := header.index[missing].tolist():
        message = "%s: no estimate in %d of %d frames, which are interpolated and not scored: %s"
        # For an own video, the summary says so.
        level = logging.WARNING if joints.is_external else logging.INFO
        _log.log(level, message, source, len(missing_frames), n_frames, missing_frames)
    absent = list(compress(METRO_14.joints, ~has_joint))
    check(not absent, source, f"all 14 joints are needed, but {absent} are not known")

    def resample(values: Samples) -> Series:
        return resample_linear(values[is_used], header.time[used_index[is_used]], header.time)

    joints_2d = joints.joints_2d
    if joints_2d is not None:
        joints_2d = convert_joints(resample(joints_2d), joints.skeleton, METRO_14)
    camera = joints.camera
    if camera is not None:
        crop = Crop(resample(camera.crop.scale), resample(camera.crop.start), camera.crop.size)
        camera = WeakCamera(resample(camera.parameters), crop)
    points = fill_gaps(points, header.time)
    return Joints(source, header.index, METRO_14, points, joints_2d, camera), missing


def _select_keypoints(
    detections: Detections, header: FramesHeader, pose_2d: Joints2D | None
) -> Keypoints:
    """Select the keypoints and feet of the person nearest to a pose (px of the video)."""
    points, confidence = _select_person(detections, header, pose_2d, WITH_FEET)
    _check_coverage(detections, int((confidence > 0).any(1).sum()), len(header.index))
    n = len(METRO_14)
    feet = np.dstack([points[:, n:], confidence[:, n:]]) if confidence[:, n:].any() else None
    return Keypoints(points[:, :n], confidence[:, :n], feet)


def _select_person(
    detections: Detections, header: FramesHeader, pose_2d: Joints2D | None, skeleton: Skeleton
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Select the detection nearest to a pose (px of the video) in each used frame.

    Without a pose, there must be only one person.

    Returns:
        The joints of `skeleton` in px of the frames, and their confidence.
    """
    n_frames = len(header.index)
    points = convert_joints(detections.points, detections.skeleton, skeleton)
    confidence = np.where(detections.detected, detections.confidence, 0)
    confidence = convert_confidence(confidence, detections.skeleton, skeleton)
    detected = confidence > 0
    # The first joints of the skeleton are those that the pose has, too.
    main_joints = mask_points(points, detected)[:, : len(METRO_14)]
    frames = _count_frames_from_zero(detections, header, main_joints, pose_2d)
    used_index = _index_in_used_frames(frames, detections, header)
    rows = np.flatnonzero((used_index >= 0) & detected.any(1))
    if pose_2d is not None:
        # Undetected joints count as far away, so that a fragment does not win.
        poses = pose_2d[used_index[rows]]
        max_distance = _MAX_DISTANCE_FRACTION * _measure_person_size(poses)[:, None]
        distances = np.fmin(norm(main_joints[rows] - poses), max_distance)
        rows = rows[np.argsort(distances.mean(1), kind="stable")]
    # The rows are sorted by distance, so the first row of each frame is the nearest person.
    covered, first, n_people = np.unique(used_index[rows], return_index=True, return_counts=True)
    crowded = header.index[covered[n_people > 1]].tolist()
    check(
        pose_2d is not None or not crowded,
        detections.source,
        f"several people in frames {crowded[:3]}, and the pose does not show whose it is",
        "give detections of one person, or a pose estimate with a camera",
    )
    selected_points = np.full((n_frames, len(skeleton), 2), np.nan, points.dtype)
    selected_points[covered] = points[rows[first]]
    selected_confidence = np.zeros((n_frames, len(skeleton)), confidence.dtype)
    selected_confidence[covered] = confidence[rows[first]]
    return header.crop.to_frame(selected_points), selected_confidence


def _count_frames_from_zero(
    detections: Detections,
    header: FramesHeader,
    points: Float[np.ndarray, "n 14 2"],
    pose_2d: Joints2D | None,
) -> Indices:
    """Shift the frame numbers of a detector that counts from 1. In doubt, the pose decides."""
    frames, n_used = detections.frames, len(header.index)
    if detections.numbering == "video" or not len(frames) or frames.min() < 1:
        return frames
    if pose_2d is None:
        n_usable = count_usable_frames(header.frame_range, header.video)
        return frames - 1 if frames.max() in (n_used, n_usable) else frames

    def median_distance(frames: Indices) -> float:
        in_range = frames < n_used
        distances = norm(points[in_range] - pose_2d[frames[in_range]])
        return float(np.nanmedian(distances)) if np.isfinite(distances).any() else np.inf

    from_zero, from_one = median_distance(frames), median_distance(frames - 1)
    message = "%s: median distance from the pose %.1f px if frames count from 0, %.1f px if from 1"
    _log.info(message, detections.source, from_zero, from_one)
    return frames - 1 if from_one < from_zero else frames


def _index_in_used_frames(frames: Indices, estimates: Estimates, header: FramesHeader) -> Indices:
    """Find the index of each frame among the used frames; -1 if it is not used."""
    used = header.index if estimates.numbering == "video" else np.arange(len(header.index))
    return np.where(np.isin(frames, used), np.searchsorted(used, frames), -1)


def _rotate_to_camera_axes(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, where: str
) -> Joints3D:
    """Rotate joints (m) with other axes, such as z up, so that they project to `joints_2d` (px)."""
    # This import takes longer than all the rest for MediaPipe's poses, which do not need it.
    from scipy.optimize import least_squares
    from scipy.spatial.transform import Rotation

    frames = np.unique(np.linspace(0, len(joints_3d) - 1, _ROTATION_FIT_FRAMES).astype(int))
    joints = joints_3d[frames]
    targets = joints_2d[frames]
    camera = camera.select_frames(frames)
    valid = is_finite(targets) & is_finite(joints)
    target_rays = camera.unproject(targets)

    def compute_residuals(rotvec: Float[np.ndarray, "3"], initial: Rotation) -> Values:
        """Compute the reprojection errors, in normalised image coordinates."""
        rotated = joints @ (Rotation.from_rotvec(rotvec) * initial).as_matrix().T
        translation = solve_translation(rotated, targets, valid, camera)
        # A pose that fits only behind the camera gets no translation, and so large errors.
        rays = camera.unproject(camera.project(rotated + np.nan_to_num(translation)[:, None]))
        return np.where(valid[..., None], rays - target_rays, 0).ravel()

    # Start from the best of the 24 rotations that permute or invert axes: the octahedral group.
    initial = min(
        Rotation.create_group("O"),
        key=lambda rotation: np.abs(compute_residuals(np.zeros(3), rotation)).sum(),
    )
    # The robust loss ignores single wrong frames.
    sigma = _KEYPOINT_SIGMA_FRACTION * np.nanstd(target_rays)
    fit = least_squares(
        compute_residuals, np.zeros(3), loss="soft_l1", f_scale=sigma, args=[initial]
    )
    rotation = Rotation.from_rotvec(fit.x) * initial
    angle = np.degrees(rotation.magnitude())
    if angle < _MAX_CAMERA_ROTATION_DEG:
        return joints_3d
    _log.warning("%s: other axes than the camera's, rotated by %.0f degrees", where, angle)
    return joints_3d @ rotation.as_matrix().T


def _fit_root_translation(
    joints_3d: Joints3D,
    joints_2d: Joints2D,
    weights: Weights,
    camera: PinholeCamera,
    header: FramesHeader,
    *,
    where: str,
    strict: bool,
) -> Vectors:
    """Solve for the root translation. It is interpolated where it fails, unless `strict`."""
    translation = solve_translation(joints_3d, joints_2d, weights, camera)
    solved = np.isfinite(translation).all(1)
    failed = header.index[~solved & ((weights > 0).sum(1) >= _MIN_KEYPOINTS_FOR_TRANSLATION)]
    problem = "no position in front of the camera shows the pose where its joints were detected"
    if len(failed):
        problem += f" in frame {failed[0]}"
    check(
        solved.any() and not (strict and len(failed)),
        where,
        problem,
        "are they of the same person?",
    )
    if not solved.all():
        _log.warning("%s: too few joints, position interpolated: %s", where, header.index[~solved])
    return resample_linear(translation[solved], header.time[solved], header.time)


def _convert_weak_camera(camera: WeakCamera, transform: CropTransform | TrackingCrop) -> WeakCamera:
    """Convert a weak-perspective camera from px of the video to px of the frames."""
    crop = camera.crop
    transforms = [transform.at(t) for t in range(len(crop.scale))]
    # The scale in x is used for y, too. The error is below half a pixel.
    scale = np.array([transform.scale[0] for transform in transforms])
    # Where the video's pixel (0, 0) is in each frame.
    offset = (0.5 - np.array([transform.box[:2] for transform in transforms])) * scale[
        :, None
    ] - 0.5
    crop_scale = crop.scale / scale
    crop = Crop(crop_scale, crop.start + offset * crop_scale[:, None], crop.size)
    return WeakCamera(camera.parameters, crop)


def _measure_person_size(points: Float[np.ndarray, "*n 14 2"]) -> Float[np.ndarray, "*n"]:
    """Measure the diagonal of the bounding box of the finite joints, px."""
    return norm(np.nanmax(points, axis=-2) - np.nanmin(points, axis=-2))


def _check_in_frames(pose: Pose, header: FramesHeader, where: str) -> None:
    """Raise an InputError if the pose is only a few px large, or mostly outside the frames."""
    joints_2d = pose.joints_2d
    size = np.array(header.crop.size)
    frames = f"frames of {size[0]} x {size[1]} px"
    person_px = float(np.median(_measure_person_size(joints_2d)))
    check(
        person_px >= _MIN_PERSON_SIZE_PX,
        where,
        f"the person is {person_px:.1f} px large in {frames}, less than {_MIN_PERSON_SIZE_PX} px",
        "are joints in the image given in px of the video, and not as fractions of it?",
    )
    # The video may show only the upper body, so up to half of the joints may be outside it.
    in_video = header.crop.to_video(joints_2d)
    n_in_video = ((in_video >= 0) & (in_video < header.video.size)).all(-1).sum()
    n_expected = max(n_in_video, is_finite(joints_2d).sum() / 2)
    inside = float(((joints_2d >= 0) & (joints_2d <= size - 1)).all(-1).sum() / n_expected)
    check(
        inside >= _MIN_INSIDE_FRACTION,
        where,
        f"{inside:.0%} of the joints lie in the {frames}, less than {_MIN_INSIDE_FRACTION:.0%}",
        "does the sequence's crop miss the person?",
    )


def _check_same_person(keypoints: Keypoints, pose_2d: Joints2D, where: str) -> None:
    """Raise an InputError if the keypoints are far from the pose in the image."""
    distances = norm(keypoints.detected_joints() - pose_2d)
    has_keypoints = np.isfinite(distances).any(1)
    mean_distances = np.nanmean(distances[has_keypoints], axis=1)
    # Each frame's own size would not do, because a frame with a single joint has none.
    person_px = np.median(_measure_person_size(pose_2d[has_keypoints]))
    fraction = float(np.median(mean_distances) / person_px)
    check(
        fraction < _MAX_DISTANCE_FRACTION,
        where,
        f"the distance between detections and pose is {fraction:.1f} times the person's size",
        "are they of another sequence or person? For MediaPipe, the key person selects one",
    )


def _check_length(estimates: Estimates, header: FramesHeader) -> None:
    """Raise an InputError if estimates of the used frames have another step, or warn of an end."""
    n_frames = estimates.length
    # Files with only the frames in which somebody was found may end early.
    may_end_early = estimates.n_frames is None
    if estimates.numbering == "used":
        # A file may go on after the last frame that is used, to the end of the video.
        n_used, n_usable = len(header.index), count_usable_frames(header.frame_range, header.video)
        check(
            any(abs(n_frames - n) <= FRAME_COUNT_TOLERANCE for n in (n_used, n_usable))
            or (may_end_early and (n_frames < n_used or n_usable / 2 <= n_frames < n_usable)),
            estimates.source,
            f"estimates of {n_frames} frames, but {n_used} are used"
            + (f" of {n_usable} with this step" if n_usable > n_used else ""),
            "are they of another video, or do frames.first and frames.step differ from theirs?"
            + (" If they have every frame, set numbering: video" if may_end_early else ""),
        )
    elif not may_end_early and n_frames + FRAME_COUNT_TOLERANCE <= header.index[-1]:
        # Only a folder with a file for each frame gets here. Its tool may have been stopped.
        _log.warning(
            "%s: the files end at frame %d, but the video has %d frames. They are taken to be its "
            "first frames. If they are of a later part, number them like the frames of the video",
            estimates.source,
            n_frames - 1,
            header.video.n_frames,
        )


def _warn_of_unclear_numbering(detections: Detections, header: FramesHeader) -> None:
    """Warn if a file that is taken to have the used frames may as well have all, and end early."""
    used, n_frames = header.frame_range, detections.length
    if detections.numbering == "video" or (used.start, used.step) == (0, 1):
        return
    ends = len(used), count_usable_frames(used, header.video)
    is_complete = any(abs(n_frames - end) <= FRAME_COUNT_TOLERANCE for end in ends)
    if not is_complete or n_frames >= header.video.n_frames - FRAME_COUNT_TOLERANCE:
        _log.warning(
            "%s: its %d frames are taken to be those that are used, and not all frames of the "
            "video. Set the key numbering of this file to used, or else to video",
            detections.source,
            n_frames,
        )


def _check_coverage(estimates: Estimates, n_covered: int, n_used: int) -> None:
    """Raise an InputError, or warn, if there are estimates in too few frames."""
    # Somebody whom flowpose has tracked may be away for most of the time.
    if n_covered >= (_MIN_COVERED_FRACTION * n_used if estimates.is_external else 1):
        return
    problem = f"estimates in {n_covered} of the {n_used} frames that are used, fewer than half"
    remedy = "are they of another sequence? If not, use their part: frames.start and frames.end"
    # Keypoints with the video's own frame numbers cannot be of the wrong frames.
    is_certain = isinstance(estimates, Detections) and estimates.numbering == "video"
    check(is_certain and n_covered, estimates.source, problem, remedy)
    _log.warning("%s: %s (%s)", estimates.source, problem, remedy)
