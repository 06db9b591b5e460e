"""Readers of 3D poses for all frames of a video. Most of these files also have 2D keypoints."""

import csv
import logging
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Indices
from flowpose.errors import check, wrap_parse_errors
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, find_skeleton
from flowpose.io.npz import (
    Arrays,
    get_numbers,
    get_strings,
    make_camera_reader,
    read_joblib,
    read_joints_npz,
)
from flowpose.types.estimates import (
    FLAT_POSE_REMEDY,
    PROBABILITIES,
    Detections,
    Joints,
    clip_confidence,
    joints_from_detections,
    make_detections,
    make_joints,
)

_N_PHALP_JOINTS = 45
# PHALP's joints begin with the 25 of OpenPose. The 14 of METRO follow.
_METRO_IN_PHALP = slice(25, 39)
# A row of a TRC file begins with the frame number and the time.
_TRC_FIRST_MARKER_COLUMN = 2
_M_PER_TRC_UNIT = {"m": 1.0, "mm": 1e-3}

_log = logging.getLogger(__name__)


def read_no_pose() -> None:
    """Read no pose, so that our network lifts it from the keypoints."""


def read_npz_detections(file: File) -> Detections:
    """Read the keypoints of any tool from an npz file.

    Args:
        file: An npz with the names `joints` (J,), `joints_2d` (F, J, 2) in px of the video, and
            optionally `confidence` (F, J) from 0 to 1.

    Returns:
        One row per frame. Without `confidence`, detected keypoints have the confidence 1.

    Raises:
        InputError: An array is missing, or has a wrong shape or range.
    """
    return _parse_detections(read_joints_npz(file), file)


def _parse_detections(arrays: Arrays, file: File) -> Detections:
    """Take the keypoints from the arrays of the format `npz`."""
    skeleton = find_skeleton(get_strings(arrays, file, "joints"), f"{file}: joints")
    points = get_numbers(arrays, file, "joints_2d", "frames", len(skeleton), 2)
    has_confidence = "confidence" in arrays
    confidence = (
        get_numbers(arrays, file, "confidence", *points.shape[:2]) if has_confidence else None
    )
    return make_detections(
        points, confidence, skeleton, f"{file}: joints_2d", f"{file}: confidence"
    )


def read_npz_joints(file: File, axes: PoseAxes | None = None) -> Joints:
    """Read the 3D joints of any tool from an npz file.

    Args:
        file: An npz with the names `joints` (J,) and `joints_3d` (F, J, 3), in m with any origin.
            Missing joints are NaN. It may also have the arrays of `read_npz_detections`.
        axes: The axes of `joints_3d`; see `Joints.with_axes`.

    Returns:
        The joints. If there are 2D joints, only for the frames that have both.

    Raises:
        InputError: An array is missing, or has a wrong shape or range.
    """
    arrays, source = read_joints_npz(file), f"{file}: joints_3d"
    if "joints_2d" in arrays:
        detections = _parse_detections(arrays, file)
        points = get_numbers(arrays, file, "joints_3d", *detections.confidence.shape, 3)
        joints = joints_from_detections(detections, points.astype(float), source)
    else:
        skeleton = find_skeleton(get_strings(arrays, file, "joints"), f"{file}: joints")
        points = get_numbers(arrays, file, "joints_3d", "frames", len(skeleton), 3)
        joints = make_joints(points, skeleton, source)
    return joints.with_axes(axes)


def read_mediapipe_detections(file: File, camera: str) -> Detections:
    """Read MediaPipe's 2D landmarks from an npz file like the demo's.

    Args:
        file: An npz like that of the demo (resources/demo/README.md).
        camera: A name in its array `cameras`.

    Returns:
        The MEDIAPIPE_33 keypoints in px, one row per frame. Their visibility is the confidence.

    Raises:
        InputError: The camera or an array is missing, or an array has a wrong shape.
    """
    read_array = make_camera_reader(file, camera)
    points = read_array("image_px", "frames", len(MEDIAPIPE_33), 2)
    visibility = read_array("visibility", len(points), len(MEDIAPIPE_33))
    width, height = read_array("image_size_px", 2).astype(int).tolist()
    return Detections(
        source=f"{file}: image_px",
        frames=np.arange(len(points)),
        skeleton=MEDIAPIPE_33,
        points=points,
        confidence=clip_confidence(visibility, points, PROBABILITIES, f"{file}: visibility"),
        n_frames=len(points),
        image_size=(width, height),
    )


def read_mediapipe_joints(file: File, camera: str) -> Joints:
    """Read MediaPipe's 3D landmarks from an npz file like the demo's.

    Args:
        file: An npz like that of the demo (resources/demo/README.md).
        camera: A name in its array `cameras`.

    Returns:
        The MEDIAPIPE_33 joints in m relative to the hips, for the frames with a detection.

    Raises:
        InputError: The camera or an array is missing, or an array has a wrong shape.
    """
    detections = read_mediapipe_detections(file, camera)
    read_array = make_camera_reader(file, camera)
    points = read_array("world_m", detections.length, len(MEDIAPIPE_33), 3)
    return joints_from_detections(detections, points, f"{file}: world_m").with_axes("crop")


