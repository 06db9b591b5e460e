"""The reader of TRC, the text format of markers that OpenSim, OpenCap and Pose2Sim use.

After a header, each row has a frame number, a time in s, and x, y and z of each marker.
"""

from itertools import compress, count, product
from pathlib import Path
from typing import NamedTuple

import numpy as np
from jaxtyping import Float, Int

from flowpose._utils.text import decode_text
from flowpose.arrays import File, Indices, Points3D, Values
from flowpose.doubts import report_doubt
from flowpose.errors import InputError, Message, check, wrap_parse_errors
from flowpose.estimates.sources.conversion import make_people
from flowpose.formats import PoseAxes
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_names import find_skeleton, squash
from flowpose.io.joints.conventions import FRAME_COUNT_TOLERANCE
from flowpose.io.joints.plausibility import FLAT_POSE_REMEDY
from flowpose.io.joints.timeline import Timeline
from flowpose.types.people import People

_FIRST_MARKER_COLUMN = 2
_M_PER_UNIT = {"m": 1.0, "cm": 1e-2, "mm": 1e-3}
# The markers on both sides of a wrist, in two of OpenSim's marker sets and in Vicon's Plug-in Gait.
_WRIST_MARKERS = ("faradius", "faulna"), ("wristlat", "wristmed"), ("wra", "wrb")
# TRC files and videos both round their times, often to whole ms.
_ROUNDING_S = 1.1e-3
# Rows that are more than this many of their usual intervals apart have a gap between them.
_MAX_INTERVALS = 1.5
_REMEDY: Message = (
    "make the column Time count from the video's first frame. Or place the rows without it: "
    "frames: {first: 0} beside the format means a row for each frame from frame 0 on"
)


class _Table(NamedTuple):
    """The content of a TRC file with n rows.

    Attributes:
        header: The header's values, such as "60", by their squashed keys, such as "datarate".
        markers: The names of the J markers.
        lines: The line of each row in the file, from 1.
        numbers: The column Frame#.
        times: The column Time, in s.
        points: The markers in m; NaN where missing.
    """

    header: dict[str, str]
    markers: list[str]
    lines: list[int]
    numbers: Values
    times: Values
    points: Float[np.ndarray, "n J 3"]


def read_trc(file: File, timeline: Timeline, axes: PoseAxes = "world") -> People:
    """Read one person's 3D markers from a TRC file of OpenCap, Pose2Sim or OpenSim.

    The column Time places each row in the video, so the file may have gaps or another rate. A
    warning is logged if the markers never move along one axis, as in the 2D estimates of Sports2D.

    Args:
        file: A TRC file in m, cm or mm, whose markers have names such as `LHip` or `L_HJC`.
        timeline: The video's frames. If the user has stated `frames`, the times are ignored.
        axes: How the axes of the 3D joints are oriented: "camera" (as the real camera), "crop" (as
            a virtual camera that points at the person), or "world" (any fixed orientation).

    Returns:
        The markers in m, without 2D keypoints.

    Raises:
        InputError: The file is malformed, has times outside the video, has no frames, or has no
            marker with a known name.
    """
    table = _add_wrists(_parse_trc(file))
    skeleton = find_skeleton(table.markers, f"{file}: markers")
    # Sports2D gives each marker a constant z. A real marker's varies by at least its noise.
    ranges = np.fmax.reduce(table.points) - np.fmin.reduce(table.points)
    is_constant = np.nan_to_num(ranges).max(0) == 0
    if is_constant.any() and not is_constant.all():
        report_doubt(
            "estimate", "%s: the depths of the markers never change. %s", file, FLAT_POSE_REMEDY
        )
    if timeline.frames:
        frames, points = timeline.locate(file, _count_rows(table)), table.points
    else:
        frames, points = _place_by_time(file, table, timeline.header)
    return make_people(file, timeline.header, frames, skeleton, joints_3d=points, axes=axes)


