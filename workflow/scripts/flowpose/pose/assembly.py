"""Turning the estimates that any reader returns into the pose and keypoints of a sequence."""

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
from flowpose.pose.feet import add_feet
from flowpose.pose.lifting import lift_pose
from flowpose.pose.plausibility import check_one_person, check_shape, check_size
from flowpose.types.estimates import (
    FRAME_COUNT_TOLERANCE,
    Detections,
    Estimates,
    Joints,
    align_to_video,
)
from flowpose.types.pose import Keypoints, Pose

# With at least this many joints, it is an error if the person cannot be placed.
_ENOUGH_JOINTS = 7
# If the person is smaller than this, px, the joints have another unit, or optical flow is useless.
_LEAST_SIZE_PX = 16
# If a smaller part of the joints is in the frames, the crop probably misses the person.
_LEAST_INSIDE = 0.5
# Estimates in the camera's axes may be turned by up to 20 degrees from what is seen.
_OTHER_AXES_DEG = 30
# This many frames, evenly chosen, show the axes.
_MOST_FRAMES = 60
# Estimates that cover a smaller part of the frames are probably of another sequence.
_LEAST_PART = 0.5
# Detections that are farther from the pose than this, in sizes of the person, are probably of
# another sequence, too.
_FARTHEST = 0.2

_log = logging.getLogger(__name__)


