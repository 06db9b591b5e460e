"""The reader of TRC, the text format of markers that OpenSim, OpenCap and Pose2Sim use."""

import csv
from pathlib import Path

import numpy as np

from flowpose.arrays import File
from flowpose.doubts import report_doubt
from flowpose.errors import check, wrap_parse_errors
from flowpose.estimates.sources.poses import convert_arrays
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import find_skeleton
from flowpose.io.joints.plausibility import FLAT_POSE_REMEDY
from flowpose.io.joints.timeline import Timeline
from flowpose.types.people import People

# A row of a TRC file begins with the frame number and the time.
_TRC_FIRST_MARKER_COLUMN = 2
_M_PER_TRC_UNIT = {"m": 1.0, "mm": 1e-3}


def read_trc(file: File, timeline: Timeline, axes: PoseAxes = "world") -> People:
    """Read one person's 3D markers from a TRC file of OpenCap, Pose2Sim or OpenSim.

    A warning is logged if the markers never move along one axis, as in the 2D estimates of
    Sports2D.

    Args:
        file: A TRC file in m or mm, whose markers have names such as `LHip`.
        timeline: Maps the frames in the file to the frames of the video.
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation).

    Returns:
        The markers in m, without 2D keypoints.

    Raises:
        InputError: The file is malformed, does not fit the video, has no frames, or has no marker
            with a known name.
    """
    with wrap_parse_errors(file, "markers in TRC with units of m or mm"):
        with Path(file).open(encoding="utf-8-sig", errors="replace", newline="") as stream:
            _, keys, values, column_names, _, *lines = csv.reader(stream, delimiter="\t")
        header = dict(zip(keys, values, strict=False))
        m_per_unit = _M_PER_TRC_UNIT[header["Units"].strip()]
        start = _TRC_FIRST_MARKER_COLUMN
        markers = [name.strip() for name in column_names[start:] if name.strip()]
        end = start + 3 * len(markers)
        rows = [line[start:end] for line in lines if any(cell.strip() for cell in line)]
        points = np.array([[float(cell.strip() or "nan") for cell in row] for row in rows])
        points = m_per_unit * points.reshape(len(rows), len(markers), 3)
    check(rows, file, "the file contains no frames", "export it again, with marker positions")
    # Some tools write missing markers as zeros.
    points[(points == 0).all(-1)] = np.nan
    # Sports2D gives each marker a constant z. A real marker's varies by at least its noise.
    ranges = np.fmax.reduce(points) - np.fmin.reduce(points)
    is_constant = np.nan_to_num(ranges).max(0) == 0
    if is_constant.any() and not is_constant.all():
        report_doubt(
            "estimate", "%s: the depths of the markers never change. %s", file, FLAT_POSE_REMEDY
        )
    skeleton = find_skeleton(markers, f"{file}: markers")
    return convert_arrays(file, timeline, skeleton, {"joints_3d": points}, axes)
