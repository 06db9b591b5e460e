"""Writing tables as CSV and Markdown, and marking those that lack sequences."""

import csv
import io
from collections.abc import Iterable
from pathlib import Path

import pandas as pd

from flowpose.arrays import File
from flowpose.storage.atomic import atomic_write, wrap_read_errors, write_text

# Each notice begins with this word.
_INCOMPLETE = "INCOMPLETE"


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table as CSV, with six significant digits and without its index."""
    with atomic_write(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g")


def format_markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """Format a table as Markdown.

    Args:
        cells: The table, with its numbers already formatted.
        n_names: The number of leading columns to align left. The others are aligned right.
    """
    align = ["left"] * n_names + ["right"] * (cells.shape[1] - n_names)
    # Line breaks would end a row, and vertical bars a cell.
    cells = cells.map(lambda cell: " ".join(str(cell).split()).replace("|", r"\|"))
    return cells.to_markdown(index=False, colalign=align, disable_numparse=True)


def mark_incomplete(paths: Iterable[File], missing: Iterable[str]) -> None:
    """Name the missing sequences in the first line of tables.

    A CSV file stays a plain table: the notice is the heading of an empty last column.

    Args:
        paths: Tables that have just been written, as `.csv`, `.md` or `.tex`.
        missing: The names of the sequences that they lack. If there are none, nothing changes.
    """
    if not (names := ", ".join(missing)):
        return
    notice = f"{_INCOMPLETE}, without {names}"
    for path in map(Path, paths):
        text = path.read_text(encoding="utf-8")
        if path.suffix == ".csv":
            heading, *rows = csv.reader(io.StringIO(text))
            stream = io.StringIO()
            table = [[*heading, notice], *([*row, ""] for row in rows)]
            csv.writer(stream, lineterminator="\n").writerows(table)
            write_text(path, stream.getvalue())
        else:
            write_text(
                path, (f"% {notice}\n" if path.suffix == ".tex" else f"**{notice}**\n\n") + text
            )


def read_missing(path: File) -> list[str]:
    """Read the sequences that `mark_incomplete` has named in a CSV file. No name has a comma.

    Raises:
        InputError: The file is missing or damaged.
    """
    with wrap_read_errors(path):
        last_heading = pd.read_csv(path, nrows=0).columns[-1]
    _, _, names = last_heading.partition(f"{_INCOMPLETE}, without ")
    return names.split(", ") if names else []