def assemble_estimates(
    joints: Joints | None, detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """The pose and the keypoints in the frames that are used.

    Gaps in the pose are interpolated. Of several detected people, the one nearest to the pose is
    used. Without `joints`, a network estimates them. Raises an InputError if the estimates are of
    another video or person, are not plausible, or if several people cannot be told apart.
    """
    joints = joints and align_to_video(joints, header.video)
    detections = align_to_video(detections, header.video)
    for estimates in filter(None, (joints, detections)):
        _check_length(estimates, header)
    if joints is None:
        pose, keypoints = _from_2d(detections, header, camera)
    else:
        pose, keypoints = _from_3d(joints, detections, header, camera)
    check_one_person(keypoints.detected_joints(), header, detections)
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


def _from_3d(
    joints: Joints, detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    used, missing = _joints_in_used_frames(joints, header)
    points, picture, weak_camera = used.points, used.joints_2d, used.camera
    if joints.is_external:
        check_size(points, joints.source)
    if weak_camera is not None:
        picture = weak_camera.project(points)
        square = header.video.aspect == 1
        weak_camera = _in_frames(weak_camera, header.view) if square else None
    keypoints = _keypoints(detections, header, picture)
    seen, sure = keypoints.detected_joints(), keypoints.confidence
    if picture is not None:
        seen = header.view.to_frame(picture) if weak_camera is None else weak_camera.project(points)
        sure = is_finite(seen).astype(float)
    # Estimators that see a crop always have the camera's axes.
    if joints.camera is None and not joints.in_crop_camera:
        points = _in_camera_axes(points, seen, camera, joints.source)
    if joints.camera is None and joints.is_external:
        check_shape(points, seen, header, joints.source)
    where = f"{joints.source} and {detections.source}"
    origin = _placed(solve_translation(points, seen, sure, camera), sure, header, where)
    # METRO's own projection is what the paper refines.
    joints_2d = camera.project(points + origin[:, None]) if joints.camera is None else seen
    pose = Pose(points, origin, joints_2d, tuple(np.flatnonzero(missing).tolist()))
    pose = replace(pose, in_crop_camera=joints.in_crop_camera, needs_lifting=joints.needs_lifting)
    _check_picture(pose, header, joints.source)
    # `picture` is preferred to the projection, because any person can be placed somewhere.
    estimated = pose.joints_2d if picture is None else header.view.to_frame(picture)
    check_one_person(mask_points(estimated, ~missing[:, None]), header, joints, pose.px_per_m)
    _check_person(keypoints, estimated, detections.source)
    return replace(pose, weak_camera=weak_camera), keypoints


def _from_2d(
    detections: Detections, header: FramesHeader, camera: PinholeCamera
) -> tuple[Pose, Keypoints]:
    """Joints that were not detected in a frame are interpolated; those that never were are NaN."""
    # PoseTrack's neck, head and hips are not quite METRO's, but here they are all there is.
    joints = tuple(joint.removesuffix("_posetrack") for joint in detections.skeleton.joints)
    detections = replace(detections, skeleton=replace(detections.skeleton, joints=joints))
    points, confidence = detections_of_one_person(detections, header, None, METRO_AND_NOSE)
    found = confidence > 0
    scored = np.where(found[..., None], np.dstack([points, confidence]), 0).astype(np.float32)
    keypoints = _keypoints(detections, header, None)
    filled = fill_gaps(keypoints.detected_joints(), header.time)
    missing = tuple(np.flatnonzero(~found.any(1)).tolist())
    known = is_finite(filled).astype(float)
    joints_3d = lift_pose(filled, known, camera, header.time)
    origin = _placed(
        solve_translation(joints_3d, filled, known, camera), known, header, detections.source
    )
    pose = Pose(
        mask_points(joints_3d, known > 0),
        origin,
        filled,
        missing,
        in_crop_camera=True,
        needs_lifting=True,
    )
    _check_picture(pose, header, detections.source)
    return replace(pose, keypoints_with_confidence=scored), keypoints


def _keypoints(detections: Detections, header: FramesHeader, near: Joints2D | None) -> Keypoints:
    """The joints and feet of the person nearest to `near` (video px)."""
    points, confidence = detections_of_one_person(detections, header, near, WITH_FEET)
    n = len(METRO_14)
    feet = np.dstack([points[:, n:], confidence[:, n:]]) if confidence[:, n:].any() else None
    return Keypoints(points[:, :n], confidence[:, :n], feet)


def _in_camera_axes(
    points: Joints3D, seen: Joints2D, camera: PinholeCamera, where: str
) -> Joints3D:
    """Turn joints (m) with other axes, so that the camera sees them where they were seen (px)."""
    # Imported here, because this takes longer than all else for MediaPipe's poses.
    from scipy.optimize import least_squares
    from scipy.spatial.transform import Rotation

    some = np.unique(np.linspace(0, len(points) - 1, _MOST_FRAMES).astype(int))
    joints, seen, camera = points[some], seen[some], camera.select_frames(some)
    known = is_finite(seen) & is_finite(joints)
    rays = camera.unproject(seen)

    def off(further: Float[np.ndarray, "3"], start: Rotation) -> Values:
        """How far the placed joints are from where they were seen, as angles."""
        turned = joints @ (Rotation.from_rotvec(further) * start).as_matrix().T
        origin = solve_translation(turned, seen, known, camera)
        # A pose that can only be placed behind the camera is wrong everywhere.
        found = camera.unproject(camera.project(turned + np.nan_to_num(origin)[:, None]))
        return np.where(known[..., None], found - rays, 0).ravel()

    # The search starts from the best of all rotations that exchange or invert axes.
    start = min(Rotation.create_group("O"), key=lambda turn: np.abs(off(np.zeros(3), turn)).sum())
    # The soft loss ignores single wrong frames. Its unit is the usual error of a joint.
    usual = 0.05 * np.nanstd(rays)
    found = least_squares(off, np.zeros(3), loss="soft_l1", f_scale=usual, args=[start])
    turn = Rotation.from_rotvec(found.x) * start
    if (angle := np.degrees(turn.magnitude())) < _OTHER_AXES_DEG:
        return points
    _log.warning("%s: other axes than the camera's, turned by %.0f degrees", where, angle)
    return points @ turn.as_matrix().T


def _placed(origin: Vectors, sure: Weights, header: FramesHeader, where: str) -> Vectors:
    """Interpolate where `solve_translation` has found no origin, if too few joints were detected there."""
    fits = np.isfinite(origin).all(1)
    unfit = header.index[~fits & ((sure > 0).sum(1) >= _ENOUGH_JOINTS)]
    problem = "no place in front of the camera shows the pose where its joints were detected"
    problem += f" in frame {unfit[0]}" if len(unfit) else ""
    check(fits.any() and not len(unfit), where, problem, "are they of the same person?")
    if not fits.all():
        _log.warning("%s: too few joints, place interpolated: %s", where, header.index[~fits])
    return resample_linear(origin[fits], header.time[fits], header.time)


def _in_frames(camera: WeakCamera, view: CropTransform | TrackingCrop) -> WeakCamera:
    """Cameras in px of the frames. The scale in x is used for y, too, which is within half a px."""
    crop = camera.crop
    views = [view.at(t) for t in range(len(crop.scale))]
    scale = np.array([view.scale[0] for view in views])
    middle = (0.5 - np.array([view.crop[:2] for view in views])) * scale[:, None] - 0.5
    crop_scale = crop.scale / scale
    crop = Crop(crop_scale, crop.start + middle * crop_scale[:, None], crop.size)
    return WeakCamera(camera.parameters, crop)


def _check_picture(pose: Pose, header: FramesHeader, where: str) -> None:
    """Raise an InputError if the pose is only a few px large, or mostly outside the frames."""
    projected, size = pose.joints_2d, np.array(header.view.size)
    frames = f"frames of {size[0]} x {size[1]} px"
    extent = float(np.median(_person_size(projected)))
    problem = f"the person is {extent:.1f} px large in {frames}, less than {_LEAST_SIZE_PX} px"
    remedy = "are joints in the image given in px of the video, and not as fractions of it?"
    check(extent >= _LEAST_SIZE_PX, where, problem, remedy)
    known = is_finite(projected)
    # The video may show only the upper body. Up to half of the joints may be outside of it.
    shown = header.view.to_video(projected)
    filmed = max(((shown >= 0) & (shown < header.video.size)).all(-1).sum(), known.sum() / 2)
    inside = float(((projected >= 0) & (projected <= size - 1)).all(-1).sum() / filmed)
    problem = f"{inside:.0%} of the joints lie in the {frames}, less than {_LEAST_INSIDE:.0%}"
    check(inside >= _LEAST_INSIDE, where, problem, "does the sequence's crop miss the person?")


def _check_person(keypoints: Keypoints, estimated: Joints2D, where: str) -> None:
    """Raise an InputError if the detections are far from the pose in the image."""
    distances = norm(keypoints.detected_joints() - estimated)
    seen = np.isfinite(distances).any(1)
    means = np.nanmean(distances[seen], axis=1)
    # The median size, because a frame with a single joint has none.
    typical = float(np.median(means) / np.median(_person_size(estimated[seen])))
    problem = f"the distance between detections and pose is {typical:.1f} times the person's size"
    remedy = "are they of another sequence or person? For MediaPipe, the key person selects one"
    check(typical < _FARTHEST, where, problem, remedy)


def _check_length(estimates: Estimates, header: FramesHeader) -> None:
    """Raise an InputError if estimates do not have the frames that are used."""
    n, used, last = estimates.length, len(header.index), header.index[-1]
    # Files with only the frames in which somebody was found may end early.
    where, may_end_early = estimates.source, estimates.n_frames is None
    if estimates.numbering == "used":
        fits = abs(n - used) <= FRAME_COUNT_TOLERANCE or (may_end_early and n < used)
        remedy = "are they of another video, or do frames.first and frames.step differ from theirs?"
        check(fits, where, f"estimates of {n} frames, but {used} are used", remedy)
    elif not may_end_early:
        problem = f"estimates of {n} frames, but frame {last} of the video is used"
        remedy = "are they of another video, or of a part of it? Then use that part: frames.end"
        check(n + FRAME_COUNT_TOLERANCE > last, where, problem, remedy)


def convert_detections_to_video(detections: Detections, header: FramesHeader) -> Detections:
    """Detections in px of the video, with its frame numbers, however the file numbers them."""
    detections = align_to_video(detections, header.video)
    if detections.numbering == "video":
        return detections
    detections = detections.select_rows(detections.frames < len(header.index))
    return replace(detections, frames=header.index[detections.frames], numbering="video")


def _joints_in_used_frames(joints: Joints, header: FramesHeader) -> tuple[Joints, FrameMask]:
    """METRO_14 joints with a row for each frame that is used; and which rows are interpolated."""
    n, where, picture, camera = len(header.index), joints.source, joints.joints_2d, joints.camera
    check((np.diff(joints.frames) > 0).all(), where, "the numbers of the frames do not increase")
    places = _places(joints.frames, joints, header)
    rows, points = places >= 0, np.full((n, len(METRO_14), 3), np.nan, joints.points.dtype)
    points[places[rows]] = convert_joints(joints.points[rows], joints.skeleton, METRO_14)
    if np.isnan(points[:, HEAD]).all():
        _log.warning("%s: no head, it is placed above the neck", where)
        points[:, HEAD] = points[:, NECK] + HEAD_ABOVE_NECK * root_relative(points)[:, NECK]
    ever = np.any(is_finite(points), axis=0)
    missing = ~(is_finite(points[:, ever]).all(1) & np.isin(range(n), places))
    _check_part(joints, n - int(missing.sum()), n)
    if absent := header.index[missing].tolist():
        problem = "%s: no estimate in %d of %d frames, which are interpolated and not scored: %s"
        _log.warning(problem, where, len(absent), n, absent)
    lacking = list(compress(METRO_14.joints, ~ever))
    check(not lacking, where, f"all 14 joints are needed, but {lacking} are not known")

    def filled(values: Samples) -> Series:
        return resample_linear(values[rows], header.time[places[rows]], header.time)

    if picture is not None:
        picture = convert_joints(filled(picture), joints.skeleton, METRO_14)
    if camera is not None:
        crop = Crop(filled(camera.crop.scale), filled(camera.crop.start), camera.crop.size)
        camera = WeakCamera(filled(camera.parameters), crop)
    points = fill_gaps(points, header.time)
    return Joints(where, header.index, METRO_14, points, picture, camera), missing


def detections_of_one_person(
    detections: Detections, header: FramesHeader, near: Joints2D | None, skeleton: Skeleton
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Joints, px of the frames, and confidences of the person nearest to `near` (video px)."""
    points = convert_joints(detections.points, detections.skeleton, skeleton)
    confidence = np.where(detections.detected, detections.confidence, 0)
    confidence = convert_confidence(confidence, detections.skeleton, skeleton)
    found, n = confidence > 0, len(header.index)
    # The joints that the pose has, too.
    body = mask_points(points, found)[:, : len(METRO_14)]
    places = _places(_from_zero(detections, n, body, near), detections, header)
    rows = np.flatnonzero((places >= 0) & found.any(1))
    if near is not None:
        # Missing joints count as far away.
        poses = near[places[rows]]
        distances = np.fmin(norm(body[rows] - poses), _FARTHEST * _person_size(poses)[:, None])
        rows = rows[np.argsort(distances.mean(1), kind="stable")]
    seen, nearest, n_people = np.unique(places[rows], return_index=True, return_counts=True)
    _check_part(detections, len(seen), n)
    crowded = header.index[seen[n_people > 1]].tolist()
    problem = f"several people in frames {crowded[:3]}, and the pose does not show whose it is"
    remedy = "give detections of one person, or a pose estimate with a camera"
    check(near is not None or not crowded, detections.source, problem, remedy)
    joints_2d = np.full((n, len(skeleton), 2), np.nan, points.dtype)
    joints_2d[seen] = points[rows[nearest]]
    sure = np.zeros((n, len(skeleton)), confidence.dtype)
    sure[seen] = confidence[rows[nearest]]
    return header.view.to_frame(joints_2d), sure


def _from_zero(
    detections: Detections, n_used: int, points: Float[np.ndarray, "n 14 2"], near: Joints2D | None
) -> Indices:
    """The detections' frames from 0. Some detectors count from 1; if in doubt, the pose decides."""
    frames = detections.frames
    if detections.numbering == "video" or not len(frames) or frames.min() < 1:
        return frames
    if near is None:
        return frames - 1 if frames.max() == n_used else frames

    def distance(frames: Indices) -> float:
        there = frames < n_used
        off = norm(points[there] - near[frames[there]])
        return float(np.nanmedian(off)) if np.isfinite(off).any() else np.inf

    from_zero, from_one = distance(frames), distance(frames - 1)
    message = "%s: median distance from the pose %.1f px if frames count from 0, %.1f px if from 1"
    _log.info(message, detections.source, from_zero, from_one)
    return frames - 1 if from_one < from_zero else frames


def _person_size(points: Float[np.ndarray, "*n 14 2"]) -> Float[np.ndarray, "*n"]:
    """The diagonal of the bounding box of the known joints, px."""
    return norm(np.nanmax(points, axis=-2) - np.nanmin(points, axis=-2))


def _places(frames: Indices, estimates: Estimates, header: FramesHeader) -> Indices:
    """The position of each row's frame among the frames that are used; -1: not used."""
    used = header.index if estimates.numbering == "video" else np.arange(len(header.index))
    return np.where(np.isin(frames, used), np.searchsorted(used, frames), -1)


def _check_part(estimates: Estimates, n_known: int, n_used: int) -> None:
    """Raise an InputError if there are estimates in too few frames."""
    problem = f"estimates in {n_known} of the {n_used} frames that are used, fewer than half"
    remedy = "are they of another sequence? If not, use their part: frames.start and frames.end"
    check(n_known >= _LEAST_PART * n_used, estimates.source, problem, remedy)
