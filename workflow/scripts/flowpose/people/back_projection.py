"""Converting a pose in image coordinates, such as MotionBERT's or MMPose's, to a pose in m.

The x and y of such a pose are the person's projection, with an unknown scale and origin. Its z is
the depth, in the unit that x and y have at the hips. The keypoints from which it was lifted give
the frames, the scale and the origin. No file tells the person's size, so an adult's is assumed.
"""

from dataclasses import replace
from itertools import pairwise

import numpy as np
from jaxtyping import Int

from flowpose.arrays import Indices, Joints2D, Joints3D, Pixels, Values
from flowpose.errors import check
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import LIMBS, METRO_14, convert_joints
from flowpose.geometry.vectors import (
    is_finite,
    mask_points,
    measure_person_size,
    norm,
    normalize,
    root_relative,
)
from flowpose.people.plausibility import ADULT_LIMB_M
from flowpose.types.estimates import Detections, Joints, align_to_video

# A pose in px has the scale 1. Otherwise, its unit is about half of the person or of the image.
_MAX_SCALE_OF_PX = 4
# If the keypoints of a larger fraction of the frames show several people, the pose mixes them up.
_MAX_CROWDED_FRACTION = 0.5
# Fewer keypoints than this do not show whether a pose is that of their person.
_MIN_KEYPOINTS_TO_MATCH = 4
# A pose is of somebody else if the median distance from the keypoints is larger than this fraction
# of the person's size.
_MAX_MISFIT = 0.1
# In a crowd, it is also of somebody else if that distance is this many times the usual one.
_MAX_MISFIT_RATIO = 3
# The usual distance counts as at least this, because even exact keypoints are rounded.
_MIN_USUAL_MISFIT = 0.005


def back_project(joints: Joints, detections: Detections, video: VideoInfo) -> Joints:
    """Convert a pose in image coordinates to m, and find its frames.

    Args:
        joints: A pose that is `in_image`, with a row for each detected person of `detections`.
        detections: The keypoints from which it was lifted, in px and frame numbers of the video.

    Returns:
        The METRO_14 joints in m, relative to the hips and in the camera's axes, and in px of the
        video. Frames with several people are left out.

    Raises:
        InputError: The pose was not lifted from these keypoints, or is of several people.
    """
    where = f"{joints.source} and {detections.source}"
    detections = detections.select_rows(np.flatnonzero(detections.detected.any(1)))
    rows = _match_rows(joints, detections, where)
    keypoints = mask_points(detections.points, detections.detected)
    keypoints = convert_joints(keypoints, detections.skeleton, METRO_14)
    # A scale needs two keypoints.
    rows = rows[is_finite(keypoints[rows]).sum(1) >= 2]
    check(len(rows), where, "no frame has keypoints of the body", "are they from another video?")
    points = convert_joints(joints.points[rows], joints.skeleton, METRO_14)

    scale = float(np.median(_fit_scales(points[..., :2], keypoints[rows])))
    check(scale > 0, where, "the pose does not fit the keypoints", "was it lifted from them?")
    origin = _fit_origins(scale * points[..., :2], keypoints[rows])
    pixels = scale * points[..., :2] + origin
    # The network takes the origin of its input for the centre of the image. Only a pose that was
    # converted to px afterwards has another origin.
    centre = get_principal_point(video) if scale < _MAX_SCALE_OF_PX else origin
    points = _place_on_rays(pixels, scale * root_relative(points), centre, video)
    return _scale_to_adult(joints, detections.frames[rows], points, pixels)


def back_project_boxes(joints: Joints, detections: Detections, video: VideoInfo) -> Joints:
    """Select the poses of the person whose keypoints are given, and convert them to m.

    Args:
        joints: Poses that are `in_boxes`, relative to the hips.
        detections: The keypoints of one person, in px and frame numbers of the video.

    Returns:
        The joints as `back_project` returns them. Frames in which no pose fits are left out.

    Raises:
        InputError: The poses are of another video or person.
    """
    joints = align_to_video(joints, video)
    keypoints = mask_points(detections.points, detections.detected)
    keypoints = convert_joints(keypoints, detections.skeleton, METRO_14)
    usable = np.flatnonzero(is_finite(keypoints).sum(1) >= _MIN_KEYPOINTS_TO_MATCH)
    usable = usable[np.argsort(detections.frames[usable])]
    has_keypoints = np.isin(joints.frames, detections.frames[usable])
    has_keypoints &= is_finite(joints.points).all(1)
    frames = joints.frames[has_keypoints]
    keypoints = keypoints[usable[np.searchsorted(detections.frames[usable], frames)]]
    points = convert_joints(joints.points[has_keypoints], joints.skeleton, METRO_14)

    scales = _fit_scales(points[..., :2], keypoints)
    points = scales[:, None, None] * points
    origins = _fit_origins(points[..., :2], keypoints)
    pixels = points[..., :2] + origins
    sizes = measure_person_size(keypoints).clip(min=1)
    misfits = np.nanmedian(norm(pixels - keypoints), axis=1) / sizes
    rows = np.flatnonzero((scales > 0) & (misfits < _MAX_MISFIT))
    check(
        len(rows) > len(np.unique(frames)) / 2,
        f"{joints.source} and {detections.source}",
        "the pose does not fit the keypoints",
        "are they of the same video and person?",
    )
    if len(np.unique(frames)) < len(frames):
        shapes = points[rows] / sizes[rows, None, None]
        rows = rows[_follow_pose(frames[rows], shapes, misfits[rows])]
    # The network saw the person near the centre of its image, so its z points at the person.
    points = _place_on_rays(pixels[rows], points[rows], origins[rows], video)
    return _scale_to_adult(joints, frames[rows], points, pixels[rows])


