"""Convert one person's detections into arrays with one entry for each processed frame.

The input is a `People` table. It covers only the frames in which the person was found, and has the
pose estimator's own joints, in px of the original video. The outputs cover every frame that is
selected for processing, and have flowpose's standard joints, in px of the cropped and scaled
frames.
"""

import logging
from functools import partial
from itertools import compress

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Joints2D, Joints3D, Points2D
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps, resample_linear
from flowpose.geometry.skeletons import (
    HEAD,
    HEAD_ABOVE_NECK,
    METRO_14,
    NECK,
    WITH_FEET,
    Skeleton,
    convert_confidence,
    convert_joints,
    find_sources,
)
from flowpose.geometry.vectors import is_finite, mask_points, measure_person_size, root_relative
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.types.people import People
from flowpose.types.pose import Keypoints

# A keypoint counts as lying at the image's edge if it is nearer to it than this fraction of the
# person's size. A heatmap has about 64 cells along the person's box, and a joint outside the image
# peaks in the last two of them.
_EDGE_FRACTION = 0.03
FEW_FRAMES_REMEDY = (
    "are the estimates of another video? If not, select the frames that they cover with "
    "frames.start and frames.end, or with frames.first and frames.step"
)

_log = logging.getLogger(__name__)


def check_any_frame(people: People, header: FramesHeader) -> None:
    """Check that there is a pose estimate in at least one of the video frames that are processed.

    Args:
        people: The estimates, with one row for each person in each frame.
        header: The numbers of the video frames that are processed.

    Raises:
        InputError: All estimates are in other frames, or there are none.
    """
    problem = f"there are estimates in 0 of the {len(header.index)} frames selected for processing"
    check(np.isin(people.frames, header.index).any(), people.source, problem, FEW_FRAMES_REMEDY)


def select_keypoints(person: People, header: FramesHeader) -> Keypoints:
    """Extract one person's 2D keypoints of the body and the feet for each processed frame.

    Some detectors report a joint that is outside the image at the image's edge. For these
    (`person.clamped_to_image`), keypoints near the edge get the confidence 0. The detector's
    original values are kept in the result's `raw_confidence`.

    Args:
        person: A table of one person's detections, with at most one for each frame.
        header: The numbers and the crop of the T video frames that are processed.

    Returns:
        The 14 METRO_14 keypoints, and the feet if any were detected, in px of the cropped and
        scaled frames.
    """
    points, raw = select_points(person, header, WITH_FEET, person.confidence)
    inside = np.where(_is_at_edge(person), 0, person.confidence)
    _, confidence = select_points(person, header, WITH_FEET, inside)
    n = len(METRO_14)
    feet = np.dstack([points[:, n:], confidence[:, n:]]) if confidence[:, n:].any() else None
    raw_confidence = None if np.array_equal(raw, confidence) else raw[:, :n]
    return Keypoints(points[:, :n], confidence[:, :n], feet, raw_confidence)


def select_points(
    person: People, header: FramesHeader, skeleton: Skeleton, scores: Float[np.ndarray, "n K"]
) -> tuple[Points2D, Float[np.ndarray, "T J"]]:
    """Extract one person's 2D joints and confidences for each processed frame, in a given skeleton.

    Args:
        person: The person's n detections, one per frame, each with K joints.
        header: The numbers and the crop of the T video frames that are processed.
        skeleton: The skeleton to convert to, with J joints.
        scores: The confidence of each of the person's joints, shape (n, K).

    Returns:
        The joints in px of the cropped and scaled frames, shape (T, J, 2), and their scores, shape
        (T, J). Frames in which none of these joints is detected have NaN and the score 0.
    """
    converted = convert_confidence(scores, person.skeleton, skeleton)
    rows = np.isin(person.frames, header.index) & converted.any(1)
    used = np.searchsorted(header.index, person.frames[rows])
    points = np.full((len(header.index), len(skeleton), 2), np.nan, person.joints_2d.dtype)
    confidence = np.zeros(points.shape[:2], scores.dtype)
    points[used] = convert_joints(person.joints_2d[rows], person.skeleton, skeleton)
    confidence[used] = converted[rows]
    return header.crop.to_frame(points), confidence


