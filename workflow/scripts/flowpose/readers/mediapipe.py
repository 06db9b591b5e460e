"""Reading the demo's estimates: MediaPipe's landmarks of several cameras in one npz."""

from pathlib import Path

import numpy as np

from flowpose.errors import check
from flowpose.npz import Arrays, camera_index, field, read_npz
from flowpose.pose.estimates import Detections, Joints
from flowpose.pose.landmarks import Landmarks
from flowpose.pose.skeletons import MEDIAPIPE_33


def read_detections(file: Path | str, camera: str) -> Detections:
    """The 2D landmarks of one camera; NaN if no person was detected.

    Args:
        file: npz with arrays `cameras` (C), `image_size_px` (C, 2), `image_px` (C, F, 33, 2),
            `world_m` (C, F, 33, 3) and `visibility` (C, F, 33).

    Raises:
        InputError: the file, an array or the camera is missing, or an array has another shape.
    """
    return _read(file, camera).detections(f"{file}: image_px")


def read_joints(file: Path | str, camera: str) -> Joints:
    """The 3D landmarks, relative to the hips, and the 2D landmarks; there is no camera.

    Frames without a detected person are left out.

    Args:
        file: see `read_detections`.

    Raises:
        InputError: see `read_detections`.
    """
    return _read(file, camera).joints(f"{file}: world_m")


def _read(file: Path | str, camera: str) -> Landmarks:
    data = read_npz(file)
    pixels = _landmarks(data, file, camera, "image_px", 2)
    world = _landmarks(data, file, camera, "world_m", 3)
    visibility = _landmarks(data, file, camera, "visibility")
    lengths = [len(array) for array in (pixels, world, visibility)]
    check(len(set(lengths)) == 1, file, f"image_px, world_m, visibility have {lengths} frames")
    size = _image_size(data, file, camera)
    return Landmarks(pixels, world, visibility, MEDIAPIPE_33, size, from_mediapipe=True)


def _landmarks(
    data: Arrays, file: Path | str, camera: str, name: str, *dimensions: int
) -> np.ndarray:
    """The part of an array for one camera, (F, 33) or (F, 33, dimensions)."""
    index = camera_index(data, file, camera)
    array, n = field(data, file, name), len(MEDIAPIPE_33)
    tail = (n, *dimensions)
    check(
        array.shape[2:] == tail and len(array) == len(data["cameras"]),
        f"{file}: {name}",
        f"expected (cameras, frames, {', '.join(map(str, tail))}) for the {n} joints of "
        f"MediaPipe, found {array.shape}",
    )
    return array[index]


def _image_size(data: Arrays, file: Path | str, camera: str) -> tuple[int, int]:
    sizes = field(data, file, "image_size_px")
    check(
        sizes.shape == (len(data["cameras"]), 2),
        f"{file}: image_size_px",
        f"expected (cameras, 2), found {sizes.shape}",
    )
    width, height = sizes[camera_index(data, file, camera)]
    return int(width), int(height)
