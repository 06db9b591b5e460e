"""Readers of files with 3D poses: plain npz, MediaPipe and 4D-Humans (PHALP).

Most of these files also have 2D keypoints. Each reader returns a `People` table.
"""

from typing import Any

import numpy as np

from flowpose.arrays import File
from flowpose.errors import check, format_count, wrap_parse_errors
from flowpose.estimates.sources.conversion import make_people
from flowpose.formats import PoseAxes
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, Skeleton
from flowpose.io.joints.conventions import PROBABILITIES, is_detected
from flowpose.io.joints.timeline import Timeline
from flowpose.io.npz import Arrays, get_numbers, get_strings, make_camera_reader, read_joints_npz
from flowpose.io.pickles import read_joblib
from flowpose.types.people import People

_N_PHALP_JOINTS = 45
# PHALP lists the 25 joints of OpenPose first, and then the 14 joints of METRO.
_METRO_IN_PHALP = slice(25, 39)


def read_no_pose(timeline: Timeline) -> None:
    """Read no file: flowpose's lifting network predicts the 3D pose from the 2D keypoints.

    This function stands in for a reader of 3D pose files when the user has only 2D keypoints, and
    has set `pose: {format: none}` in the config. It does nothing and returns None.
    """


def read_npz_estimates(file: File, timeline: Timeline, axes: PoseAxes | None = None) -> People:
    """Read one person's 2D keypoints, 3D joints or both from a plain npz file of any tool.

    Args:
        file: An npz file with the joint names in `joints`, shape (J,), and at least one of
            `joints_2d` in px of the original video, shape (F, J, 2), and `joints_3d` in m, shape
            (F, J, 3), for F frames. `confidence`, shape (F, J), is optional. Missing joints are
            NaN.
        timeline: Maps the frames in the file to the frames of the video.
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation). The
            default, None, selects "crop" if the joint names are MediaPipe's, and "camera" for all
            other skeletons.

    Returns:
        The person's joints, with one row for each frame in which at least one joint is known.

    Raises:
        InputError: An array is missing, has a wrong shape or range, or does not fit the video.
    """
    content = read_joints_npz(file)
    skeleton = find_skeleton(get_strings(content, file, "joints"), f"{file}: joints")
    problem = "expected joints_2d or joints_3d among the arrays of the file, but found neither"
    check({"joints_2d", "joints_3d"} & content.keys(), file, problem, "add one of them")
    arrays: Arrays = {}
    for name, shape in {"joints_2d": (2,), "joints_3d": (3,), "confidence": ()}.items():
        if name in content:
            length = next(map(len, arrays.values()), "frames")
            arrays[name] = get_numbers(content, file, name, length, len(skeleton), *shape)
    return convert_arrays(file, timeline, skeleton, arrays, axes)


def convert_arrays(
    source: File, timeline: Timeline, skeleton: Skeleton, arrays: Arrays, axes: PoseAxes | None
) -> People:
    """Convert per-frame arrays of one person's joints into a table with one row per frame.

    Args:
        source: The name by which error messages refer to the arrays, such as their file's path.
        timeline: Maps the F frames of the arrays to the frames of the video.
        skeleton: The names of the J joints.
        arrays: Any of `joints_2d` in px of the original video, shape (F, J, 2), `confidence`, shape
            (F, J), and `joints_3d` in m, shape (F, J, 3).
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation). The
            default, None, selects "crop" if the joint names are MediaPipe's, and "camera" for all
            other skeletons.

    Returns:
        The person's joints, with one row for each frame in which at least one joint is known.

    Raises:
        InputError: The number of frames does not fit the video, or a confidence is NaN or out of
            range.
    """
    if "confidence" in arrays and "joints_2d" in arrays:
        has_nan = np.isnan(arrays["confidence"][is_detected(arrays["joints_2d"])]).any()
        problem = "some values are NaN although joints_2d are known for these joints"
        check(not has_nan, f"{source}: confidence", problem, "use 0 instead of NaN")
    (length,) = set(map(len, arrays.values()))
    frames = timeline.locate(source, np.arange(length), is_array=True)
    floats = {name: array.astype(float) for name, array in arrays.items()}
    return make_people(source, timeline.header, frames, skeleton, axes=axes, **floats)


def read_mediapipe(file: File, timeline: Timeline, camera: str) -> People:
    """Read MediaPipe's 2D and 3D landmarks from an npz file with several camera views.

    Args:
        file: An npz file with one person's landmarks for several cameras, as
            resources/demo/README.md describes. MediaPipe's visibility is used as the confidence.
        timeline: Maps the frames in the file to the frames of the video.
        camera: The camera to read, as a name in the file's array `cameras`.

    Returns:
        The person's 33 landmarks, in 2D (px of the original video) and in 3D (m).

    Raises:
        InputError: The camera or an array is missing, an array has a wrong shape, or the file does
            not fit the video.
    """
    read_array = make_camera_reader(file, camera)
    points = read_array("image_px", "frames", len(MEDIAPIPE_33), 2)
    shape = points.shape[:2]
    return make_people(
        file,
        timeline.header,
        timeline.locate(file, np.arange(len(points)), is_array=True),
        MEDIAPIPE_33,
        joints_2d=points,
        confidence=read_array("visibility", *shape),
        limits=PROBABILITIES,
        image_size=tuple(read_array("image_size_px", 2).astype(int).tolist()),
        joints_3d=read_array("world_m", *shape, 3),
    )


def read_phalp(file: File, timeline: Timeline, axes: PoseAxes = "crop") -> People:
    """Read 3D poses, and their projections as keypoints, from 4D-Humans' `demo_<video>.pkl`.

    The file is written by PHALP, the tracker of 4D-Humans (Goel et al., ICCV 2023). Poses that
    PHALP only predicts for an occluded person are left out.

    Args:
        file: The joblib file with PHALP's results for each frame.
        timeline: Maps the frames in the file to the frames of the video.
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation).

    Returns:
        14 body joints of each person, in 2D (px of the original video) and in 3D (m).

    Raises:
        InputError: The file is malformed, does not fit the video, or has no people.
    """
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
        problem = f"nobody was found in its {format_count(len(results), 'frame')}"
        check(rows, file, problem, "check that 4D-Humans ran on the right video")
        numbers, ids, sizes, joints_2d, joints_3d = map(np.array, zip(*rows, strict=True))
        joints_2d = joints_2d.reshape(len(rows), _N_PHALP_JOINTS, 2)[:, _METRO_IN_PHALP]
        joints_3d = joints_3d.reshape(len(rows), _N_PHALP_JOINTS, 3)[:, _METRO_IN_PHALP]
        height, width = sizes[0].tolist()
    # The 2D joints are normalized by the side of the image after padding it to a square.
    side = max(width, height)
    padding = ((side - width) // 2, (side - height) // 2)
    return make_people(
        file,
        timeline.header,
        timeline.locate(file, numbers, len(results)),
        METRO_14,
        ids=ids.tolist(),
        joints_2d=joints_2d * side - padding,
        image_size=(width, height),
        joints_3d=joints_3d,
        axes=axes,
    )
