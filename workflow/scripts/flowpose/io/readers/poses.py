"""The files of tools that estimate 3D poses in all frames of a video, most with 2D joints."""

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
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, find_skeleton
from flowpose.io.npz import get_numbers, get_strings, make_camera_reader, read_joblib, read_npz
from flowpose.types.estimates import Detections, Joints, is_detected, joints_from_detections

# Of PHALP's 45 joints, 25 are OpenPose's; then those of METRO follow.
_METRO_IN_PHALP = slice(25, 39)

_log = logging.getLogger(__name__)


def read_no_pose() -> None:
    """For sequences that have only 2D joints."""


def read_npz_detections(file: File) -> Detections:
    """An npz with the names `joints` (J), `joints_2d` (F, J, 2) px, and maybe `confidence`."""
    data = read_npz(file)
    skeleton = find_skeleton(get_strings(data, file, "joints"), f"{file}: joints")
    points = get_numbers(data, file, "joints_2d", "frames", len(skeleton), 2).astype(float)
    n, seen = len(points), is_detected(points)
    sure = get_numbers({"confidence": seen} | data, file, "confidence", *seen.shape).astype(float)
    valid = ((sure >= 0) & (sure <= 1))[seen].all()
    check(valid, f"{file}: confidence", "numbers from 0 to 1 are needed where joints_2d are known")
    return Detections(f"{file}: joints_2d", np.arange(n), skeleton, points, sure, n_frames=n)


def read_npz_joints(file: File) -> Joints:
    """The same npz with `joints_3d` (F, J, 3), m, with any origin. NaN means unknown."""
    detections = read_npz_detections(file)
    points = get_numbers(read_npz(file), file, "joints_3d", *detections.confidence.shape, 3)
    return joints_from_detections(detections, points.astype(float), f"{file}: joints_3d")


def read_mediapipe_detections(file: File, camera: str) -> Detections:
    """The 2D landmarks in an npz of several cameras, like that of the demo."""
    read = make_camera_reader(file, camera)
    points = read("image_px", "frames", 33, 2)
    n, size = len(points), tuple(read("image_size_px", 2).astype(int).tolist())
    rows = np.arange(n), MEDIAPIPE_33, points, read("visibility", n, 33)
    return Detections(f"{file}: image_px", *rows, n_frames=n, image_size=size)


def read_mediapipe_joints(file: File, camera: str) -> Joints:
    """The 3D landmarks in the same npz, relative to the hips."""
    detections = read_mediapipe_detections(file, camera)
    points = make_camera_reader(file, camera)("world_m", detections.length, 33, 3)
    return joints_from_detections(detections, points, f"{file}: world_m", mediapipe=True)


def read_phalp_detections(file: File) -> Detections:
    """Everybody's projected 3D joints in `demo_<video>.pkl` of PHALP, the tracker of 4D-Humans."""
    return _phalp(file)[0]


def read_phalp_joints(file: File) -> Joints:
    """The pose of the person whom PHALP has tracked in most frames."""
    detections, tracks, joints_3d = _phalp(file)
    (track, _), *others = Counter(tracks.tolist()).most_common()
    if others:
        _log.warning("%s: %d people, the pose of track %d is used", file, len(others) + 1, track)
    rows = tracks == track
    joints = joints_from_detections(detections.select_rows(rows), joints_3d[rows], f"{file}: 3d_joints")
    return replace(joints, in_crop_camera=True)


def _phalp(file: File) -> tuple[Detections, Indices, Float[np.ndarray, "n 14 3"]]:
    """The 2D joints, the track and the 3D joints (m) of each person in each frame."""
    results: Any = read_joblib(file)
    keys = ("tracked_time", "tid", "size", "2d_joints", "3d_joints")
    with wrap_parse_errors(file, "a result file of PHALP"):
        rows = [
            (frame["time"], *person)
            for frame in results.values()
            for unseen, *person in zip(*(frame[key] for key in keys), strict=True)
            # Tracks of people who are hidden continue for some frames.
            if unseen == 0
        ]
        check(rows, file, f"nobody was found in any of the {len(results)} frames")
        frames, tracks, sizes, joints_2d, joints_3d = map(np.array, zip(*rows, strict=True))
        # The 2D joints are fractions of the image after it was padded to a square.
        height, width = sizes[0].tolist()
        side = max(width, height)
        padding = (side - width) // 2, (side - height) // 2
        points = joints_2d.reshape(len(rows), 45, 2)[:, _METRO_IN_PHALP] * side - padding
        found = f"{file}: 2d_joints", frames, METRO_14, points, np.ones(points.shape[:2])
        detections = Detections(*found, n_frames=len(results), image_size=(width, height))
        return detections, tracks, joints_3d.reshape(len(rows), 45, 3)[:, _METRO_IN_PHALP]


def read_trc(file: File) -> Joints:
    """OpenSim's TRC, as OpenCap and Pose2Sim write it: markers such as `LHip`, in any axes."""
    with wrap_parse_errors(file, "markers in TRC with units of m or mm"):
        with Path(file).open(encoding="utf-8", errors="replace", newline="") as text:
            _, keys, values, columns, _, *lines = csv.reader(text, delimiter="\t")
        unit = {"m": 1.0, "mm": 1e-3}[dict(zip(keys, values, strict=False))["Units"].strip()]
        markers = [name.strip() for name in columns[2:] if name.strip()]
        rows = [line[2 : 2 + 3 * len(markers)] for line in lines if any(map(str.strip, line))]
        points = np.array([[float(cell.strip() or "nan") for cell in row] for row in rows])
        points = unit * points.reshape(len(rows), len(markers), 3)
    check(rows, file, "no frames")
    # Some tools write missing markers as zeros.
    points[(points == 0).all(-1)] = np.nan
    found = np.flatnonzero(np.isfinite(points).any((1, 2)))
    skeleton = find_skeleton(markers, f"{file}: markers")
    return Joints(str(file), found, skeleton, points[found], n_frames=len(points))
