"""Read a table that a person has typed, or has saved from a spreadsheet.

The planning of the workflow reads such tables, so this module imports neither NumPy nor pandas.
"""

import csv
import io
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from flowpose._utils.text import decode_text
from flowpose.errors import InputError, check
from flowpose.io.storage.user_files import suggest_path

# The tab is first, so that a table with a single column may have commas in its cells.
_DELIMITERS = "\t;,"
# A delimiter that looks like a part of its cell, as in 1,64 or "Doe, Jane".
_SPLIT_CELL = r"(^|,) *[-+]?\d+(?={0}),\d+(?![\d.])|{0} +[^\s{0}]"
# A title above the header has fewer lines than this.
_MAX_HEADER_LINE = 100


@dataclass(frozen=True)
class Row:
    """One row of a user's table.

    Attributes:
        where: The file and the line, for messages.
        cells: The text of each filled cell, by the name of its column.
        delimiter: The character between the table's columns.
    """

    where: str
    cells: dict[str, str]
    delimiter: str

    def spell_value(self, column: str) -> str:
        """Return a cell as a config would have it: 1,64 is 1.64, 30.0 is 30, and FALSE is false.

        Raises:
            InputError: The cell is a number such as 1,200, whose comma may separate thousands.
        """
        cell = self.cells[column]
        if cell.lower() in ("true", "false", "null"):
            return cell.lower()
        if not (number := re.fullmatch(r"([-+]?\d+)[.,](\d+)( ?[a-z]*)", cell)):
            return cell
        whole, fraction, unit = number.groups()
        # Spreadsheets write semicolons exactly where the comma is the decimal mark.
        is_ambiguous = re.match(r"[1-9]\d{0,2},\d{3}(?!\d)", cell) and self.delimiter != ";"
        problem = f"the comma in {column} {cell} may be a decimal mark, or separate thousands"
        check(
            not is_ambiguous, self.where, problem, f"write {whole}.{fraction} or {whole}{fraction}"
        )
        # 1.000 may be a thousand, and must not pass for the integer 1.
        is_whole = not int(fraction) and fraction != "000"
        return whole + unit if is_whole else f"{whole}.{fraction}{unit}"


def fold_heading(heading: str) -> str:
    """Spell a heading as a key: "First frame" is first_frame."""
    return re.sub(r"[\s-]+", "_", heading.strip().lower())


def read_table(
    path: Path | str, required: str, name_column: Callable[[str], str | None]
) -> list[Row]:
    """Read the rows of a table in UTF-8, with commas, semicolons or tabs between its columns.

    Empty rows, spaces around a cell, and a title above the header are ignored.

    Args:
        path: The table's file.
        required: The column that every row must fill, as `fold_heading` spells it.
        name_column: A function from a heading to the column's name, or to None for a column to
            ignore.

    Raises:
        InputError: The file is missing or not UTF-8. Or the table lacks the required column or a
            cell of it, or has a column twice, an unclosed quote, a cell without a heading, or a
            row that an unquoted delimiter may have shifted.
    """
    if not Path(path).is_file():
        raise InputError(f"{path}: no such file ({suggest_path(str(path))})")
    lines = io.StringIO(decode_text(Path(path).read_bytes(), path), newline=None).readlines()
    start, delimiter = _find_header(path, lines, required)
    (where, headings, _), *records = _split_records(path, lines, start, delimiter)
    columns = list(map(name_column, headings))
    for column in filter(None, columns):
        check(columns.count(column) == 1, where, f"the column {column} is repeated", "remove one")
    rows = []
    # Some programs end every row but the header with a delimiter.
    are_alike = len({len(record) for _, record, _ in records if any(record)}) == 1
    for where, record, text in records:
        cells = {name: cell for name, cell in zip_longest(columns, record, fillvalue="") if cell}
        problem = f"the row has more filled cells than the header has names: {cells.get('')!r}"
        remedy = f"put a cell that contains {delimiter!r} in quotes"
        check("" not in cells, where, problem, remedy)
        # An unquoted delimiter shifts the later cells, even if only an empty one passes the end.
        if len(record) > len(headings) and any(record[1:]):
            problem = f"the row has {len(record)} cells, but the header has {len(headings)}"
            remedy += ", write decimals with a point, or remove the surplus delimiter"
            is_split = re.search(_SPLIT_CELL.format(delimiter), text)
            check(are_alike and not is_split, where, problem, remedy)
        if cells:
            problem = f"the column {required} is empty"
            check(required in cells, where, problem, "fill the cell, or remove the row")
            rows.append(Row(where, {name: cell for name, cell in cells.items() if name}, delimiter))
    return rows


def _find_header(path: Path | str, lines: list[str], required: str) -> tuple[int, str]:
    """Find the index of the header's line, and the delimiter that reveals the required column."""
    widths = {}
    for n, line in enumerate(lines[:_MAX_HEADER_LINE]):
        for delimiter in _DELIMITERS:
            headings = [fold_heading(text).strip('"') for text in line.split(delimiter)]
            if required in headings:
                widths[n, delimiter] = len(list(filter(None, headings)))
    remedy = "save the table as UTF-8, with commas, semicolons or tabs between the columns"
    check(widths, path, f"the column {required} is missing", remedy)
    # A title may have the same word, but has fewer cells.
    return max(widths, key=lambda header: widths[header])


def _split_records(
    path: Path | str, lines: list[str], start: int, delimiter: str
) -> Iterator[tuple[str, list[str], str]]:
    """Yield the place, the cells and the text of each record, from the line of index `start` on."""
    # With the added empty row, a quote that is still open in the last line swallows a row, too.
    reader = csv.reader(
        [*lines[start:], "\n", delimiter], delimiter=delimiter, skipinitialspace=True
    )
    remedy = "close or remove the quote; a cell must not have both a line break and a delimiter"
    where, first = f"{path}, line {start + 1}", start
    try:
        for record in reader:
            has_row = any("\n" in cell and delimiter in cell for cell in record)
            check(not has_row, where, "a quote is not closed in this line", remedy)
            end = start + reader.line_num
            yield where, [cell.strip() for cell in record], "".join(lines[first:end])
            where, first = f"{path}, line {end + 1}", end
    except csv.Error as error:
        raise InputError(f"{where}: {error} (is a quote not closed?)") from None
