"""Joints triangulated from several calibrated cameras, projected to one of them."""

from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.errors import check
from flowpose.npz import Arrays, camera_index, field, read_npz
from flowpose.pose.skeletons import METRO_14
from flowpose.pose.truth_file import Labels

_M_PER_MM = 1e-3
# Possible numbers of OpenCV's distortion coefficients.
_DISTORTIONS = (4, 5, 8, 12, 14)
# Possible shapes of each calibration array, for one camera.
_CALIBRATION: dict[str, tuple[tuple[int, ...], ...]] = {
    "R": ((3, 3),),
    "t_mm": ((3,),),
    "K": ((3, 3),),
    "distortion": tuple((n,) for n in _DISTORTIONS),
    "video_to_calibration_scale": ((),),
    "video_to_calibration_offset_px": ((2,),),
}


def read_labels(file: Path | str, camera: str) -> Labels:
    """World joints in the coordinates of a camera, and projected to its video.

    Args:
        file: npz with `cameras` (C), `joints_world_mm` (F, 14, 3), `R` (C, 3, 3) and `t_mm`
            (C, 3) with x_camera = R x_world + t, `K` (C, 3, 3), `distortion` (C, 4, 5, 8, 12 or 14;
            OpenCV's k1 k2 p1 p2 k3 ...), and for each camera `video_to_calibration_offset_px` and
            `video_to_calibration_scale`: px of the calibration = (px of the video + offset) *
            scale. A joint that is NaN or exactly at the origin is unknown.

    Raises:
        InputError: a file, array or camera is missing, or the joints are not METRO's 14.
    """
    data, source = read_npz(file), f"{file}: joints_world_mm"
    world = field(data, file, "joints_world_mm").astype(np.float64)
    check(
        world.shape[1:] == (14, 3),
        source,
        f"expected (frames, 14, 3) for METRO's joints, found {world.shape}",
    )
    world[(world == 0).all(-1)] = np.nan
    check(bool(np.isfinite(world).any()), source, "no joint is known")
    joints_3d, joints_2d = seen_by(data, file, camera, world)
    return Labels(source, joints_3d, METRO_14, joints_2d, METRO_14)


def seen_by(
    cameras: Arrays, file: Path | str, camera: str, world_mm: Float[np.ndarray, "*n 3"]
) -> tuple[Float[np.ndarray, "*n 3"], Float[np.ndarray, "*n 2"]]:
    """Points of the world in a camera's frame, m, and in its video, px.

    Args:
        cameras: the arrays of a calibration, as `read_labels` describes them.
        file: the file that they are from, for messages.

    Raises:
        InputError: an array or the camera is missing, or an array has another shape.
    """
    index = camera_index(cameras, file, camera)
    rotation, translation, intrinsics, distortion, scale, offset = (
        _of_camera(cameras, file, name, index) for name in _CALIBRATION
    )
    points = world_mm @ rotation.T + translation
    pixels, _ = cv2.projectPoints(
        points.reshape(-1, 3), np.zeros(3), np.zeros(3), intrinsics, distortion
    )
    return points * _M_PER_MM, pixels.reshape(*points.shape[:-1], 2) / scale - offset


def _of_camera(data: Arrays, file: Path | str, name: str, index: int) -> np.ndarray:
    """The calibration of one camera, with its shape checked."""
    array, shapes = field(data, file, name), _CALIBRATION[name]
    where = f"{file}: {name}"
    expected = " or ".join(str(("cameras", *shape)).replace("'", "") for shape in shapes)
    check(array.shape[1:] in shapes, where, f"expected {expected}, found {array.shape}")
    check(bool(np.isfinite(array[index]).all()), where, "values that are not finite")
    return np.asarray(array[index])