def _parse_trc(file: File) -> _Table:
    """Parse a TRC file, and raise an InputError that names the line of a fault."""
    with wrap_parse_errors(file, "a TRC file"):
        text = decode_text(Path(file).read_bytes(), file)
    # A spreadsheet may quote cells. No cell of a TRC file has a tab or a line break in it.
    cells = ([cell.strip(' "') for cell in line.split("\t")] for line in text.splitlines())
    rows = {line: row for line, row in enumerate(cells, 1) if any(row)}
    lines = list(rows)
    are_names = (bool({"frame", "time"} & set(map(squash, row[:2]))) for row in rows.values())
    start = next(compress(count(), are_names), 0)
    problem = "expected a TRC file's header, and then a line that begins with Frame#"
    check(start >= 2, file, problem, "separate the cells by tabs")
    keys, values, names = (rows[line] for line in lines[start - 2 : start + 1])
    # Some of OpenSim's files have several tabs between the values.
    header = dict(zip(map(squash, filter(None, keys)), filter(None, values), strict=False))
    unit = header.get("units", "").lower()
    problem = f"expected the Units m, cm or mm, found {unit!r}"
    check(unit in _M_PER_UNIT, f"{file}: line {lines[start - 1]}", problem, "convert the markers")

    markers = _parse_markers(names[_FIRST_MARKER_COLUMN:], header, f"{file}: line {lines[start]}")
    # The line below the names labels the columns as X1, Y1, Z1 and so on.
    lines = [line for line in lines[start + 1 :] if not {"X1", "x1", "X"} & set(rows[line][:3])]
    check(lines, file, "the file contains no frames", "export it again, with marker positions")
    width = _FIRST_MARKER_COLUMN + 3 * len(markers)
    table = np.array([_parse_row(rows[line], width, f"{file}: line {line}") for line in lines])
    points = _M_PER_UNIT[unit] * table[:, _FIRST_MARKER_COLUMN:].reshape(
        len(lines), len(markers), 3
    )
    # Some tools write missing markers as zeros.
    points[(points == 0).all(-1)] = np.nan
    return _Table(header, markers, lines, table[:, 0], table[:, 1], points)


def _parse_markers(cells: list[str], header: dict[str, str], where: str) -> list[str]:
    """List the markers' names. A marker without a name keeps its place, as ""."""
    columns = [column for column, cell in enumerate(cells) if cell]
    if all(column % 3 == 0 for column in columns):
        return cells[: max(columns, default=-1) + 1 : 3]
    # The names do not stand above their columns, so only their count shows that none is lost.
    stated = header.get("nummarkers", str(len(columns)))
    problem = f"found {len(columns)} names, but NumMarkers is {stated}"
    check(stated == str(len(columns)), where, problem, "put three tabs after each name")
    return [cells[column] for column in columns]


def _parse_row(cells: list[str], width: int, where: str) -> list[float]:
    """Convert the cells of a row to `width` numbers, with NaN for empty and absent cells."""
    # Editors drop the tabs at the end of a line, so a row may lack its last markers.
    n_filled = max(n for n, cell in enumerate(cells, 1) if cell)
    is_whole = n_filled == 1 or (n_filled - _FIRST_MARKER_COLUMN) % 3 == 0
    problem = f"expected a frame, a time and 3 cells for each marker, found {n_filled} cells"
    check(is_whole, where, problem, "is the file cut off, or has a tab been lost or added?")
    return [_parse_number(cell, where) for cell in (cells + [""] * width)[:width]]


def _parse_number(cell: str, where: File) -> float:
    """Convert a number with a decimal point or a decimal comma. An empty cell is NaN."""
    try:
        return float(cell.replace(",", ".") or "nan")
    except ValueError:
        remedy = "leave the cells of a missing marker empty"
        raise InputError(f"{where}: expected a number, found {cell!r} ({remedy})") from None


def _add_wrists(table: _Table) -> _Table:
    """Add the wrists' centres, which OpenSim's files lack, between the markers on their sides."""
    names = list(map(squash, table.markers))
    for side, ends in product("lr", _WRIST_MARKERS):
        if all(side + end in names for end in ends):
            centre = table.points[:, [names.index(side + end) for end in ends]].mean(1)
            points = np.concatenate([table.points, centre[:, None]], axis=1)
            # The abbreviation gives way to a wrist that the file has itself.
            table = table._replace(markers=[*table.markers, f"{side}_wri"], points=points)
    return table