def select_pose_rows(poses: People, header: FramesHeader) -> People:
    """Keep only those of a person's 3D poses that are in a processed frame and are not empty.

    A pose is empty if it has none of the 14 main joints (the skeleton METRO_14) in 3D. If the
    estimator also gives 2D joints, a pose with none of the 14 joints in 2D counts as empty, too.

    Args:
        poses: A table of one person's poses, with one row per frame.
        header: The numbers of the video frames that are processed.

    Returns:
        A copy with the remaining rows.
    """
    joints = [joint for ends in find_sources(poses.skeleton, METRO_14) for joint in ends]
    rows = np.isin(poses.frames, header.index) & is_finite(poses.joints_3d[:, joints]).any(1)
    if poses.confidence.any():
        rows &= poses.confidence[:, joints].any(1)
    return poses.select_rows(rows)


def resample_joints(poses: People, header: FramesHeader) -> tuple[Joints3D, FrameMask]:
    """Convert a person's 3D poses to the 14-joint skeleton METRO_14, and interpolate gaps.

    If the poses have no head joint, one is added above the neck, with a warning. A pose whose
    joints all lie on one point is treated as missing.

    Args:
        poses: A table of one person's poses, only in processed frames (see `select_pose_rows`).
        header: The numbers and times of the T video frames that are processed.

    Returns:
        The joints in m, shape (T, 14, 3), and the mask of the frames in which at least one joint
        had to be interpolated, shape (T,).

    Raises:
        InputError: One of the 14 joints is missing in all frames, or no frame has a pose.
    """
    points = np.full((len(header.index), len(METRO_14), 3), np.nan, poses.joints_3d.dtype)
    used = np.searchsorted(header.index, poses.frames)
    points[used] = convert_joints(poses.joints_3d, poses.skeleton, METRO_14)
    if np.isnan(points[:, HEAD]).all():
        _log.warning("%s: the pose has no head joint, so one is added above the neck", poses.source)
        points[:, HEAD] = points[:, NECK] + HEAD_ABOVE_NECK * root_relative(points)[:, NECK]
    absent = list(compress(METRO_14.joints, ~np.any(is_finite(points), axis=0)))
    problem = f"the pose needs all 14 main joints, but never has {absent}"
    check(not absent, poses.source, problem, "are they named differently, or NaN in all frames?")
    # Some tools put all joints on one point where they have found nobody.
    points[(points == points[:, :1]).all((1, 2))] = np.nan
    problem = "all joints lie on one point in every frame, so there are estimates in 0 frames"
    check(is_finite(points).any(), poses.source, problem, "has the estimator found nobody?")
    return fill_gaps(points, header.time), ~np.all(is_finite(points), axis=1)


def resample_projection(
    poses: People, header: FramesHeader, joints_3d: Joints3D
) -> tuple[Joints2D | None, WeakCamera | None]:
    """Get the image positions of a 3D pose's joints, as given by the tool that estimated the pose.

    If the tool provides a weak-perspective camera, as METRO does, `joints_3d` is projected with it.
    Otherwise, the 2D joints that the tool has stored are used. Frames without a pose are
    interpolated.

    Args:
        poses: A table of one person's poses, only in processed frames (see `select_pose_rows`).
        header: The numbers, times and crop of the T video frames that are processed.
        joints_3d: The interpolated METRO_14 joints of these poses, m, shape (T, 14, 3).

    Returns:
        The 2D joints in px of the cropped and scaled frames, shape (T, 14, 2), and the
        weak-perspective camera of each frame. Each is None if the estimator does not provide it.
    """
    times = header.time[np.searchsorted(header.index, poses.frames)]
    resample = partial(resample_linear, sample_times=times, query_times=header.time)
    if poses.weak_camera:
        camera = poses.weak_camera.apply(resample)
        # The authors' code draws METRO's projection in float32.
        return header.crop.to_frame(camera.project(joints_3d)).astype(np.float32), camera
    if not poses.confidence.any():
        return None, None
    points = resample(mask_points(poses.keypoints, ~_is_at_edge(poses)))
    return header.crop.to_frame(convert_joints(points, poses.skeleton, METRO_14)), None


def _is_at_edge(person: People) -> Bool[np.ndarray, "n K"]:
    """Find the keypoints that a detector may have pushed to the edge of the image.

    A heatmap detector cannot place a joint outside the image, so it places it at the edge. A
    keypoint counts if it is within 3 % of the person's size of an edge, on either side of it. For a
    source that is not `clamped_to_image`, no keypoint counts.
    """
    points, size = person.keypoints, person.header.video.size
    has_points = is_finite(points).any(1)
    margin = np.zeros(len(points))
    margin[has_points] = _EDGE_FRACTION * measure_person_size(points[has_points])
    distances = np.minimum(np.abs(points), np.abs(points - np.subtract(size, 1)))
    return np.asarray(distances.min(-1) < margin[:, None]) & person.clamped_to_image
