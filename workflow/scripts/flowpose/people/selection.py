"""Selecting the joints and the keypoints of one person in the frames that are used."""

import logging
from dataclasses import replace
from itertools import compress

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import (
    FrameMask,
    Joints2D,
    Points2D,
    Size,
)
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import Samples, Series, fill_gaps, resample_linear
from flowpose.geometry.skeletons import (
    HEAD,
    HEAD_ABOVE_NECK,
    METRO_14,
    NECK,
    WITH_FEET,
    Skeleton,
    convert_confidence,
    convert_joints,
)
from flowpose.geometry.vectors import (
    is_finite,
    mask_points,
    measure_person_size,
    norm,
    root_relative,
)
from flowpose.geometry.weak_perspective import Crop, WeakCamera
from flowpose.people.agreement import MAX_DISTANCE
from flowpose.people.checks import check_coverage
from flowpose.people.numbering import (
    count_frames_from_zero,
    index_in_used_frames,
)
from flowpose.types.estimates import (
    Detections,
    Joints,
)
from flowpose.types.pose import Keypoints

# A keypoint is at the edge of the image within this fraction of the person's size. A heatmap has
# about 64 cells along the person's box, and the peak of a joint beyond it is in the last two.
_EDGE_FRACTION = 0.03

_log = logging.getLogger(__name__)


def drop_joints_at_edge(joints: Joints, size: Size) -> Joints:
    """Make the 2D joints of another tool's pose NaN at the edge of a video of this size, px."""
    if joints.joints_2d is None or not joints.is_external:
        return joints
    at_edge = _is_at_edge(joints.joints_2d, size)
    return replace(joints, joints_2d=mask_points(joints.joints_2d, ~at_edge))


def _is_at_edge(points: Float[np.ndarray, "n K 2"], size: Size) -> Bool[np.ndarray, "n K"]:
    """Tell which points (px) are near an edge of the image, on either side of it.

    A detector with heatmaps cannot put a joint outside the image, so it puts it at the edge.
    """
    has_points = is_finite(points).any(1)
    margin = np.zeros(len(points))
    margin[has_points] = _EDGE_FRACTION * measure_person_size(points[has_points])
    distances = np.minimum(np.abs(points), np.abs(points - np.subtract(size, 1)))
    return np.asarray(distances.min(-1) < margin[:, None])


def resample_joints(joints: Joints, header: FramesHeader) -> tuple[Joints, FrameMask]:
    """Make METRO_14 joints with a row for each used frame, and tell which rows are interpolated."""
    n_frames = len(header.index)
    source = joints.source
    check((np.diff(joints.frames) > 0).all(), source, "the frame numbers do not increase")
    used_index = index_in_used_frames(joints.frames, joints, header)
    is_used = used_index >= 0
    points = np.full((n_frames, len(METRO_14), 3), np.nan, joints.points.dtype)
    points[used_index[is_used]] = convert_joints(joints.points[is_used], joints.skeleton, METRO_14)
    if np.isnan(points[:, HEAD]).all():
        _log.warning("%s: no head joint; placing it above the neck", source)
        points[:, HEAD] = points[:, NECK] + HEAD_ABOVE_NECK * root_relative(points)[:, NECK]

    has_joint = np.any(is_finite(points), axis=0)
    # Some tools put all joints on one point where they have found nobody.
    points[(points == points[:, :1]).all((1, 2))] = np.nan
    missing = ~(is_finite(points[:, has_joint]).all(1) & np.isin(range(n_frames), used_index))
    check_coverage(joints, n_frames - int(missing.sum()), n_frames)
    if missing_frames := header.index[missing].tolist():
        message = "%s: no estimate in %d of %d frames, which are interpolated: %s"
        # For an own video, the page says so.
        level = logging.WARNING if joints.is_external else logging.INFO
        _log.log(level, message, source, len(missing_frames), n_frames, missing_frames)
    absent = list(compress(METRO_14.joints, ~has_joint))
    check(not absent, source, f"all 14 joints are needed, but {absent} are missing")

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


