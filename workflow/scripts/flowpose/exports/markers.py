"""Export of 3D joints as motion capture markers, in the formats TRC and C3D.

Biomechanics software such as OpenSim reads these files. Each joint becomes one marker, in world
coordinates with y up and at a constant frame rate. docs/reference/exports.md describes the files.
"""

import textwrap
import warnings
from pathlib import Path

import c3d
import numpy as np

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.exports.doubts_file import format_doubts, write_doubts
from flowpose.exports.trajectories import make_markers, measure_fps, uniform_frames, uniform_times
from flowpose.geometry.vectors import is_finite
from flowpose.io.storage.atomic import atomic_write, write_text
from flowpose.people.person import Person

# C3D has 16 bits for the number of a frame. Readers ignore or misread its extensions for more.
_MAX_C3D_FRAME = 2**16 - 2
# C3D marks an invalid point by this residual.
_C3D_INVALID = -1
_C3D_BLOCK_BYTES = 512
# A parameter has at most 255 lines, and 32 kB.
_C3D_LINES, _C3D_COLUMNS = 255, 100


def write_trc(path: File, person: Person) -> None:
    """Write a person's refined 3D joints as a TRC marker file for OpenSim.

    The file uses metres, has y up, and runs at the video's frame rate. A joint is NaN in frames in
    which it is not visible. Doubts go to a file beside it.

    Args:
        path: The file to create or replace.
        person: The person's estimated pose over time.

    Raises:
        InputError: A hip or an ankle has no 3D position.
    """
    markers = make_markers(person, path)
    n_frames, n_markers = markers.shape[:2]
    first = uniform_frames(person.header)[0] + 1
    rate = f"{measure_fps(person.header):.6f}"
    header = {
        "DataRate": rate,
        "CameraRate": rate,
        "NumFrames": n_frames,
        "NumMarkers": n_markers,
        "Units": "m",
        "OrigDataRate": rate,
        "OrigDataStartFrame": first,
        "OrigNumFrames": n_frames,
    }
    lines = [
        ["PathFileType", "4", "(X/Y/Z)", Path(path).name],
        list(header),
        [str(value) for value in header.values()],
        # A marker's name spans its three columns.
        ["Frame#", "Time", *(f"{joint}\t\t" for joint in person.joints)],
        ["", "", *(f"{axis}{number}" for number in range(1, n_markers + 1) for axis in "XYZ")],
        [],
    ]
    rows = np.column_stack([uniform_times(person.header), markers.reshape(n_frames, -1)])
    # OpenSim refuses a row that ends in empty cells.
    for number, row in enumerate(rows, start=first):
        cells = ["NaN" if np.isnan(value) else f"{value:.6f}" for value in row]
        lines.append([str(number), *cells])
    write_text(path, "".join("\t".join(line) + "\n" for line in lines))
    write_doubts(path, person.doubts)


def write_c3d(path: File, person: Person) -> None:
    """Write a person's refined 3D joints as the points of a C3D motion capture file.

    The file uses millimetres, has y up, and runs at the video's frame rate. The number of its first
    frame gives the start time. A joint that is not visible has the residual -1, which marks an
    invalid point in C3D. Its coordinates are also NaN, for software that ignores the residual.

    Args:
        path: The file to create or replace.
        person: The person's estimated pose over time.

    Raises:
        InputError: The pose ends after frame 65,534, which is the limit of C3D, or a hip or an
            ankle has no 3D position.
    """
    first, last = (uniform_frames(person.header)[[0, -1]] + 1).tolist()
    fps = measure_fps(person.header)
    max_time_s = (_MAX_C3D_FRAME - 1) // fps
    check(
        last <= _MAX_C3D_FRAME,
        path,
        f"the pose ends at frame {last}, but C3D supports frame numbers only up to "
        f"{_MAX_C3D_FRAME}",
        f"export pose.trc, or cut the video into files of at most {max_time_s:.0f} s",
    )
    markers_mm = 1000 * make_markers(person, path)
    residuals = np.where(is_finite(markers_mm), 0, _C3D_INVALID)
    camera_masks = np.zeros_like(residuals)
    frames = np.dstack([markers_mm, residuals, camera_masks]).astype(np.float32)

    writer = c3d.Writer(point_rate=fps, point_units="mm")
    writer.set_start_frame(first)
    writer.set_point_labels(person.joints)
    writer.set_screen_axis("+X", "+Y")
    _add_doubts(writer, person)
    no_analog_data = np.empty((0, 0))
    writer.add_frames([(points, no_analog_data) for points in frames])
    with (
        atomic_write(path) as temporary,
        temporary.open("wb") as stream,
        # The writer warns that there are no analog data.
        warnings.catch_warnings(action="ignore", category=UserWarning),
    ):
        writer.write(stream)
        # c3d 0.6.0 has given each invalid point its last valid position, which pupyC3D 0.1.3 and
        # biomdp 0.11.2 show as a joint at rest. So the points are written again.
        stream.seek(_C3D_BLOCK_BYTES * (int(writer.header.data_block) - 1))
        stream.write(frames[..., :4].tobytes())


def _add_doubts(writer: c3d.Writer, person: Person) -> None:
    """Add any doubts about a person as the parameter FLOWPOSE:DOUBTS, in lines of ASCII text."""
    texts = (x.encode("ascii", "backslashreplace").decode() for x in format_doubts(person.doubts))
    if lines := [line for text in texts for line in textwrap.wrap(text, _C3D_COLUMNS)][:_C3D_LINES]:
        text = "".join(line.ljust(_C3D_COLUMNS) for line in lines)
        group = writer.get_create("FLOWPOSE")
        group.add_str("DOUBTS", "Why the pose may be wrong", text, _C3D_COLUMNS, len(lines))
