"""Writing the motion measures as motion.csv and motion.md. See docs/motion.md."""

from collections.abc import Mapping

import pandas as pd

from flowpose.arrays import File
from flowpose.motion.details import describe_doubts, describe_jump_doubts
from flowpose.motion.doubts import COUNTS
from flowpose.motion.measures import Motion
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import (
    build_tables,
    compute_totals,
    format_table,
    split_column,
)
from flowpose.storage.atomic import wrap_read_errors, write_text
from flowpose.storage.tables import format_markdown_table

_COLUMNS = ["section", "item", "quantity", "unit", "value"]


def write_motion(csv: File, markdown: File, motion: Motion, title: str) -> None:
    """Write the motion measures of one sequence. The Markdown file starts with their summary.

    The CSV file has one row for each number, and the columns `section`, `item`, `quantity`, `unit`,
    `value` and `uncertain`. The last one says when and why a count may be wrong.
    """
    tables = build_tables(motion)
    rows = [
        ("summary", "all", *split_column(column), value)
        for column, value in compute_totals(motion).items()
    ]
    for section, table in tables.items():
        values = table.set_index(table.columns[0]).stack()
        for (item, column), value in values.items():
            rows.append((section, item, *split_column(column), value))
    numbers = pd.DataFrame(rows, columns=_COLUMNS).assign(uncertain="")
    reasons: dict[str, str] = {count: describe_doubts(motion.doubts, count) for count in COUNTS}
    reasons["jumps"] = "; ".join(
        filter(None, [reasons["jumps"], describe_jump_doubts(motion.jumps)])
    )
    for count, reason in reasons.items():
        is_count = (numbers["section"] == "summary") & (numbers["quantity"] == count)
        numbers.loc[is_count, "uncertain"] = reason
    _write_csv(csv, numbers)

    summary, details = ("\n".join(f"- {line}" for line in part) for part in describe_motion(motion))
    blocks = [summary]
    for section, table in tables.items():
        blocks += [f"## {section.capitalize()}", format_markdown_table(format_table(table), 1)]
    _write_markdown(markdown, title, [*blocks, "## Details", details])


def write_motion_overview(csv: File, markdown: File, files: Mapping[str, File], title: str) -> None:
    """Write the totals and the ranges of motion of several sequences, with one row for each.

    Args:
        files: The CSV file from `write_motion` for each sequence, by its name.

    Raises:
        InputError: One of the files is damaged.
    """
    total_rows = []
    range_rows = []
    for sequence, file in files.items():
        with wrap_read_errors(file):
            rows = pd.read_csv(file)
            units = (" (" + rows["unit"] + ")").fillna("")
            totals = rows.set_index(rows["quantity"] + units).query("section == 'summary'")
            ranges = rows.set_index(rows["item"] + " range" + units).query("quantity == 'range'")
        total_rows.append({"sequence": sequence, **totals["value"]})
        range_rows.append({"sequence": sequence, **ranges["value"]})
    tables = pd.DataFrame(total_rows), pd.DataFrame(range_rows)
    _write_csv(csv, pd.merge(*tables))
    blocks = [format_markdown_table(format_table(table), 1) for table in tables]
    _write_markdown(markdown, title, blocks)


def _write_csv(path: File, table: pd.DataFrame) -> None:
    """Write a table with at most three decimals."""
    write_text(path, table.round(3).to_csv(index=False, float_format="%.10g", lineterminator="\n"))


def _write_markdown(path: File, title: str, blocks: list[str]) -> None:
    """Write a heading and blocks of Markdown, with empty lines between them."""
    write_text(path, "\n\n".join([f"# {title}", *blocks]) + "\n")
