"""Convert one person's detections into arrays with one entry for each processed video frame.

The input is a `People` table, with a row for each frame in which the person was detected. The
conversion does three things:

* It adds the frames in which the person was not detected.
* It maps the pose estimator's joints to flowpose's standard skeleton.
* It converts 2D positions from pixels of the original video to pixels of the frames.
"""

import logging
from functools import partial
from itertools import compress

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Joints2D, Joints3D, Points2D
from flowpose.errors import Message, check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import fill_gaps, resample_linear
from flowpose.geometry.joint_names import advise_renaming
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
FEW_FRAMES_REMEDY: Message = (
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

    Some detectors place a joint at the image's edge when it is really outside the image. If
    `person.clamped_to_image` marks such a detector, keypoints near the edge get the confidence 0.
    The original confidences are kept in the result's `raw_confidence`.

    Args:
        person: A table of one person's detections, with at most one for each frame.
        header: The numbers and the crop of the T video frames that are processed.

    Returns:
        The 14 body keypoints (skeleton `METRO_14`), and the feet if any were detected, in px of the
        frames.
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
        scores: The confidence of each of the person's joints, shape (n, K). It is used instead of
            `person.confidence`.

    Returns:
        The joints in px of the frames, shape (T, J, 2), and their confidences, shape (T, J). In
        frames without a detection, the joints are NaN and the confidences are 0.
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
    """Remove a person's 3D poses that are empty, or whose frames are not selected for processing.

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
        poses: A table of one person's estimated poses, with one row per frame. It must contain only
            frames that are in `header`.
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
    remedy = advise_renaming(poses.skeleton) if poses.skeleton.unknown else "add them to the pose"
    check(not absent, poses.source, problem, remedy)
    # Some tools put all joints on one point where they have found nobody.
    points[(points == points[:, :1]).all((1, 2))] = np.nan
    problem = "all joints lie on one point in every frame, so there are estimates in 0 frames"
    check(is_finite(points).any(), poses.source, problem, "has the estimator found nobody?")
    return fill_gaps(points, header.time), ~np.all(is_finite(points), axis=1)


def resample_projection(
    poses: People, header: FramesHeader, joints_3d: Joints3D
) -> tuple[Joints2D | None, WeakCamera | None]:
    """Get the 2D joints that belong to an estimated 3D pose, for each processed video frame.

    If the pose estimator predicts a weak-perspective camera, as METRO does, `joints_3d` is
    projected with that camera. If it does not, the estimator's own 2D joints are used. Frames
    without an estimate are filled by linear interpolation.

    Args:
        poses: A table of one person's estimated poses, with one row per frame. It must contain only
            frames that are in `header`.
        header: The numbers, times and crop of the T video frames that are processed.
        joints_3d: The 3D joints of these poses in all T frames, from `resample_joints`, in m, shape
            (T, 14, 3).

    Returns:
        The 2D joints in px of the frames, shape (T, 14, 2), and the weak-perspective camera of each
        frame. Each is None if the estimator does not provide it.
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
    keypoint is flagged if its distance from an edge is below 3 % of the person's size. If
    `person.clamped_to_image` is false, the detector does not have this problem, and nothing is
    flagged.
    """
    points, size = person.keypoints, person.header.video.size
    has_points = is_finite(points).any(1)
    margin = np.zeros(len(points))
    margin[has_points] = _EDGE_FRACTION * measure_person_size(points[has_points])
    distances = np.minimum(np.abs(points), np.abs(points - np.subtract(size, 1)))
    return np.asarray(distances.min(-1) < margin[:, None]) & person.clamped_to_image
