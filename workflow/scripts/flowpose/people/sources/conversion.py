"""Turning the arrays of another tool into `People`. Every reader ends with `make_people`."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Indices, Size
from flowpose.errors import check
from flowpose.formats import PoseAxes
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import (
    HIPS,
    METRO_14,
    Skeleton,
    convert_joints,
    find_sources,
    is_mediapipe,
)
from flowpose.geometry.vectors import is_finite, mask_points, norm
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.io.conventions import PEAKS_OR_FLAGS, clip_confidence, is_detected
from flowpose.io.video.image_array import VideoInput
from flowpose.people.sources.tool_ids import drop_false_ids, parse_ids
from flowpose.tracking.boxes import enclose
from flowpose.tracking.given_keypoints import rank_tracks, split_shots, track_keypoints
from flowpose.tracking.prominence import CameraMotion
from flowpose.types.people import People

# A pose is centred on the hips if their middle is this near to the origin. This is half the width
# of a child's hips.
_MAX_HIP_OFFSET_M = 0.03


def make_people(
    source: File, header: FramesHeader, frames: Indices, skeleton: Skeleton, **arrays: Any
) -> People:
    """Check the rows of a tool, and give the people their numbers.

    The arguments and the errors are those of `make_rows`.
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
    """Check the rows of a tool: one for each person in each frame, in any order.

    Args:
        source: The file or the model, for messages.
        header: The frames that are used.
        frames: The frame of each row in the video; see `Timeline`.
        ids: The tool's ID for the person of each row, as the file has it; see `parse_ids`. Without
            this argument, rows that are alone in their frames are all taken to be of one person.
        joints_2d: In px of the video. Missing joints are NaN, (0, 0) or (-1, -1).
        confidence: Their scores. If None, all have 1.
        limits: The lowest and the highest score that the format allows.
        image_size: Width and height of the tool's input in px, if the file says so.
        joints_3d: In m, with any origin. Missing joints are NaN or (0, 0, 0).
        axes: Theirs. None is "crop" for MediaPipe's landmarks, and otherwise "camera".
        weak_camera: It projects them, if there are no `joints_2d`.

    Returns:
        The rows in the order of their frames. Their people have the number 0.

    Raises:
        InputError: The images had another size, or a score is outside the limits.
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
        axes=axes or ("crop" if is_mediapipe(skeleton) else "camera"),
        weak_camera=weak_camera,
    )
    return rows.select_rows(np.argsort(frames, kind="stable"))


def drop_empty_rows(people: People) -> People:
    """Keep the rows with a keypoint. If there are none, keep those with a 3D joint."""
    is_known = people.confidence > 0 if people.confidence.any() else is_finite(people.joints_3d)
    return people.select_rows(np.any(is_known, axis=1))


def number_people(rows: People, header: FramesHeader, keypoints: People | None = None) -> People:
    """Group the rows of each shot by person, and number the people as flowpose's tracker does.

    An ID that goes on after a cut gets a new number there, as every person does.

    Args:
        header: The frames that are used.
        keypoints: The same rows with keypoints, if these rows have none.

    Returns:
        The rows that belong to somebody, between the first and the last used frame of a shot.
    """
    located = replace(keypoints or rows, header=header)
    labels = np.zeros(len(rows.frames), int)
    ids = None if located.tool_ids is None else located.tool_ids.copy()
    for own, searched_s in split_shots(located, header):
        shot = located.select_rows(own)
        shot = replace(shot, tool_ids=drop_false_ids(shot))
        labels[own] = track_keypoints(shot, searched_s)
        if ids is not None:
            ids[own] = shot.tool_ids
    kept = np.flatnonzero(labels)
    people = rank_tracks(replace(located, numbers=labels, tool_ids=ids).select_rows(kept), header)
    names = "source", "skeleton", "joints_2d", "confidence", "joints_3d", "axes"
    values = vars(rows.select_rows(kept))
    return replace(people, **{name: values[name] for name in names})


def renumber_with_video(people: People, header: FramesHeader, video: VideoInput | None) -> People:
    """Number the people of a file or a model again, now that the camera's motion can be measured.

    Keypoints alone do not tell somebody who rolls through the picture from a spectator whom a pan
    sweeps through it. The video is read for that, unless there is only one person to number.

    Args:
        people: The result of `number_people`. The people of flowpose's tracker stay as they are.
        header: The frames that are used.
        video: A video file, or a folder of images. With None, the people stay as they are.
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
    """Replace by NaN the joints that are (0, 0, 0) because they were not estimated.

    A root joint is (0, 0, 0), too. It is the only joint that is zero in every frame with a person.
    If the pose is centred on the hips, no joint of METRO_14 can be the root.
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
