"""The formats of true joints (docs/own-estimates.md). Wrong files raise an InputError."""

import json
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flowpose.arrays import File, Joints3D
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.skeletons import METRO_14, Skeleton, convert_joints, find_skeleton
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.io.npz import get_numbers, get_strings, make_camera_reader, read_npz
from flowpose.types.ground_truth import Labels

_M_PER_MM = 1e-3
# If all joints are within this distance of the upper left corner, px, they are not in px.
_FRACTIONS_END = 2.0
# The origins of these bodies of OpenSim's models are the centres of those joints.
_BODIES = "talus", "tibia", "femur", "hand", "ulna", "humerus"
_JOINTS = "ankle", "knee", "hip", "wrist", "elbow", "shoulder"
_OPENSIM = Skeleton.with_midpoints(tuple(map("_".join, product("rl", _JOINTS))))


def read_multiview(file: File, camera: str) -> Labels:
    """Joints triangulated from calibrated cameras, seen from one: see resources/demo/README.md.

    A joint that is NaN or exactly at the origin is unknown.
    """
    source = f"{file}: joints_world_mm"
    world = get_numbers(read_npz(file), file, "joints_world_mm", "frames", 14, 3).astype(float)
    world[(world == 0).all(-1)] = np.nan
    check(np.isfinite(world).any(), source, "no joint is known")
    return _seen_by(file, camera, world, source)


def read_opencap(file: File, calibration: File, camera: str) -> Labels:
    """Joint centres in the JSON of OpenCap's visualizer: see resources/opencap/README.md."""
    bodies = [f"{body}_{side}" for side in "rl" for body in _BODIES]
    with wrap_parse_errors(file, "the JSON of a motion that OpenCap's visualizer shows"):
        content = json.loads(Path(file).read_text())
        time = np.array(content["time"], np.float64)
        origins = [content["bodies"][body]["translation"] for body in bodies]
        joints = np.array(origins, np.float64).reshape(len(bodies), len(time), 3).swapaxes(0, 1)
    check(np.isfinite(joints).all(), f"{file}: translation", "values that are not finite")
    check((np.diff(time) > 0).all(), f"{file}: time", "the times do not increase")
    labels = _seen_by(
        calibration, camera, 1000 * convert_joints(joints, _OPENSIM, METRO_14), str(file)
    )
    return replace(labels, time=time - make_camera_reader(calibration, camera)("start_s"))


def read_annotated(file: File) -> Labels:
    """Joints marked by hand: an npz with the names `joints` (K), and `joints_2d` (F, K, 2), px.

    NaN, or 0 in the optional array `confidence` (F, K), means that a joint is not marked.
    """
    data, source = read_npz(file), f"{file}: joints_2d"
    skeleton = find_skeleton(get_strings(data, file, "joints"), f"{file}: joints")
    points = get_numbers(data, file, "joints_2d", "frames", len(skeleton), 2).astype(float)
    if "confidence" in data:
        points = mask_points(points, get_numbers(data, file, "confidence", *points.shape[:2]) > 0)
    check(is_finite(points).any(), source, "no joint is known")
    problem = f"all are within {_FRACTIONS_END:g} px of the corner"
    remedy = "are they fractions of the image? Multiply x by the video's width, y by its height"
    check((np.abs(points[is_finite(points)]) > _FRACTIONS_END).any(), source, problem, remedy)
    return Labels(source, np.full((len(points), 14, 3), np.nan), METRO_14, points, skeleton)


def read_no_labels() -> Labels:
    """The labels of a video without ground truth: no frame has joints."""
    nothing = np.empty((0, len(METRO_14), 3))
    return Labels("no truth", nothing, METRO_14, nothing[..., :2], METRO_14, may_end_early=True)


def _seen_by(file: File, camera: str, world_mm: Joints3D, source: str) -> Labels:
    """Joints of the world in the axes of a camera, and in its video."""
    calibration = make_camera_reader(file, camera)

    def read(name: str, *shape: int | str) -> Any:
        values = calibration(name, *shape)
        check(np.isfinite(values).all(), f"{file}: {name}", "values that are not finite")
        return values

    points, distortion = world_mm @ read("R", 3, 3).T + read("t_mm", 3), read("distortion", "n")
    problem = f"expected 4, 5, 8, 12 or 14 coefficients, found {len(distortion)}"
    check(len(distortion) in (4, 5, 8, 12, 14), f"{file}: distortion", problem)
    zero = np.zeros(3)
    pixels, _ = cv2.projectPoints(points.reshape(-1, 3), zero, zero, read("K", 3, 3), distortion)
    pixels = pixels / read("video_to_calibration_scale") - read("video_to_calibration_offset_px", 2)
    return Labels(source, points * _M_PER_MM, METRO_14, pixels.reshape(-1, 14, 2), METRO_14)