def _count_rows(table: _Table) -> Indices:
    """Number the rows from 0, also counting the rows that the column Frame# shows to be missing."""
    steps = np.nan_to_num(np.diff(table.numbers), posinf=0, neginf=0).astype(int)
    if not len(steps) or steps.min() < 1:
        return np.arange(len(table.numbers))
    return np.r_[0, np.cumsum(steps // np.gcd.reduce(steps))]


def _place_by_time(file: File, table: _Table, header: FramesHeader) -> tuple[Indices, Points3D]:
    """Find the video's frames that the rows cover, and the markers at the times of these frames.

    Raises:
        InputError: The times do not increase, or do not fit the video.
    """
    increases = np.diff(table.times, prepend=-np.inf) > 0
    where = f"{file}: line {table.lines[increases.argmin()]}"
    check(increases.all(), where, "the time is missing, or does not increase", _REMEDY)

    video = header.video
    # The header has the times of only the selected frames, and the video's rate may vary.
    frames = np.arange(video.n_frames)
    delays = np.interp(frames, header.index, header.time - header.index / video.fps)
    times, rate = _undo_habits_of_pose2sim(file, table, header)
    frame_times = frames / rate if rate else frames / video.fps + delays

    end, margin = (video.n_frames - 1) / video.fps, (FRAME_COUNT_TOLERANCE + 0.5) / video.fps
    end = max(end, frame_times[-1])
    spans = f"the times run from {times[0]:g} to {times[-1]:g} s, but the video's from 0 to {end:g}"
    is_outside = (times < -margin) | (times > end + margin)
    check(not is_outside.any(), f"{file}: line {table.lines[is_outside.argmax()]}", spans, _REMEDY)
    # A tool that was told a wrong rate also writes a row for each frame.
    is_squeezed = len(times) == video.n_frames and times[-1] - times[0] < 0.9 * end - margin
    check(not is_squeezed, file, f"there is a row for each frame, and {spans}", _REMEDY)
    return _resample(table.points, times, frame_times, video.fps)


def _undo_habits_of_pose2sim(file: File, table: _Table, header: FramesHeader) -> tuple[Values, int]:
    """Correct for the two ways in which Pose2Sim's times differ from those of the video.

    Returns:
        The time of each row in s. And the rate in Hz at which the file counts the video's frames,
        or 0 if its times are true ones.
    """
    rate, first, n_rows = (
        _parse_number(table.header.get(squash(key), ""), f"{file}: {key}")
        for key in ("DataRate", "OrigDataStartFrame", "NumFrames")
    )
    times, video = table.times, header.video
    counts_frames = np.allclose(times * rate, table.numbers, rtol=0, atol=0.1)
    # Its versions until 2024 number the rows from 1, and state the first frame only in the header.
    if counts_frames and table.numbers[0] == 1 and n_rows == len(times) and first >= 0:
        times = times + (first - 1) / rate
    # It rounds a rate such as 29.97 Hz, so its times drift, while its rows remain the frames.
    is_rounded = rate == round(video.fps) and not np.isclose(rate, video.fps)
    has_frames = counts_frames or len(times) == video.n_frames
    return times, int(rate) if is_rounded and has_frames else 0


def _resample(
    points: Float[np.ndarray, "n J 3"],
    times: Values,
    frame_times: Float[np.ndarray, "F"],
    fps: float,
) -> tuple[Int[np.ndarray, "T"], Points3D]:
    """Interpolate the markers at the frames' times, but neither across gaps nor beyond the ends.

    Returns:
        The numbers of the frames that have markers, and those markers.
    """
    # A frame at the time of a row gets this row as both of its neighbours.
    before = np.searchsorted(times, frame_times + _ROUNDING_S, "right") - 1
    after = np.searchsorted(times, frame_times - _ROUNDING_S)
    frames = np.flatnonzero((before >= 0) & (after < len(times)))
    before, after = before[frames], after[frames]
    intervals = times[after] - times[before]
    offsets = frame_times[frames] - times[before]
    weights = np.divide(offsets, intervals, out=np.zeros(len(frames)), where=intervals != 0)
    resampled = points[before] + weights[:, None, None] * (points[after] - points[before])
    usual = max(np.median(np.diff(times)) if len(times) > 1 else 0, 1 / fps)
    is_covered = intervals <= _MAX_INTERVALS * usual
    return frames[is_covered], resampled[is_covered]
