"""Read ground-truth joints from a user's npz file, a multi-camera recording, or OpenCap.

Each reader returns `Labels` for a whole video, against which the estimated poses are scored. The
formats are described in docs/reference/inputs.md. Human3.6M and 3DPW have modules of their own.
"""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flowpose.arrays import File, Joints3D, Points2D, Points3D
from flowpose.errors import Message, check, wrap_parse_errors
from flowpose.geometry.camera import correlate_with_image
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import HIPS, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite, is_root_relative, mask_points
from flowpose.io.joints.conventions import PEAKS_OR_FLAGS, clip_confidence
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
_ALL_MISSING = "all joints are missing: each is NaN, 0 or unlabelled (check how they were exported)"
# Labels in the axes of a room often have many of their joints behind the camera.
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


def read_multiview(file: File, camera: str | None = None) -> Labels:
    """Read 3D joints in world coordinates from an npz file with calibrated cameras.

    Args:
        file: An npz file with the array `joints_world_mm` of shape (F, 14, 3), and the calibration
            of the cameras (see resources/demo/README.md). A joint that is NaN or exactly at the
            origin counts as missing.
        camera: The camera that filmed the video, as named in the file's array `cameras`. A file
            with one camera needs no name.

    Returns:
        The 14 joints of METRO_14 in metres in this camera's coordinates, and their projections in
        pixels of its video.

    Raises:
        InputError: The camera or an array is missing or malformed, or all joints are missing.
    """
    source = f"{file}: joints_world_mm"
    world_mm = get_numbers(read_npz(file), file, "joints_world_mm", "frames", len(METRO_14), 3)
    world_mm = world_mm.astype(float)
    world_mm[(world_mm == 0).all(-1)] = np.nan
    check(np.isfinite(world_mm).any(), source, _ALL_MISSING)
    return _project_to_camera(world_mm, file, camera, source)


def read_opencap(file: File, calibration: File, camera: str) -> Labels:
    """Read the joint centres in the JSON file of OpenCap's visualizer, with a camera calibration.

    The joint centres are the origins of the body segments of an OpenSim model (see
    resources/opencap/README.md).

    Args:
        file: The JSON file of a motion, as OpenCap's visualizer loads it.
        calibration: An npz file with the calibration of the cameras and the start time of each
            video.
        camera: The camera that filmed the video, as named in the calibration's array `cameras`.

    Returns:
        The 14 joints of METRO_14 in metres in this camera's coordinates, and their projections in
        pixels of its video. They are sampled at the times of the motion capture, not of the video's
        frames. The head is NaN.

    Raises:
        InputError: A file is malformed, or lacks the camera or a body segment.
    """
    with wrap_parse_errors(file, "the JSON of a motion that OpenCap's visualizer shows"):
        content = json.loads(Path(file).read_bytes())
        time = np.array(content["time"], np.float64)
        origins = [content["bodies"][body]["translation"] for body in _OPENSIM_BODIES]
        joints = np.array(origins, np.float64).reshape(len(origins), len(time), 3).swapaxes(0, 1)
    remedy = "export the motion from OpenCap again"
    check(np.isfinite(joints).all(), f"{file}: translation", "has NaN or inf values", remedy)
    check((np.diff(time) > 0).all(), f"{file}: time", "the timestamps do not increase", remedy)
    world_mm = 1000 * convert_joints(joints, _OPENSIM_SKELETON, METRO_14)
    labels = _project_to_camera(world_mm, calibration, camera, str(file))
    video_start_s = make_camera_reader(calibration, camera)("start_s")
    return replace(labels, time=time - video_start_s)