def read_phalp_detections(file: File) -> Detections:
    """Read the projected joints in 4D-Humans' `demo_<video>.pkl`. Real keypoints are better.

    The file is that of PHALP, the tracker of 4D-Humans (Goel et al., ICCV 2023).

    Returns:
        The METRO_14 joints of all people in px. They are projections of the 3D joints, and all have
        the confidence 1.

    Raises:
        InputError: The file is malformed, or has no people.
    """
    detections, _, _ = _read_phalp(file)
    return detections


def read_phalp_joints(file: File, axes: PoseAxes = "crop") -> Joints:
    """Read the longest track in 4D-Humans' `demo_<video>.pkl`.

    Returns:
        The METRO_14 joints in m, for the frames in which the person was detected.

    Raises:
        InputError: The file is malformed, or has no people.
    """
    detections, track_ids, joints_3d = _read_phalp(file)
    track_lengths = Counter(track_ids.tolist())
    longest_id, _ = track_lengths.most_common(1)[0]
    if len(track_lengths) > 1:
        message = "%s: %d people, the pose of track %d is used"
        _log.warning(message, file, len(track_lengths), longest_id)
    rows = track_ids == longest_id
    source = f"{file}: 3d_joints"
    joints = joints_from_detections(detections.select_rows(rows), joints_3d[rows], source)
    return replace(joints, axes=axes)


def read_trc(file: File, axes: PoseAxes = "world") -> Joints:
    """Read the markers of OpenCap, Pose2Sim or OpenSim from a TRC file.

    Args:
        file: Has markers with names such as `LHip`, in m or mm.
        axes: Their axes; see `Joints`.

    Returns:
        The markers in m, for the frames that have any. Missing markers are NaN.

    Raises:
        InputError: The file is malformed, has no frames, or has no marker with a known name.
    """
    with wrap_parse_errors(file, "markers in TRC with units of m or mm"):
        with Path(file).open(encoding="utf-8", errors="replace", newline="") as stream:
            _, keys, values, column_names, _, *lines = csv.reader(stream, delimiter="\t")
        header = dict(zip(keys, values, strict=False))
        m_per_unit = _M_PER_TRC_UNIT[header["Units"].strip()]
        start = _TRC_FIRST_MARKER_COLUMN
        markers = [name.strip() for name in column_names[start:] if name.strip()]
        end = start + 3 * len(markers)
        rows = [line[start:end] for line in lines if any(cell.strip() for cell in line)]
        points = np.array([[float(cell.strip() or "nan") for cell in row] for row in rows])
        points = m_per_unit * points.reshape(len(rows), len(markers), 3)
    check(rows, file, "no frames")
    # Some tools write missing markers as zeros.
    points[(points == 0).all(-1)] = np.nan
    frames = np.flatnonzero(np.isfinite(points).any((1, 2)))
    # Sports2D gives each marker a constant z. A real marker's varies by at least its noise.
    ranges = np.fmax.reduce(points) - np.fmin.reduce(points)
    is_constant = np.nan_to_num(ranges).max(0) == 0
    if is_constant.any() and not is_constant.all():
        _log.warning("%s: the depths of the markers never change. %s", file, FLAT_POSE_REMEDY)
    skeleton = find_skeleton(markers, f"{file}: markers")
    return Joints(str(file), frames, skeleton, points[frames], axes=axes, n_frames=len(points))


def _read_phalp(file: File) -> tuple[Detections, Indices, Float[np.ndarray, "n 14 3"]]:
    """Read the 2D joints, the track id and the 3D joints (m) of each person in each frame."""
    results: Any = read_joblib(file)
    keys = ("tracked_time", "tid", "size", "2d_joints", "3d_joints")
    with wrap_parse_errors(file, "a PHALP result file"):
        rows = [
            (frame["time"], *person)
            for frame in results.values()
            for frames_since_detection, *person in zip(*(frame[key] for key in keys), strict=True)
            # The tracks of occluded people continue for some frames.
            if frames_since_detection == 0
        ]
        check(rows, file, f"nobody was found in any of the {len(results)} frames")
        frames, track_ids, sizes, joints_2d, joints_3d = map(np.array, zip(*rows, strict=True))
        joints_2d = joints_2d.reshape(len(rows), _N_PHALP_JOINTS, 2)[:, _METRO_IN_PHALP]
        joints_3d = joints_3d.reshape(len(rows), _N_PHALP_JOINTS, 3)[:, _METRO_IN_PHALP]

        # The 2D joints are normalized by the side of the image after padding it to a square.
        height, width = sizes[0].tolist()
        side = max(width, height)
        padding = ((side - width) // 2, (side - height) // 2)
        detections = Detections(
            source=f"{file}: 2d_joints",
            frames=frames,
            skeleton=METRO_14,
            points=joints_2d * side - padding,
            confidence=np.ones(joints_2d.shape[:2]),
            n_frames=len(results),
            image_size=(width, height),
        )
        return detections, track_ids, joints_3d
