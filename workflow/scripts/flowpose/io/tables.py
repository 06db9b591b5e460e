"""Writing tables as CSV and Markdown."""

import pandas as pd

from flowpose.arrays import File
from flowpose.io.atomic import atomic_write


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table as CSV, with six significant digits.

    Args:
        table: The table. Its index is not written.
        path: The file to write.
    """
    with atomic_write(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g")


def format_markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """Format a table as Markdown.

    Args:
        cells: The table, with its numbers already formatted.
        n_names: The number of leading columns to align left. The others are aligned right.

    Returns:
        The Markdown text.
    """
    align = ["left"] * n_names + ["right"] * (cells.shape[1] - n_names)
    # Line breaks would end a row, and vertical bars a cell.
    cells = cells.map(lambda cell: " ".join(str(cell).split()).replace("|", r"\|"))
    return cells.to_markdown(index=False, colalign=align, disable_numparse=True)