def read_npz_labels(file: File) -> Labels:
    """Read your own ground-truth joints, in 3D, in 2D or both, from an npz file.

    Args:
        file: An npz file with the J joint names in `joints`, and at least one of two arrays:
            `joints_3d` (F, J, 3) in metres from the camera's centre or from the hips, and
            `joints_2d` (F, J, 2) in pixels of the video. A joint has no label where it is NaN, or
            where the optional array `confidence` (F, J) is 0.

    Returns:
        The 3D and 2D labels of all F frames. If the file has only one kind, the other is all NaN.

    Raises:
        InputError: An array is missing or malformed, the 3D joints are not in camera coordinates,
            or the 2D joints are fractions of the image instead of pixels.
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
    """Validate a user's arrays of ground-truth joints, and wrap them as the labels of a video.

    Args:
        points: One or both of `joints_3d` (F, J, 3) in metres from the camera's centre or from
            the hips, and `joints_2d` (F, J, 2) in pixels of the video. A joint that is NaN or
            exactly at the origin has no label.
        skeleton: The names and the order of the J joints.
        sources: For each key of `points`, the file or argument that it came from, for error
            messages.

    Returns:
        The 3D and 2D labels of all F frames. If only one kind is given, the other is all NaN.

    Raises:
        InputError: An array has no labelled joint, the 3D joints lack the hips or are not in camera
            coordinates, or the 2D joints are fractions of the image instead of pixels.
    """
    first = next(iter(points))
    shape = points[first].shape[:2]
    known = {name: np.full((*shape, n_axes), np.nan) for name, n_axes in _DIMENSIONS.items()}
    for name, values in points.items():
        known[name] = mask_points(values.astype(float), is_finite(values) & values.any(-1))
        check(np.isfinite(known[name]).any(), sources[name], _ALL_MISSING)

    joints_3d, joints_2d = known.values()
    remarks: tuple[str, ...] = ()
    if "joints_2d" in points:
        is_in_px = (np.abs(joints_2d) > _MAX_NORMALIZED_COORDINATE).any()
        problem = f"all joints are within {_MAX_NORMALIZED_COORDINATE:g} px of the image's corner"
        remedy = "are they fractions of the image? Multiply x by the video's width, y by its height"
        check(is_in_px, sources["joints_2d"], problem, remedy)
    else:
        remark: Message = (
            "the ground truth has no joints_2d, so the flow is not scored at the joints"
        )
        remarks = (remark,)
    if "joints_3d" in points:
        _check_camera_coordinates(joints_3d, joints_2d, skeleton, sources["joints_3d"])
    return Labels(sources[first], joints_3d, skeleton, joints_2d, skeleton, remarks=remarks)


def read_no_labels() -> Labels:
    """Read no file: the video has no ground truth, and gets no errors that need one.

    Returns:
        Empty labels with zero frames.
    """
    joints_3d = np.empty((0, len(METRO_14), 3))
    joints_2d = np.empty((0, len(METRO_14), 2))
    return Labels("no truth", joints_3d, METRO_14, joints_2d, METRO_14, may_end_early=True)


def _check_camera_coordinates(
    joints_3d: Points3D, joints_2d: Points2D, skeleton: Skeleton, where: str
) -> None:
    """Raise an InputError unless ground-truth 3D joints are plausibly in camera coordinates.

    Both hips must be labelled in some frame, over 90 % of the joints must be in front of the
    camera, and their projections must correlate with `joints_2d` if there are 2D labels. `where`
    names the labels in the error message. Joints relative to the hips need only both hips:
    `check_relative_axes` checks them once the camera is known.
    """
    main_joints = convert_joints(joints_3d, skeleton, METRO_14)
    has_hips = is_finite(main_joints[:, HIPS]).all(1)
    problem = "no frame has labels for both l_hip and r_hip"
    remedy = "3D errors are relative to the hips' midpoint; a joint at (0, 0, 0) has no label"
    check(has_hips.any(), where, problem, remedy)
    if is_root_relative(main_joints):
        return
    remedy = "use the camera's axes: x right, y down, z forward"
    remedy += ", from its centre or from the hips' midpoint"
    in_front = joints_3d[..., 2] > 0
    fraction = in_front.sum() / is_finite(joints_3d).sum()
    problem = f"{1 - fraction:.0%} of the joints are behind the camera"
    check(fraction > _MIN_FRACTION_IN_FRONT, where, problem, remedy)

    is_wrong = correlate_with_image(joints_3d, joints_2d) < _MIN_CORRELATION
    check(not is_wrong, where, "the projected 3D joints do not fit joints_2d", remedy)


def _project_to_camera(
    world_mm: Joints3D, calibration: File, camera: str | None, source: str
) -> Labels:
    """Convert ground-truth joints from world to camera coordinates, and project them to 2D.

    Returns:
        Labels with the 3D joints in metres, and the 2D joints in pixels of the video.
    """
    read_array = make_camera_reader(calibration, camera)

    def read_finite(name: str, *shape: int | str) -> Any:
        values = read_array(name, *shape)
        check(np.isfinite(values).all(), f"{calibration}: {name}", "has NaN or inf", "recalibrate")
        return values

    camera_mm = world_mm @ read_finite("R", 3, 3).T + read_finite("t_mm", 3)
    distortion = read_finite("distortion", "n")
    problem = f"expected 4, 5, 8, 12 or 14 coefficients as in OpenCV, found {len(distortion)}"
    check(len(distortion) in (4, 5, 8, 12, 14), f"{calibration}: distortion", problem)
    points, matrix = camera_mm.reshape(-1, 1, 3), read_finite("K", 3, 3)
    pixels, _ = cv2.projectPoints(points, np.zeros(3), np.zeros(3), matrix, distortion)
    calibration_px = pixels.reshape(*camera_mm.shape[:2], 2)
    # The video may be a cropped and scaled copy of the one that was calibrated.
    scale = read_finite("video_to_calibration_scale")
    offset = read_finite("video_to_calibration_offset_px", 2)
    video_px = calibration_px / scale - offset
    return Labels(source, camera_mm * _M_PER_MM, METRO_14, video_px, METRO_14)
