"""Read and write shots.csv, which lists the shots of a video: the stretches between its cuts.

A user can correct the table, and pass it back to flowpose to set the cuts by hand.
"""

from typing import TYPE_CHECKING

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.user_table import fold_heading, read_table

if TYPE_CHECKING:
    import pandas as pd

_FIRST_FRAME = "first_frame"


def tabulate_shots(header: FramesHeader) -> "pd.DataFrame":
    """Make a table with the first and last frame of each shot (a stretch between cuts) of a video.

    Args:
        header: The video's metadata: the numbers and timestamps of consecutive frames, and the
            frame numbers of the cuts.

    Returns:
        One row per shot, indexed by the shot's number from 1. The columns are `first_frame` and
        `last_frame` (frame numbers in the video), and `first_time_s` and `last_time_s`.
    """
    # A further export of the command needs no table, and this import would be a fifth of its time.
    import pandas as pd

    first, last = ([rows[end] for rows in header.split_at_cuts()] for end in (0, -1))
    columns = {"first_frame": header.index[first], "last_frame": header.index[last]}
    columns |= {"first_time_s": header.time[first], "last_time_s": header.time[last]}
    return pd.DataFrame(columns, index=pd.Index(header.shot[first], name="shot"))


def write_shots(path: File, header: FramesHeader) -> None:
    """Write a CSV file with the first and last frame of each shot (a stretch between cuts).

    Args:
        path: The file to write, usually shots.csv.
        header: The video's metadata: the numbers and timestamps of consecutive frames, and the
            frame numbers of the cuts.
    """
    write_text(path, tabulate_shots(header).to_csv(float_format="%.6f", lineterminator="\n"))


def read_first_frames(path: File) -> list[int]:
    """Read the frame numbers at which the shots of a video begin from a CSV file.

    To correct the cuts that the command `flowpose` has detected, edit its shots.csv, and pass the
    result of this function as the argument `cuts`.

    Args:
        path: A table with a column `first_frame`, such as shots.csv. Other columns are ignored.
            Commas, semicolons or tabs may separate the columns.

    Returns:
        The number of the first frame of each shot, counted from 0, in the order of the rows.

    Raises:
        InputError: The file is missing or not UTF-8, has no column `first_frame` of integers, or
            has an ambiguous row. The message names the line.

    Examples:
        >>> import tempfile
        >>> from pathlib import Path
        >>> import pandas as pd
        >>> from flowpose import steps
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     path = Path(folder, "shots.csv")
        ...     pd.DataFrame({"shot": [1, 2], "first_frame": [0, 120]}).to_csv(path, index=False)
        ...     steps.read_first_frames(path)
        [0, 120]
    """
    frames = []
    for row in read_table(path, _FIRST_FRAME, _name_column):
        text = row.spell_value(_FIRST_FRAME)
        problem = f"{_FIRST_FRAME} is {row.cells[_FIRST_FRAME]!r}"
        check(text.isdecimal(), row.where, problem, "write the frame's number with digits only")
        frames.append(int(text))
    return frames


def _name_column(heading: str) -> str | None:
    """Ignore every column of a table of shots but that of the first frames."""
    return _FIRST_FRAME if fold_heading(heading) == _FIRST_FRAME else None
