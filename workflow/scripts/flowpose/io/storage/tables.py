"""Read and write the tables of results as CSV files, and format them as Markdown."""

import html
import re
import textwrap
from collections.abc import Iterable

import pandas as pd

from flowpose.arrays import File
from flowpose.io.storage.atomic import wrap_read_errors, write_text

_FORMULA = re.compile(r"^(?=\s*[-=+@])")
# Only what can take effect is escaped, because the tables are also read in a terminal. So an
# underscore within a word stays, and so do the brackets of an interval.
_INLINE_MARKUP = re.compile(r"[\\`*|~$]|(?<![^\W_])_|_(?![^\W_])|\](?=[(\[:])")
_HTML = re.compile(r"<(?! )|&(?=#?\w+;)")
_BLOCK_MARKUP = re.compile(r"(?m)^(\d+(?=[.)]( |$))|(?=[-+=#>]))")
_TEXT_WIDTH = 100


def write_csv(table: pd.DataFrame, path: File) -> None:
    """Write a table to a CSV file atomically, with six significant digits for floats.

    Args:
        table: The data to write. Its index is left out.
        path: The CSV file to create or replace.
    """
    write_text(path, format_csv(table, "%.6g"))


def format_csv(table: pd.DataFrame, float_format: str | None = None) -> str:
    """Format a table without its index as CSV, in which a spreadsheet finds no formula.

    A text that begins with =, +, - or @ gets a leading apostrophe. Numbers keep their signs.
    """
    texts = table.select_dtypes(["object", "string"])
    safe = table.copy()
    safe[texts.columns] = texts.replace(_FORMULA, "'", regex=True)
    return safe.to_csv(index=False, float_format=float_format, lineterminator="\n")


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


def escape_markdown(text: str) -> str:
    """Put a text on one line, and escape it so that Markdown shows it literally."""
    text = _INLINE_MARKUP.sub(r"\\\g<0>", " ".join(text.split()))
    return _HTML.sub(lambda found: html.escape(found[0]), text)


def format_markdown_paragraph(text: str) -> str:
    """Escape and wrap a text, so that Markdown shows it literally as one paragraph."""
    text = escape_markdown(text)
    text = textwrap.fill(text, _TEXT_WIDTH, break_long_words=False, break_on_hyphens=False)
    return _BLOCK_MARKUP.sub(r"\1\\", text)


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
        texts = [escape_markdown(str(cell)) for cell in (heading, *column)]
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
