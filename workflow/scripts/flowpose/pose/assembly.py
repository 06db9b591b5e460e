"""Turning the estimates that any reader returns into the pose and keypoints of a sequence."""

import logging
from dataclasses import replace

import numpy as np

from flowpose.arrays import Joints2D, Joints3D, Values, Vectors, Weights
from flowpose.errors import check
from flowpose.pose.camera import Camera, place
from flowpose.pose.estimates import Detections, Joints, in_pixels, in_video
from flowpose.pose.feet import with_feet
from flowpose.pose.gaps import interpolated
from flowpose.pose.lifting import lifted
from flowpose.pose.plausibility import check_one_person, check_shape, check_size
from flowpose.pose.pose_file import Keypoints, Pose
from flowpose.pose.selection import (
    FARTHEST,
    check_video,
    detections_of_one_person,
    joints_in_used_frames,
    person_size,
)
from flowpose.pose.skeletons import METRO_14, METRO_AND_NOSE, WITH_FEET
from flowpose.pose.weak_perspective import Crop, WeakCamera
from flowpose.video.frames_file import FollowingView, FramesHeader, View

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

_log = logging.getLogger(__name__)


def assemble_estimates(
    joints: Joints | None, detections: Detections, header: FramesHeader, camera: Camera
) -> tuple[Pose, Keypoints]:
    """The pose and the keypoints of the frames that are used, as METRO_14 in px of these frames.

    Gaps in the 3D joints are interpolated, and their frames are marked as missing. If several
    people were detected, the one nearest to the pose is used; frames without detections get
    confidence 0. The pose is placed in front of the camera so that it fits the estimator's own 2D
    joints, or else the detections.

    Args:
        joints: None: a network estimates them from the detections, which must be of one person.
        camera: of the video, in px of the frames.

    Raises:
        InputError: the estimates are of another video, other frames or another person; several
            people cannot be told apart; or the joints are not those of a person in m, or mirrored
            (`plausibility`).
    """
    n_frames, pictures = header.video.n_frames, header.video.pictures
    detections = in_pixels(in_video(detections, n_frames, pictures), header.video.size)
    if joints is not None:
        joints = in_video(joints, n_frames, pictures)
        check_video(joints, header)
    check_video(detections, header)
    if joints is None:
        pose, keypoints = _from_2d(detections, header, camera)
    else:
        pose, keypoints = _from_3d(joints, detections, header, camera)
    check_one_person(keypoints.known(), header, detections)
    return with_feet(pose, keypoints, camera, header.time), keypoints


def _from_3d(
    joints: Joints, detections: Detections, header: FramesHeader, camera: Camera
) -> tuple[Pose, Keypoints]:
    used, points, weak_camera, picture = joints_in_used_frames(joints, header)
    missing = tuple(sorted(set(range(len(points))) - set(used)))
    check_size(points, joints.source)
    if weak_camera is not None:
        picture = weak_camera.project(points)
        square = header.video.aspect == 1
        weak_camera = _in_frames(weak_camera, header.view) if square else None
    keypoints = _keypoints(detections, header, picture)
    seen, sure = keypoints.known(), keypoints.confidence
    if picture is not None:
        seen = header.view.to_frame(picture) if weak_camera is None else weak_camera.project(points)
        sure = np.isfinite(seen).all(-1).astype(float)
    # Estimators that see a crop always have the camera's axes.
    if joints.camera is None and not joints.of_crop:
        points = _in_camera_axes(points, seen, camera, joints.source)
    if joints.camera is None:
        check_shape(points, seen, header, joints.source)
    origin = _placed(points, seen, sure, camera, header, f"{joints.source} and {detections.source}")
    # METRO's own projection is what the paper refines.
    joints_2d = camera.project(points + origin[:, None]) if joints.camera is None else seen
    pose = Pose(
        points,
        origin,
        joints_2d,
        missing,
        of_crop=joints.of_crop,
        rough_depth=joints.rough_depth,
        weak_camera=weak_camera,
    )
    _check_picture(pose, header, joints.source)
    # `picture` is preferred to the projection, because any person can be placed somewhere.
    estimated = pose.joints_2d if picture is None else header.view.to_frame(picture)
    there = np.where(pose.estimated[:, None, None], estimated, np.nan)
    check_one_person(there, header, joints, pose.px_per_m)
    _check_person(keypoints, estimated, detections.source)
    return pose, keypoints


def _from_2d(
    detections: Detections, header: FramesHeader, camera: Camera
) -> tuple[Pose, Keypoints]:
    """Joints that were not detected in a frame are interpolated; those that never were are NaN."""
    # PoseTrack's neck, head and hips are not quite METRO's, but here they are all there is.
    joints = tuple(joint.removesuffix("_posetrack") for joint in detections.skeleton.joints)
    detections = replace(detections, skeleton=replace(detections.skeleton, joints=joints))
    points, confidence = detections_of_one_person(detections, header, None, METRO_AND_NOSE)
    found = confidence > 0
    scored = np.where(found[..., None], np.dstack([points, confidence]), 0).astype(np.float32)
    keypoints = _keypoints(detections, header, None)
    filled = np.full_like(keypoints.joints_2d, np.nan)
    for joint in np.flatnonzero(found[:, : len(METRO_14)].any(0)):
        there = np.flatnonzero(found[:, joint])
        filled[:, joint] = interpolated(points[there, joint], there.tolist(), header)
    missing = tuple(np.flatnonzero(~found.any(1)).tolist())
    known = np.isfinite(filled).all(-1)
    joints_3d = lifted(filled, known.astype(float), camera, header.time)
    origin = _placed(joints_3d, filled, known.astype(float), camera, header, detections.source)
    joints_3d = np.where(known[..., None], joints_3d, np.nan)
    pose = Pose(
        joints_3d, origin, filled, missing, of_crop=True, rough_depth=True, scored_2d=scored
    )
    _check_picture(pose, header, detections.source)
    return pose, keypoints


