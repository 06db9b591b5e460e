"""Poses as points in C3D, for tools of motion laboratories, see docs/exports.md."""

import warnings
from pathlib import Path

import c3d
import numpy as np

from flowpose.errors import check
from flowpose.exports.exported_pose import ExportedPose, even_times, video_rate
from flowpose.storage.whole_files import replacing

_MM_PER_M = 1000
# C3D has 16 bits for the number of frames. Not all readers support its extensions for more.
_MAX_FRAMES = 2**16 - 2


def write(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.c3d: the pose after the method, mm, y up.

    Raises:
        InputError: the frames have no times, there are too many, or hips or ankles are not known.
    """
    n_frames = len(even_times(pose.header, path))
    check(
        n_frames <= _MAX_FRAMES,
        path,
        f"{n_frames} frames, but a C3D file has at most {_MAX_FRAMES}",
        "export pose.trc, or use a part of the video: frames.start, frames.end",
    )
    writer = c3d.Writer(point_rate=video_rate(pose.header, path), point_units="mm")
    writer.set_point_labels(pose.skeleton.joints)
    writer.set_screen_axis("+X", "+Y")
    points = _MM_PER_M * pose.markers(path)
    # The residual is 0 for a known point, and -1 for an unknown one.
    residuals = np.where(np.isfinite(points).all(-1), 0, -1)
    rows = np.dstack([points, residuals, 0 * residuals]).astype(np.float32)
    writer.add_frames([(row, np.empty((0, 0))) for row in rows])
    with (
        replacing(path) as temporary,
        temporary.open("wb") as stream,
        # There are no analog data.
        warnings.catch_warnings(action="ignore", category=UserWarning),
    ):
        writer.write(stream)
