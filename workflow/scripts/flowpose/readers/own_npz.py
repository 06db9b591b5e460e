"""Reading estimates of any tool: an npz with a person's joints in all frames of the video."""

from pathlib import Path

import numpy as np

from flowpose.errors import check
from flowpose.npz import Arrays, field, names, read_npz
from flowpose.pose.estimates import Detections, Joints, is_found
from flowpose.pose.landmarks import Landmarks
from flowpose.pose.skeletons import skeleton_of


def read_detections(file: Path | str) -> Detections:
    """The 2D joints; NaN: not detected.

    Args:
        file: npz with the names `joints` (J), `joints_2d` (F, J, 2), px of the video, and
            optionally `confidence` (F, J), 0 to 1. Without it, the confidence of detected joints is
            1.

    Raises:
        InputError: the file or an array is missing, shapes do not match, or no joint is in
            METRO_14.
    """
    data = read_npz(file)
    points = np.full((*_joints_2d(data, file).shape[:2], 3), np.nan)
    return _landmarks(data, file, points).detections(f"{file}: joints_2d")


def read_joints(file: Path | str) -> Joints:
    """The 3D and 2D joints of the frames that have 3D joints; there is no camera.

    Args:
        file: see `read_detections`. It also has `joints_3d` (F, J, 3), m, with any origin; x is
            right, y down, z forward. Frames without a pose are NaN.

    Raises:
        InputError: see `read_detections`.
    """
    data = read_npz(file)
    points = _of_shape(data, file, "joints_3d", (*_joints_2d(data, file).shape[:2], 3))
    return _landmarks(data, file, points).joints(f"{file}: joints_3d")


def _landmarks(data: Arrays, file: Path | str, joints_3d: np.ndarray) -> Landmarks:
    joints_2d = _joints_2d(data, file)
    seen = is_found(joints_2d)
    confidence = seen.astype(np.float64)
    if "confidence" in data:
        confidence = _of_shape(data, file, "confidence", seen.shape)
        known = confidence[seen]
        check(
            bool(((known >= 0) & (known <= 1)).all()),
            f"{file}: confidence",
            "numbers from 0 to 1 are needed where joints_2d are known",
        )
    skeleton = skeleton_of(names(data, file, "joints"), f"{file}: joints")
    return Landmarks(joints_2d, joints_3d, confidence, skeleton, None)


def _joints_2d(data: Arrays, file: Path | str) -> np.ndarray:
    found = field(data, file, "joints_2d")
    n_frames = len(found) if found.ndim else 0
    return _of_shape(data, file, "joints_2d", (n_frames, field(data, file, "joints").size, 2))


def _of_shape(data: Arrays, file: Path | str, name: str, shape: tuple[int, ...]) -> np.ndarray:
    """An array of numbers, with its shape checked."""
    found = field(data, file, name)
    check(
        found.shape == shape and found.dtype.kind in "fiu",
        f"{file}: {name}",
        f"expected numbers of shape {shape}, found {found.dtype} of shape {found.shape}",
    )
    return found.astype(np.float64)
