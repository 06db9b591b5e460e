"""The formats of true joints, except that of Human3.6M.

Each reader raises an InputError if a file, array or camera is missing or is not as described.
"""

import json
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Pixels
from flowpose.errors import check, parsing
from flowpose.npz import Arrays, camera_index, field, names, read_npz
from flowpose.pose.skeletons import METRO_14, Skeleton, convert
from flowpose.pose.truth_file import Labels

_M_PER_MM = 1e-3
_MM_PER_M = 1e3
# Possible shapes of each calibration array, for one camera.
_CALIBRATION: dict[str, tuple[tuple[int, ...], ...]] = {
    "R": ((3, 3),),
    "t_mm": ((3,),),
    "K": ((3, 3),),
    "distortion": ((4,), (5,), (8,), (12,), (14,)),
    "video_to_calibration_scale": ((),),
    "video_to_calibration_offset_px": ((2,),),
}
# The bodies of OpenSim's models whose origins are the centres of these joints.
_BODIES = {
    "ankle": "talus",
    "knee": "tibia",
    "hip": "femur",
    "wrist": "hand",
    "elbow": "ulna",
    "shoulder": "humerus",
}
_OPENSIM = Skeleton.with_middles(
    "opensim", tuple(f"{side}_{joint}" for side in "rl" for joint in _BODIES)
)
# If all joints are within this distance of the upper left corner, px, they are not in px.
_FRACTIONS_END = 2.0


def read_multiview(file: Path | str, camera: str) -> Labels:
    """Joints triangulated from several calibrated cameras, seen from one of them.

    Args:
        file: npz with `cameras` (C), `joints_world_mm` (F, 14, 3), `R` (C, 3, 3) and `t_mm`
            (C, 3) with x_camera = R x_world + t, `K` (C, 3, 3), `distortion` (C, 4, 5, 8, 12 or 14;
            OpenCV's k1 k2 p1 p2 k3 ...), and for each camera `video_to_calibration_offset_px` and
            `video_to_calibration_scale`: px of the calibration = (px of the video + offset) *
            scale. A joint that is NaN or exactly at the origin is unknown.
    """
    data, source = read_npz(file), f"{file}: joints_world_mm"
    world = field(data, file, "joints_world_mm").astype(np.float64)
    expected = "expected (frames, 14, 3) for METRO's joints"
    check(world.shape[1:] == (14, 3), source, f"{expected}, found {world.shape}")
    world[(world == 0).all(-1)] = np.nan
    check(np.isfinite(world).any(), source, "no joint is known")
    joints_3d, joints_2d = _seen_by(data, file, camera, world)
    return Labels(source, joints_3d, METRO_14, joints_2d, METRO_14)


def read_opencap(file: Path | str, calibration: Path | str, camera: str) -> Labels:
    """Joint centres from optical markers, as OpenCap's visualizer shows them; without the head.

    Args:
        file: JSON {"time": (T) s, "bodies": {"femur_r": {"translation": (T, 3) m, ...}, ...}}.
        calibration: npz with the cameras, as `read_multiview` describes it, and with
            `start_s` (C), the time in the JSON at which the video of each camera starts.
    """
    bodies = [f"{body}_{side}" for side in "rl" for body in _BODIES.values()]
    with parsing(file, "the JSON of a motion that OpenCap's visualizer shows"):
        content = json.loads(Path(file).read_text())
        time = np.array(content["time"], np.float64)
        origins = [content["bodies"][body]["translation"] for body in bodies]
        joints = np.array(origins, np.float64).reshape(len(bodies), len(time), 3).swapaxes(0, 1)
    check(np.isfinite(joints).all(), f"{file}: translation", "values that are not finite")
    check((np.diff(time) > 0).all(), f"{file}: time", "the times do not increase")
    world = convert(joints, _OPENSIM, METRO_14)
    cameras = read_npz(calibration)
    start = field(cameras, calibration, "start_s")[camera_index(cameras, calibration, camera)]
    joints_3d, joints_2d = _seen_by(cameras, calibration, camera, world * _MM_PER_M)
    return Labels(str(file), joints_3d, METRO_14, joints_2d, METRO_14, time=time - start)


def read_annotated(file: Path | str) -> Labels:
    """Joints marked by hand in the images of a video. There are no 3D labels.

    Args:
        file: npz with the names `joints` (K), as in METRO_14, and `joints_2d` (F, K, 2), px of the
            video, for every frame of the video. Pixel centres are at whole numbers. NaN, or 0 in
            the optional array `confidence` (F, K), means that a joint is not marked.
    """
    data, source = read_npz(file), f"{file}: joints_2d"
    joints = names(data, file, "joints")
    joints_2d = field(data, file, "joints_2d")
    expected = f"expected (frames, {len(joints)}, 2) for the joints named"
    check(joints_2d.shape[1:] == (len(joints), 2), source, f"{expected}, found {joints_2d.shape}")
    numbers = np.issubdtype(joints_2d.dtype, np.number)
    check(numbers, source, f"expected numbers, found {joints_2d.dtype}")
    joints_2d = joints_2d.astype(np.float64)
    if "confidence" in data:
        confidence = field(data, file, "confidence")
        check(
            confidence.shape == joints_2d.shape[:2] and confidence.dtype.kind in "fiub",
            f"{file}: confidence",
            f"expected numbers of shape {joints_2d.shape[:2]}, found {confidence.dtype} of shape "
            f"{confidence.shape}",
        )
        joints_2d[~(confidence > 0)] = np.nan
    check(len(set(joints)) == len(joints), f"{file}: joints", "a name occurs twice")
    check(
        set(joints) & set(METRO_14.joints),
        f"{file}: joints",
        f"none of {', '.join(joints)} is a joint of the poses",
        f"name those that are: {', '.join(METRO_14.joints)}",
    )
    known = np.abs(joints_2d[np.isfinite(joints_2d)])
    check(known.size > 0, source, "no joint is known")
    check(
        (known > _FRACTIONS_END).any(),
        source,
        f"all are within {_FRACTIONS_END:g} px of the corner",
        "are they fractions of the image? Multiply x by the video's width, y by its height",
    )
    joints_3d = np.full((len(joints_2d), len(METRO_14), 3), np.nan)
    return Labels(source, joints_3d, METRO_14, joints_2d, Skeleton("annotated", joints))


def read_no_labels() -> Labels:
    """The labels of a video without ground truth: no frame has joints."""
    n = len(METRO_14)
    return Labels(
        "no truth", np.empty((0, n, 3)), METRO_14, np.empty((0, n, 2)), METRO_14, may_end_early=True
    )


def _seen_by(
    cameras: Arrays, file: Path | str, camera: str, world_mm: Float[np.ndarray, "*n 3"]
) -> tuple[Float[np.ndarray, "*n 3"], Pixels]:
    """Points of the world in a camera's frame, m, and in its video, px."""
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
    check(np.isfinite(array[index]).all(), where, "values that are not finite")
    return np.asarray(array[index])
