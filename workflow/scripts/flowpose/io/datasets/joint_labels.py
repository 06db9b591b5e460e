"""Readers of ground-truth joints, except those of Human3.6M (docs/own-estimates.md)."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flowpose.arrays import File, Joints3D, Points2D, Points3D
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.camera import correlate_with_image
from flowpose.geometry.skeletons import HIPS, METRO_14, Skeleton, convert_joints, find_skeleton
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.io.conventions import PEAKS_OR_FLAGS, clip_confidence
from flowpose.io.npz import (
    Arrays,
    get_numbers,
    get_strings,
    make_camera_reader,
    read_joints_npz,
    read_npz,
)
from flowpose.types.ground_truth import Labels

_M_PER_MM = 1e-3
_DIMENSIONS = {"joints_3d": 3, "joints_2d": 2}
# Labels relative to the hips have about half of their joints behind the camera.
_MIN_FRACTION_IN_FRONT = 0.9
# The projected 3D labels have at least this correlation with the 2D labels.
_MIN_CORRELATION = 0.9
# If no coordinate exceeds this, the annotations are normalized by the image size and not in px.
_MAX_NORMALIZED_COORDINATE = 2.0
# In OpenSim's models, the origin of each of these bodies is the centre of a joint.
_OPENSIM_JOINTS = {
    "talus": "ankle",
    "tibia": "knee",
    "femur": "hip",
    "hand": "wrist",
    "ulna": "elbow",
    "humerus": "shoulder",
}
_OPENSIM_BODIES = tuple(f"{body}_{side}" for side in "rl" for body in _OPENSIM_JOINTS)
_OPENSIM_SKELETON = Skeleton.with_midpoints(
    tuple(f"{side}_{joint}" for side in "rl" for joint in _OPENSIM_JOINTS.values())
)


def read_multiview(file: File, camera: str) -> Labels:
    """Read joints that calibrated cameras have seen, from an npz file like the demo's.

    Args:
        file: An npz with `joints_world_mm` (F, 14, 3) and the calibration, like that of the demo
            (resources/demo/README.md). A joint that is NaN or exactly at the origin is missing.
        camera: A name in its array `cameras`.

    Returns:
        The METRO_14 joints in this camera's coordinates, m, and projected to px of its video.

    Raises:
        InputError: The camera or an array is missing or malformed, or all joints are missing.
    """
    source = f"{file}: joints_world_mm"
    world_mm = get_numbers(read_npz(file), file, "joints_world_mm", "frames", len(METRO_14), 3)
    world_mm = world_mm.astype(float)
    world_mm[(world_mm == 0).all(-1)] = np.nan
    check(np.isfinite(world_mm).any(), source, "all joints are missing")
    return _project_to_camera(world_mm, file, camera, source)


def read_opencap(file: File, calibration: File, camera: str) -> Labels:
    """Read the JSON of OpenCap's visualizer, with a calibration of its camera.

    It has the joint centres of an OpenSim model (resources/opencap/README.md).

    Args:
        calibration: An npz with the calibration of the cameras and the start times of the videos.
        camera: A name in its array `cameras`.

    Returns:
        The METRO_14 joints in this camera's coordinates, m, and projected to px of its video. They
        are sampled at the times of the motion capture. The head is NaN.

    Raises:
        InputError: A file is malformed, or lacks the camera or a body.
    """
    with wrap_parse_errors(file, "the JSON of a motion that OpenCap's visualizer shows"):
        content = json.loads(Path(file).read_bytes())
        time = np.array(content["time"], np.float64)
        origins = [content["bodies"][body]["translation"] for body in _OPENSIM_BODIES]
        joints = np.array(origins, np.float64).reshape(len(origins), len(time), 3).swapaxes(0, 1)
    check(np.isfinite(joints).all(), f"{file}: translation", "some values are not finite")
    check((np.diff(time) > 0).all(), f"{file}: time", "the times do not increase")
    world_mm = 1000 * convert_joints(joints, _OPENSIM_SKELETON, METRO_14)
    labels = _project_to_camera(world_mm, calibration, camera, str(file))
    video_start_s = make_camera_reader(calibration, camera)("start_s")
    return replace(labels, time=time - video_start_s)


def read_npz_labels(file: File) -> Labels:
    """Read your own 3D labels, 2D labels or both from an npz file.

    Args:
        file: An npz with the names `joints` (J,), and `joints_3d` (F, J, 3) in m in the camera's
            coordinates, or `joints_2d` (F, J, 2) in px of the video, or both. NaN, or 0 in the
            optional array `confidence` (F, J), means that a joint has no label.

    Returns:
        The labels. Those that the file lacks are NaN.

    Raises:
        InputError: An array is missing or malformed, the 3D joints are not in the camera's
            coordinates, or the 2D joints are fractions of the image.
    """
    arrays = read_joints_npz(file)
    skeleton = find_skeleton(get_strings(arrays, file, "joints"), f"{file}: joints")
    given = [name for name in _DIMENSIONS if name in arrays]
    check(given, file, f"expected an array joints_3d or joints_2d, found {', '.join(arrays)}")
    first = given[0]
    n_frames = len(get_numbers(arrays, file, first, "frames", len(skeleton), _DIMENSIONS[first]))
    shape = n_frames, len(skeleton)
    points = {name: get_numbers(arrays, file, name, *shape, _DIMENSIONS[name]) for name in given}
    if "confidence" in arrays:
        scores = get_numbers(arrays, file, "confidence", *shape)
        confidence = clip_confidence(scores, points[first], PEAKS_OR_FLAGS, f"{file}: confidence")
        points = {name: mask_points(values, confidence > 0) for name, values in points.items()}
    return make_labels(points, skeleton, {name: f"{file}: {name}" for name in given})


def make_labels(points: Arrays, skeleton: Skeleton, sources: dict[str, str]) -> Labels:
    """Check the labels of every frame of a video.

    Args:
        points: `joints_3d` (F, J, 3) in m in the camera's coordinates, or `joints_2d` (F, J, 2) in
            px of the video, or both. NaN or 0 means that a joint has no label.
        sources: Where each of these is from, for messages.

    Raises:
        InputError: The 3D joints are not in the camera's coordinates, or the 2D joints are
            fractions of the image.
    """
    first = next(iter(points))
    shape = points[first].shape[:2]
    known = {name: np.full((*shape, n_axes), np.nan) for name, n_axes in _DIMENSIONS.items()}
    for name, values in points.items():
        known[name] = mask_points(values.astype(float), is_finite(values) & values.any(-1))
        check(np.isfinite(known[name]).any(), sources[name], "all joints are missing")

    joints_3d, joints_2d = known.values()
    remarks: tuple[str, ...] = ()
    if "joints_2d" in points:
        is_in_px = (np.abs(joints_2d) > _MAX_NORMALIZED_COORDINATE).any()
        problem = f"all joints are within {_MAX_NORMALIZED_COORDINATE:g} px of the image's corner"
        remedy = "are they fractions of the image? Multiply x by the video's width, y by its height"
        check(is_in_px, sources["joints_2d"], problem, remedy)
    else:
        remarks = ("the truth has no joints_2d, so the flow is not scored at the joints",)
    if "joints_3d" in points:
        _check_camera_coordinates(joints_3d, joints_2d, skeleton, sources["joints_3d"])
    return Labels(sources[first], joints_3d, skeleton, joints_2d, skeleton, remarks=remarks)


def read_no_labels() -> Labels:
    """Read no labels, so that no errors are computed."""
    joints_3d = np.empty((0, len(METRO_14), 3))
    joints_2d = np.empty((0, len(METRO_14), 2))
    return Labels("no truth", joints_3d, METRO_14, joints_2d, METRO_14, may_end_early=True)


def _check_camera_coordinates(
    joints_3d: Points3D, joints_2d: Points2D, skeleton: Skeleton, where: str
) -> None:
    """Check that 3D labels have hips, are in front of the camera, and fit the 2D labels."""
    has_hips = is_finite(convert_joints(joints_3d, skeleton, METRO_14)[:, HIPS]).all(1)
    check(has_hips.any(), where, "l_hip and r_hip are needed, as errors are relative to them")
    remedy = "use the camera's coordinates: its centre is the origin, x is right, y down, z forward"
    in_front = joints_3d[..., 2] > 0
    fraction = in_front.sum() / is_finite(joints_3d).sum()
    problem = f"{1 - fraction:.0%} of the joints are behind the camera"
    check(fraction > _MIN_FRACTION_IN_FRONT, where, problem, remedy)

    is_wrong = correlate_with_image(joints_3d, joints_2d) < _MIN_CORRELATION
    check(not is_wrong, where, "the projected 3D joints do not fit joints_2d", remedy)


def _project_to_camera(world_mm: Joints3D, calibration: File, camera: str, source: str) -> Labels:
    """Transform world joints to a camera's coordinates, and project them with OpenCV's model."""
    read_array = make_camera_reader(calibration, camera)

    def read_finite(name: str, *shape: int | str) -> Any:
        values = read_array(name, *shape)
        check(np.isfinite(values).all(), f"{calibration}: {name}", "some values are not finite")
        return values

    camera_mm = world_mm @ read_finite("R", 3, 3).T + read_finite("t_mm", 3)
    distortion = read_finite("distortion", "n")
    problem = f"expected 4, 5, 8, 12 or 14 coefficients, found {len(distortion)}"
    check(len(distortion) in (4, 5, 8, 12, 14), f"{calibration}: distortion", problem)
    points, matrix = camera_mm.reshape(-1, 1, 3), read_finite("K", 3, 3)
    pixels, _ = cv2.projectPoints(points, np.zeros(3), np.zeros(3), matrix, distortion)
    calibration_px = pixels.reshape(*camera_mm.shape[:2], 2)
    # The video may be a cropped and scaled copy of the one that was calibrated.
    scale = read_finite("video_to_calibration_scale")
    offset = read_finite("video_to_calibration_offset_px", 2)
    video_px = calibration_px / scale - offset
    return Labels(source, camera_mm * _M_PER_MM, METRO_14, video_px, METRO_14)