def select_keypoints(
    detections: Detections, header: FramesHeader, pose_2d: Joints2D | None
) -> Keypoints:
    """Select the keypoints and feet of the person nearest to a pose (px of the video).

    Another tool's keypoints at the edge of the video get the confidence 0.
    """
    rows = _select_rows(detections, header, pose_2d, WITH_FEET)
    points, raw = _collect_rows(detections, rows, header, WITH_FEET)
    check_coverage(detections, int((raw > 0).any(1).sum()), len(header.index))
    confidence, n = raw, len(METRO_14)
    if detections.is_external:
        detected = mask_points(detections.points, detections.detected)
        scores = np.where(_is_at_edge(detected, header.video.size), 0, detections.confidence)
        _, confidence = _collect_rows(
            replace(detections, confidence=scores), rows, header, WITH_FEET
        )
    feet = np.dstack([points[:, n:], confidence[:, n:]]) if confidence[:, n:].any() else None
    raw_confidence = None if np.array_equal(raw, confidence) else raw[:, :n]
    return Keypoints(points[:, :n], confidence[:, :n], feet, raw_confidence)


def select_person(
    detections: Detections, header: FramesHeader, pose_2d: Joints2D | None, skeleton: Skeleton
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Select the detection nearest to a pose (px of the video) in each used frame.

    Without a pose, there must be only one person; `follow_person` selects one.

    Returns:
        The joints of `skeleton` in px of the frames, and their confidence.
    """
    rows = _select_rows(detections, header, pose_2d, skeleton)
    return _collect_rows(detections, rows, header, skeleton)


def _convert(
    detections: Detections, skeleton: Skeleton
) -> tuple[Float[np.ndarray, "n J 2"], Float[np.ndarray, "n J"]]:
    """Convert the points and the confidences of all rows to a skeleton."""
    confidence = np.where(detections.detected, detections.confidence, 0)
    return (
        convert_joints(detections.points, detections.skeleton, skeleton),
        convert_confidence(confidence, detections.skeleton, skeleton),
    )


def _select_rows(
    detections: Detections, header: FramesHeader, pose_2d: Joints2D | None, skeleton: Skeleton
) -> Int[np.ndarray, "T"]:
    """Find the row that is nearest to a pose in each used frame; -1 if there is none."""
    points, confidence = _convert(detections, skeleton)
    detected = confidence > 0
    # The first joints of the skeleton are those that the pose has, too.
    main_joints = mask_points(points, detected)[:, : len(METRO_14)]
    frames = count_frames_from_zero(detections, header, main_joints, pose_2d)
    used_index = index_in_used_frames(frames, detections, header)
    rows = np.flatnonzero((used_index >= 0) & detected.any(1))
    if pose_2d is not None:
        # Undetected joints count as far away, so that a fragment does not win.
        poses = pose_2d[used_index[rows]]
        max_distance = MAX_DISTANCE * measure_person_size(poses)[:, None]
        distances = np.fmin(norm(main_joints[rows] - poses), max_distance)
        rows = rows[np.argsort(distances.mean(1), kind="stable")]
    # The rows are sorted by distance, so the first row of each frame is the nearest person.
    covered, first = np.unique(used_index[rows], return_index=True)
    assert pose_2d is not None or len(covered) == len(rows)
    selected = np.full(len(header.index), -1)
    selected[covered] = rows[first]
    return selected


def _collect_rows(
    detections: Detections, rows: Int[np.ndarray, "T"], header: FramesHeader, skeleton: Skeleton
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Take a row for each used frame, in px of the frames. The row -1 has no joints."""
    points, confidence = _convert(detections.select_rows(rows[rows >= 0]), skeleton)
    all_points = np.full((len(rows), len(skeleton), 2), np.nan, points.dtype)
    all_confidence = np.zeros((len(rows), len(skeleton)), confidence.dtype)
    all_points[rows >= 0], all_confidence[rows >= 0] = points, confidence
    return header.crop.to_frame(all_points), all_confidence
