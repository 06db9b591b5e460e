"""Convert the arrays of another pose estimation tool into a `People` table.

Every reader of another tool's files ends by calling `make_people`, which validates the arrays,
groups the detections by person, and numbers the people.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Indices, Size
from flowpose.errors import check
from flowpose.estimates.identities.given_keypoints import rank_tracks, split_shots, track_keypoints
from flowpose.estimates.identities.prominence import CameraMotion
from flowpose.estimates.sources.tool_ids import (
    confirm_ids,
    drop_false_ids,
    may_be_counts,
    parse_ids,
)
from flowpose.formats import PoseAxes
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.boxes import enclose
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_names import is_mediapipe
from flowpose.geometry.skeletons import HIPS, METRO_14, Skeleton, convert_joints, find_sources
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.io.joints.conventions import PEAKS_OR_FLAGS, clip_confidence, is_detected
from flowpose.types.people import People

# A pose is centred on the hips if their middle is this near to the origin. This is half the width
# of a child's hips.
_MAX_HIP_OFFSET_M = 0.03


def make_people(
    source: File, header: FramesHeader, frames: Indices, skeleton: Skeleton, **arrays: Any
) -> People:
    """Convert another tool's pose detections into a table of tracked and numbered people.

    The detections are validated, empty ones are dropped, and the rest are grouped into tracks. The
    people are then numbered from 1, with large, central and moving people first.

    Args:
        source: The name of the file or model that the detections come from, for error messages.
        header: The video's metadata, such as its size and the frames selected for processing.
        frames: The frame number in the video of each of the n detections, shape (n,).
        skeleton: The names of the J joints.
        **arrays: The detections, as the keyword arguments of `make_rows`. The main ones are
            `joints_2d` (px, shape (n, J, 2)), `confidence` (shape (n, J)), `joints_3d` (m, shape
            (n, J, 3)) and the tool's track `ids`.

    Returns:
        A table with one row for each person in each frame.

    Raises:
        InputError: The tool's images had another size than the video, or a confidence is out of
            range.
    """
    rows = make_rows(source, header, frames, skeleton, **arrays)
    return number_people(drop_empty_rows(rows), header)


def make_rows(
    source: File,
    header: FramesHeader,
    frames: Indices,
    skeleton: Skeleton,
    *,
    ids: Sequence[object] | None = None,
    joints_2d: Float[np.ndarray, "n J 2"] | None = None,
    confidence: Float[np.ndarray, "n J"] | None = None,
    limits: tuple[float, float] = PEAKS_OR_FLAGS,
    image_size: Size | None = None,
    joints_3d: Float[np.ndarray, "n J 3"] | None = None,
    axes: PoseAxes | None = None,
    weak_camera: WeakCamera | None = None,
) -> People:
    """Validate another tool's pose detections, and put them into a table with one row for each.

    Each of the n detections is one person in one frame. They may come in any order. They are not
    yet grouped by person; `number_people` does that.

    Args:
        source: The name of the file or model that the detections come from, for error messages.
        header: The video's metadata, such as its size and the frames selected for processing.
        frames: The frame number in the video of each detection, shape (n,).
        skeleton: The names of the J joints.
        ids: The tool's track ID of each detection, as the file has it. An entry such as None or -1
            means that the detection has no ID. Omit the argument for a file format that holds only
            one person.
        joints_2d: The keypoints in px of the original video, shape (n, J, 2). Missing joints are
            NaN, (0, 0) or (-1, -1).
        confidence: The score of each keypoint, shape (n, J), which is clipped to the range from 0
            to 1. If None, all keypoints have the score 1.
        limits: The range of `confidence` values to accept. A value outside this range raises an
            error instead of being clipped.
        image_size: The width and height of the tool's input images in px, if the file states them.
        joints_3d: The 3D joints in m, with any origin, shape (n, J, 3). Missing joints are NaN or
            (0, 0, 0).
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation). None
            means "crop" for MediaPipe's landmarks, and "camera" for any other skeleton.
        weak_camera: A weak-perspective camera for each detection, for tools that give no
            `joints_2d`. It projects `joints_3d` into the image.

    Returns:
        The detections, sorted by frame. Their person numbers are all 0, as they are not yet
        assigned.

    Raises:
        InputError: `image_size` differs from the video's size, or a score is outside the `limits`.
    """
    shape, size = (len(frames), len(skeleton)), header.video.size
    problem = "the estimates are for images of {} x {} px, but the video has {} x {} px"
    if image_size not in (None, size):
        check(False, source, problem.format(*image_size, *size), "run the tool on this video")
    joints_2d = np.full((*shape, 2), np.nan) if joints_2d is None else joints_2d
    joints_3d = np.full((*shape, 3), np.nan) if joints_3d is None else joints_3d
    confidence = np.ones(shape) if confidence is None else confidence
    confidence = clip_confidence(confidence, joints_2d, limits, str(source))
    detected = is_detected(joints_2d) & (confidence > 0)
    in_image = weak_camera.project(joints_3d) if weak_camera else mask_points(joints_2d, detected)
    rows = People(
        source=str(source),
        header=header,
        skeleton=skeleton,
        frames=frames,
        numbers=np.zeros(len(frames), int),
        boxes=enclose(in_image, size),
        joints_2d=joints_2d,
        confidence=np.where(detected, confidence, 0),
        joints_3d=_mask_placeholders(joints_3d, skeleton),
        scores=np.full(len(frames), np.nan),
        tool_ids=None if ids is None else parse_ids(ids),
        axes=axes or ("crop" if is_mediapipe(skeleton) else "unstated"),
        weak_camera=weak_camera,
    )
    return rows.select_rows(np.argsort(frames, kind="stable"))


def drop_empty_rows(people: People) -> People:
    """Remove the detections in which no joint is known.

    A detection is kept if it has at least one 2D keypoint. In a table that has only 3D joints, a
    detection is kept if it has at least one 3D joint.

    Args:
        people: The detections, with one row for each person in each frame.

    Returns:
        A copy with the remaining rows.
    """
    is_known = people.confidence > 0 if people.confidence.any() else is_finite(people.joints_3d)
    return people.select_rows(np.any(is_known, axis=1))


def number_people(rows: People, header: FramesHeader, keypoints: People | None = None) -> People:
    """Group another tool's pose detections into tracks, and number the people from 1.

    In an edited video, the tracking restarts at every cut, so everybody gets a new number there.
    The tool's own track IDs are used where they are plausible. The remaining detections are linked
    by their bounding boxes. Large, central and moving people get the lowest numbers.

    Args:
        rows: The detections, with one row for each person in each frame.
        header: The frames selected for processing, and the video's cuts.
        keypoints: A second table with the 2D keypoints of the same detections, in the same order.
            If given, the tracking uses this table. That is useful if `rows` has only 3D joints.

    Returns:
        The detections, each with the number of its person. False detections are dropped. So are
        detections outside the time spans that were selected for processing.
    """
    located = replace(keypoints or rows, header=header)
    labels = np.zeros(len(rows.frames), int)
    ids = None if located.tool_ids is None else located.tool_ids.copy()
    for own, searched_s in split_shots(located, header):
        shot = _track_shot(located.select_rows(own), searched_s)
        labels[own] = shot.numbers
        if ids is not None:
            ids[own] = shot.tool_ids
    kept = np.flatnonzero(labels)
    people = rank_tracks(replace(located, numbers=labels, tool_ids=ids).select_rows(kept), header)
    names = "source", "skeleton", "joints_2d", "confidence", "joints_3d", "axes"
    values = vars(rows.select_rows(kept))
    return replace(people, **{name: values[name] for name in names})


def _track_shot(shot: People, searched_s: float) -> People:
    """Give each detection between two cuts its person's number, and clear the IDs that are false.

    `searched_s` is the duration of the shot in s. A false detection gets the number 0.
    """
    is_kept = np.ones(len(shot.frames), bool)
    if shot.tool_ids is not None and may_be_counts(shot):
        # Such IDs must never do harm, so the result without them is the reference.
        without_ids = replace(shot, tool_ids=np.full(len(shot.frames), ""))
        labels = track_keypoints(without_ids, searched_s)
        if not confirm_ids(shot, labels):
            return replace(without_ids, numbers=labels)
        is_kept = labels > 0
        shot = replace(shot, tool_ids=np.where(is_kept, shot.tool_ids, ""))
    else:
        shot = replace(shot, tool_ids=drop_false_ids(shot))
    return replace(shot, numbers=is_kept * track_keypoints(shot, searched_s))


def renumber_with_video(people: People, header: FramesHeader, video: VideoInput | None) -> People:
    """Renumber another tool's tracked people by prominence, compensating for camera motion.

    People who move through the scene get lower numbers than people who stand and watch. From
    keypoints alone, a person standing still during a camera pan looks like a moving one. So the
    camera motion is measured from the background of the video.

    Args:
        people: The people, as numbered from their keypoints alone.
        header: The numbers and timestamps of the frames selected for processing.
        video: A video file, a folder of images, or None.

    Returns:
        The people with their new numbers. They are returned unchanged, without reading the video,
        if `video` is None, if there are fewer than two people, or if flowpose's tracker has
        numbered them.
    """
    if video is None or people.searched or people.count < 2:
        return people
    # This import is slow, and most files have only one person.
    from flowpose.flow.sparse.measurement import track_background

    background = track_background(video, header, people.frames, people.keypoints)
    camera = CameraMotion(header.index / header.video.fps, background.homography)
    return rank_tracks(people, header, camera)


def _mask_placeholders(
    points: Float[np.ndarray, "n J 3"], skeleton: Skeleton
) -> Float[np.ndarray, "n J 3"]:
    """Replace 3D joints at (0, 0, 0) by NaN, because many tools write zeros for a missing joint.

    One exception is made for the root joint of a root-relative pose, which really is at zero. If
    exactly one joint is zero in all frames, it is taken to be the root and kept. In a pose that is
    centred between the hips, a joint such as the head or a wrist is never taken to be the root.
    """
    is_zero = (points == 0).all(-1)
    has_person = (is_finite(points) & ~is_zero).any(1)
    always_zero = is_zero[has_person].all(0)
    mid_hips = convert_joints(points[has_person], skeleton, METRO_14)[:, HIPS].mean(1)
    is_centred = has_person.any() and np.mean(norm(mid_hips) > _MAX_HIP_OFFSET_M) <= 0.5
    is_main = always_zero[[joint for ends in find_sources(skeleton, METRO_14) for joint in ends]]
    if always_zero.sum() == 1 and not (is_centred and is_main.any()):
        is_zero &= ~always_zero
    return mask_points(points, ~is_zero)
