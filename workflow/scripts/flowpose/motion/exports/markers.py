"""Writers of poses as the markers of motion capture: TRC and C3D (docs/exports.md)."""

import warnings
from pathlib import Path

import c3d
import numpy as np

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.vectors import is_finite
from flowpose.motion.exports.trajectories import make_markers, uniform_times
from flowpose.pose.comparison import PoseComparison
from flowpose.storage.atomic import atomic_write, write_text

# C3D has 16 bits for the number of frames. Not all readers support its extensions for more.
_MAX_C3D_FRAMES = 2**16 - 2
# C3D marks an invalid point by this residual.
_C3D_INVALID = -1


def write_trc(path: File, pose: PoseComparison) -> None:
    """Write the refined joints as markers for OpenSim: m, y up, at the video's frame rate.

    Joints that are not visible are NaN.

    Raises:
        InputError: A hip or an ankle has no 3D position.
    """
    markers = make_markers(pose, path)
    n_frames, n_markers = markers.shape[:2]
    rate = f"{pose.video_fps:.6f}"
    header = {
        "DataRate": rate,
        "CameraRate": rate,
        "NumFrames": n_frames,
        "NumMarkers": n_markers,
        "Units": "m",
        "OrigDataRate": rate,
        "OrigDataStartFrame": 1,
        "OrigNumFrames": n_frames,
    }
    lines = [
        ["PathFileType", "4", "(X/Y/Z)", Path(path).name],
        list(header),
        [str(value) for value in header.values()],
        # A marker's name spans its three columns.
        ["Frame#", "Time", *(f"{joint}\t\t" for joint in pose.skeleton.joints)],
        ["", "", *(f"{axis}{number}" for number in range(1, n_markers + 1) for axis in "XYZ")],
        [],
    ]
    rows = np.column_stack([uniform_times(pose), markers.reshape(n_frames, -1)])
    # OpenSim refuses a row that ends in empty cells.
    for number, row in enumerate(rows, start=1):
        lines.append(
            [str(number), *("NaN" if np.isnan(value) else f"{value:.6f}" for value in row)]
        )
    write_text(path, "".join("\t".join(line) + "\n" for line in lines))


def write_c3d(path: File, pose: PoseComparison) -> None:
    """Write the refined joints as C3D points: mm, y up, at the video's frame rate.

    Joints that are not visible are marked as invalid.

    Raises:
        InputError: There are more than 65,534 frames, or a hip or an ankle has no 3D position.
    """
    n_frames = len(uniform_times(pose))
    check(
        n_frames <= _MAX_C3D_FRAMES,
        path,
        f"{n_frames} frames, but a C3D file has at most {_MAX_C3D_FRAMES}",
        "export pose.trc, or use a part of the video: frames.start, frames.end",
    )
    markers_mm = 1000 * make_markers(pose, path)
    residuals = np.where(is_finite(markers_mm), 0, _C3D_INVALID)
    camera_masks = np.zeros_like(residuals)
    frames = np.dstack([markers_mm, residuals, camera_masks]).astype(np.float32)

    writer = c3d.Writer(point_rate=pose.video_fps, point_units="mm")
    writer.set_point_labels(pose.skeleton.joints)
    writer.set_screen_axis("+X", "+Y")
    no_analog_data = np.empty((0, 0))
    writer.add_frames([(points, no_analog_data) for points in frames])
    with (
        atomic_write(path) as temporary,
        temporary.open("wb") as stream,
        # The writer warns that there are no analog data.
        warnings.catch_warnings(action="ignore", category=UserWarning),
    ):
        writer.write(stream)
