"""Read and write the tables of results as CSV files, and format them as Markdown."""

from collections.abc import Iterable

import pandas as pd

from flowpose.arrays import File
from flowpose.io.storage.atomic import atomic_write, wrap_read_errors


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table to a CSV file atomically, with six significant digits for floats.

    Args:
        table: The data to write. Its index is left out.
        path: The CSV file to create or replace.
    """
    with atomic_write(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g", lineterminator="\n")


def read_csv(path: File, texts: Iterable[str]) -> pd.DataFrame:
    """Read a table of results from a CSV file, and keep the named columns as literal text.

    Args:
        path: The CSV file.
        texts: The names of the columns to read as strings, so that a name such as "007" or "NA"
            does not become a number or a missing value.

    Returns:
        The table. Empty cells are empty strings in the text columns, and NaN in the other columns.

    Raises:
        InputError: The file is missing or damaged.
    """
    with wrap_read_errors(path):
        types = dict.fromkeys(texts, str)
        table = pd.read_csv(path, dtype=types, keep_default_na=False, na_values=[""])
    return table.fillna(dict.fromkeys(types, ""))


def format_markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """Format a table as Markdown, with columns that are padded to equal width.

    Args:
        cells: The table, with its numbers already formatted as they should appear.
        n_names: The number of leading columns that hold names and are aligned left. The other
            columns are aligned right.

    Returns:
        The Markdown text, without a final line break.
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
    """Format the warning that a table of results does not include all video sequences.

    If the sequences "a" and "b" are missing, the text is "INCOMPLETE, without a, b".
    """
    return f"INCOMPLETE, without {', '.join(sequences)}"
