"""Tables as CSV and Markdown."""

from collections.abc import Iterable

import pandas as pd

from flowpose.arrays import File
from flowpose.io.storage.atomic import atomic_write, wrap_read_errors


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table as CSV, with six significant digits and without its index."""
    with atomic_write(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g", lineterminator="\n")


def read_csv(path: File, texts: Iterable[str]) -> pd.DataFrame:
    """Read a table. The columns `texts` stay as they are, also if a name is 007 or NA.

    Raises:
        InputError: The file is missing or damaged.
    """
    with wrap_read_errors(path):
        types = dict.fromkeys(texts, str)
        table = pd.read_csv(path, dtype=types, keep_default_na=False, na_values=[""])
    return table.fillna(dict.fromkeys(types, ""))


def format_markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """Format a table as Markdown.

    Args:
        cells: The table, with its numbers already formatted.
        n_names: The number of leading columns to align left. The others are aligned right.
    """
    columns = []
    for n, (heading, column) in enumerate(cells.items()):
        # Line breaks would end a row, and vertical bars a cell.
        texts = [" ".join(str(cell).split()).replace("|", r"\|") for cell in (heading, *column)]
        width = max(map(len, texts))
        align = str.ljust if n < n_names else str.rjust
        first, *others = (f" {align(text, width)} " for text in texts)
        columns.append([first, align(":", width + 2, "-"), *others])
    return "\n".join(f"|{'|'.join(row)}|" for row in zip(*columns, strict=True))


def name_missing(sequences: Iterable[str]) -> str:
    """Write the notice with which a table begins if it lacks sequences."""
    return f"INCOMPLETE, without {', '.join(sequences)}"
