"""shots.csv: a row for each shot of a video."""

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import wrap_parse_errors
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import write_text


def tabulate_shots(header: FramesHeader) -> pd.DataFrame:
    """List the first and the last frame of each shot among consecutive frames, with their times."""
    first, last = ([rows[end] for rows in header.split_at_cuts()] for end in (0, -1))
    columns = {"first_frame": header.index[first], "last_frame": header.index[last]}
    columns |= {"first_time_s": header.time[first], "last_time_s": header.time[last]}
    return pd.DataFrame(columns, index=pd.Index(header.shot[first], name="shot"))


def write_shots(path: File, header: FramesHeader) -> None:
    """Write the result of `tabulate_shots`."""
    write_text(path, tabulate_shots(header).to_csv(float_format="%.6f", lineterminator="\n"))


def read_first_frames(path: File) -> list[int]:
    """Read a table like shots.csv.

    Returns:
        Its column `first_frame`, which the keyword `cuts` takes.

    Raises:
        InputError: The file is missing, or lacks that column.
    """
    with wrap_parse_errors(path, "a table with the column first_frame"):
        return pd.read_csv(path, dtype={"first_frame": int})["first_frame"].tolist()