def _keypoints(detections: Detections, header: FramesHeader, near: Joints2D | None) -> Keypoints:
    """The joints and feet of the person nearest to `near` (video px)."""
    points, confidence = detections_of_one_person(detections, header, near, WITH_FEET)
    n = len(METRO_14)
    feet = np.dstack([points[:, n:], confidence[:, n:]]) if confidence[:, n:].any() else None
    return Keypoints(points[:, :n], confidence[:, :n], feet)


def _in_camera_axes(points: Joints3D, seen: Joints2D, camera: Camera, where: str) -> Joints3D:
    """Turn joints (m) with other axes, so that the camera sees them where they were seen (px)."""
    # Imported here, because this takes longer than all else for MediaPipe's poses.
    from scipy.optimize import least_squares
    from scipy.spatial.transform import Rotation

    some = np.unique(np.linspace(0, len(points) - 1, _MOST_FRAMES).astype(int))
    joints, seen, camera = points[some], seen[some], Camera(camera.focal[some], camera.centre[some])
    known = np.isfinite(seen).all(-1) & np.isfinite(joints).all(-1)
    rays = camera.rays(seen)

    def off(turn: Rotation) -> Values:
        """How far the placed joints are from where they were seen, as angles."""
        turned = turn.apply(joints.reshape(-1, 3)).reshape(joints.shape)
        origin = place(turned, seen, known.astype(float), camera)
        # A pose that can only be placed behind the camera is wrong everywhere.
        found = camera.rays(camera.project(turned + np.nan_to_num(origin)[:, None]))
        return np.where(known[..., None], found - rays, 0).ravel()

    # The search starts from the best of all rotations that exchange or invert axes.
    start = min(Rotation.create_group("O"), key=lambda turn: float(np.abs(off(turn)).sum()))
    # The soft loss ignores single wrong frames. Its unit is the usual error of a joint.
    found = least_squares(
        lambda vector: off(Rotation.from_rotvec(vector) * start),
        np.zeros(3),
        loss="soft_l1",
        f_scale=0.05 * float(np.nanstd(rays)),
    )
    turn = Rotation.from_rotvec(found.x) * start
    if (angle := np.degrees(turn.magnitude())) < _OTHER_AXES_DEG:
        return points
    _log.warning("%s: other axes than the camera's, turned by %.0f degrees", where, angle)
    return turn.apply(points.reshape(-1, 3)).reshape(points.shape)


def _placed(
    points: Joints3D,
    seen: Joints2D,
    sure: Weights,
    camera: Camera,
    header: FramesHeader,
    where: str,
) -> Vectors:
    """Where the joints' origin is in front of the camera, m; interpolated where unknown."""
    origin = place(points, seen, sure, camera)
    fits = np.isfinite(origin).all(1)
    unfit = header.index[~fits & ((sure > 0).sum(1) >= _ENOUGH_JOINTS)]
    known = np.flatnonzero(fits).tolist()
    check(
        known and not len(unfit),
        where,
        "no place in front of the camera shows the pose where its joints were detected"
        + (f" in frame {unfit[0]}" if len(unfit) else ""),
        "are they of the same person?",
    )
    if len(known) < len(points):
        _log.warning("%s: too few joints, place interpolated: %s", where, header.index[~fits])
    return interpolated(origin[fits], known, header)


def _in_frames(camera: WeakCamera, view: View | FollowingView) -> WeakCamera:
    """Convert cameras from px of the video to px of the frames, if the video has square px.

    The scale in x is used for both axes; the error in y is less than half a px.
    """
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
    extent = float(np.median(person_size(projected)))
    check(
        extent >= _LEAST_SIZE_PX,
        where,
        f"the person is {extent:.1f} px large in {frames}, at least {_LEAST_SIZE_PX} px are needed",
        "are joints in the image given in px of the video, and not as fractions of it?",
    )
    known = np.isfinite(projected).all(-1)
    # The video may show only the upper body. Up to half of the joints may be outside of it.
    in_video = header.view.to_video(projected)
    filmed = max(((in_video >= 0) & (in_video < header.video.size)).all(-1).sum(), known.sum() / 2)
    inside = float(((projected >= 0) & (projected <= size - 1)).all(-1).sum() / filmed)
    check(
        inside >= _LEAST_INSIDE,
        where,
        f"{inside:.0%} of the joints lie in the {frames}, at least {_LEAST_INSIDE:.0%} are needed",
        "does the sequence's crop miss the person?",
    )


def _check_person(keypoints: Keypoints, estimated: Joints2D, where: str) -> None:
    """Raise an InputError if the detections are far from the pose in the image."""
    distances = np.linalg.norm(keypoints.joints_2d - estimated, axis=-1)
    found = (keypoints.confidence > 0) & np.isfinite(distances)
    seen = found.any(1)
    means = [frame[known].mean() for frame, known in zip(distances[seen], found[seen], strict=True)]
    # The median size, because a frame with a single joint has none.
    typical = float(np.median(means) / np.median(person_size(estimated[seen])))
    check(
        typical < FARTHEST,
        where,
        f"the distance between detections and pose is {typical:.1f} times the person's size",
        "are they of another sequence or person? For MediaPipe, the key person selects the person",
    )