def _follow_pose(frames: Indices, shapes: Joints3D, misfits: Values) -> Int[np.ndarray, "chosen"]:
    """Choose one of several poses in each frame, by the Viterbi algorithm.

    People who do the same look alike in the image, but differ in depth. So the chosen poses should
    fit the keypoints, and change little in 3D.

    Args:
        frames: The frame number of each of n rows.
        shapes: Their joints relative to the hips, in sizes of the person, shape (n, 14, 3).
        misfits: Their distance from the keypoints, in the same unit.

    Returns:
        The chosen rows, in the order of their frames. A frame is left out if even its best pose
        fits much worse than usual: the person is then missing in it.
    """
    order = np.argsort(frames, kind="stable")
    by_frame = np.split(order, np.flatnonzero(np.diff(frames[order])) + 1)
    usual_misfit = np.median([misfits[rows].min() for rows in by_frame])
    fits = misfits < _MAX_MISFIT_RATIO * max(usual_misfit, _MIN_USUAL_MISFIT)
    by_frame = [rows[fits[rows]] for rows in by_frame if fits[rows].any()]

    costs, best_before = misfits[by_frame[0]], []
    for before, rows in pairwise(by_frame):
        paths = costs + norm(shapes[rows, None] - shapes[before]).mean(-1)
        best_before.append(paths.argmin(1))
        costs = paths.min(1) + misfits[rows]
    choices = [costs.argmin()]
    for best in reversed(best_before):
        choices.append(best[choices[-1]])
    return np.array([rows[n] for rows, n in zip(by_frame, choices[::-1], strict=True)])


def _scale_to_adult(joints: Joints, frames: Indices, points: Joints3D, pixels: Joints2D) -> Joints:
    """Replace the rows of `joints` by points of any scale, which get an adult's size in m."""
    limb_length = norm(np.diff(points[:, LIMBS], axis=2)).mean((1, 2, 3))
    return replace(
        joints,
        frames=frames,
        skeleton=METRO_14,
        points=root_relative(points) * (ADULT_LIMB_M / limb_length)[:, None, None],
        joints_2d=pixels,
        in_image=False,
        in_boxes=False,
    )


def _match_rows(joints: Joints, detections: Detections, where: str) -> Indices:
    """Find the rows that are the only ones of a frame of the video, in the order of the frames."""
    frames = detections.frames
    check(
        len(joints.points) == len(frames),
        where,
        f"{len(joints.points)} poses, but {len(frames)} detections",
        "give the keypoints that were lifted; after MotionBERT's --focus N, add idx: N to them",
    )
    unique, rows, n_people = np.unique(frames, return_index=True, return_counts=True)
    is_crowded = n_people > 1
    check(
        is_crowded.sum() <= _MAX_CROWDED_FRACTION * len(unique),
        where,
        f"several people in {is_crowded.sum()} of {len(unique)} frames",
        "run AlphaPose with --pose_track and MotionBERT with --focus N; give the keypoints idx: N",
    )
    return np.asarray(rows[~is_crowded & (unique >= 0)])


def _fit_scales(points: Joints2D, keypoints: Joints2D) -> Values:
    """Fit `keypoints = scale * points + origin` in each frame, and return the px per unit."""
    points = mask_points(points, is_finite(keypoints))
    centred = points - np.nanmean(points, axis=1, keepdims=True)
    spread = np.maximum(np.nansum(centred**2, axis=(1, 2)), np.finfo(float).tiny)
    return np.asarray(np.nansum(centred * keypoints, axis=(1, 2)) / spread)


def _fit_origins(points: Joints2D, keypoints: Joints2D) -> Pixels:
    """Fit `keypoints = points + origin`, with a median that ignores wrong keypoints.

    Returns:
        The origin in px, shape (T, 1, 2). Each frame has its own, because some networks subtract
        the position of the hips.
    """
    return np.asarray(np.nanmedian(keypoints - points, axis=1, keepdims=True))


def _place_on_rays(
    pixels: Joints2D, offsets_px: Joints3D, centre: Pixels, video: VideoInfo
) -> Joints3D:
    """Put each joint on the ray through its pixel.

    The z of `offsets_px` is the depth behind the hips, along the ray through the pixel `centre`.

    Returns:
        The joints in camera coordinates, in units of the depth of the hips.
    """
    focal = get_focal_length(video)

    def make_rays(pixels: np.ndarray) -> np.ndarray:
        return np.insert((pixels - get_principal_point(video)) / focal, 2, 1, axis=-1)

    rays, axis = make_rays(pixels), normalize(make_rays(centre))
    depth = 1 + offsets_px[..., 2] / focal.mean()
    return np.asarray(rays * (depth / np.vecdot(rays, axis))[..., None])
