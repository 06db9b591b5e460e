"""Writing tables as CSV and Markdown."""

import pandas as pd

from flowpose.arrays import File
from flowpose.io.atomic import atomic_write


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table as CSV, with six significant digits."""
    with atomic_write(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g")


def format_markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """A table in Markdown. The first `n_names` columns are aligned left, the others right."""
    align = ["left"] * n_names + ["right"] * (cells.shape[1] - n_names)
    # Line breaks would end a row, and vertical bars a cell.
    cells = cells.map(lambda cell: " ".join(str(cell).split()).replace("|", r"\|"))
    return cells.to_markdown(index=False, colalign=align, disable_numparse=True)
