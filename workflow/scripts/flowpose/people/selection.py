"""Taking the rows of one person in the frames that are used."""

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
    """Raise an InputError if none of these rows is in a frame that is used."""
    problem = f"there are estimates in 0 of the {len(header.index)} frames selected for processing"
    check(np.isin(people.frames, header.index).any(), people.source, problem, FEW_FRAMES_REMEDY)


def select_keypoints(person: People, header: FramesHeader) -> Keypoints:
    """Take a person's keypoints and feet. Those at the edge of the video get the confidence 0."""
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
    """Convert a person's 2D joints to a skeleton and to px of the frames, with a score for each.

    Frames in which none of these joints is detected have NaN, and the score 0.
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
    """Keep the used frames with a joint of METRO_14 in 3D, and also in 2D if the poses have any."""
    joints = [joint for ends in find_sources(poses.skeleton, METRO_14) for joint in ends]
    rows = np.isin(poses.frames, header.index) & is_finite(poses.joints_3d[:, joints]).any(1)
    if poses.confidence.any():
        rows &= poses.confidence[:, joints].any(1)
    return poses.select_rows(rows)


def resample_joints(poses: People, header: FramesHeader) -> tuple[Joints3D, FrameMask]:
    """Convert the rows of `select_pose_rows` to METRO_14, and tell which frames are interpolated.

    Raises:
        InputError: One of these joints is missing in all frames.
    """
    points = np.full((len(header.index), len(METRO_14), 3), np.nan, poses.joints_3d.dtype)
    used = np.searchsorted(header.index, poses.frames)
    points[used] = convert_joints(poses.joints_3d, poses.skeleton, METRO_14)
    if np.isnan(points[:, HEAD]).all():
        _log.warning("%s: the pose has no head joint, so one is added above the neck", poses.source)
        points[:, HEAD] = points[:, NECK] + HEAD_ABOVE_NECK * root_relative(points)[:, NECK]
    absent = list(compress(METRO_14.joints, ~np.any(is_finite(points), axis=0)))
    check(not absent, poses.source, f"the pose needs all 14 main joints, but never has {absent}")
    # Some tools put all joints on one point where they have found nobody.
    points[(points == points[:, :1]).all((1, 2))] = np.nan
    problem = "all joints lie on one point in every frame, so there are estimates in 0 frames"
    check(is_finite(points).any(), poses.source, problem, "has the estimator found nobody?")
    return fill_gaps(points, header.time), ~np.all(is_finite(points), axis=1)


def resample_projection(
    poses: People, header: FramesHeader, joints_3d: Joints3D
) -> tuple[Joints2D | None, WeakCamera | None]:
    """Find where an estimator has seen the result of `resample_joints`, if it says so.

    Returns:
        The joints in px of the frames, and its weak-perspective camera in each frame.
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
    """Tell which keypoints are near an edge of the image, on either side of it.

    A detector with heatmaps cannot put a joint outside the image, so it puts it at the edge.
    """
    points, size = person.keypoints, person.header.video.size
    has_points = is_finite(points).any(1)
    margin = np.zeros(len(points))
    margin[has_points] = _EDGE_FRACTION * measure_person_size(points[has_points])
    distances = np.minimum(np.abs(points), np.abs(points - np.subtract(size, 1)))
    return np.asarray(distances.min(-1) < margin[:, None]) & person.clamped_to_image
