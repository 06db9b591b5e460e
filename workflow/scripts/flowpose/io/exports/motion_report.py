"""Writing motion.csv and motion.md."""

from collections.abc import Mapping

import pandas as pd

from flowpose.arrays import File
from flowpose.io.atomic import wrap_read_errors, write_text
from flowpose.io.tables import format_markdown_table
from flowpose.kinematics.measures import (
    Motion,
    build_tables,
    compute_totals,
    describe_motion,
    format_table,
    split_column,
)


def write_motion(csv: File, markdown: File, motion: Motion, title: str) -> None:
    """Write motion.csv, with a row for each number, and motion.md."""
    found = build_tables(motion)
    rows = [
        ("summary", "all", *split_column(name), value) for name, value in compute_totals(motion).items()
    ]
    for part, table in found.items():
        values = table.set_index(table.columns[0]).stack()
        rows += [(part, of, *split_column(name), value) for (of, name), value in values.items()]
    table = pd.DataFrame(rows, columns=["part", "of", "quantity", "unit", "value"])
    parts = [f"# {title}", "\n".join(f"- {line}" for line in describe_motion(motion))]
    for part, of in found.items():
        parts += [f"## {part.capitalize()}", format_markdown_table(format_table(of), 1)]
    _write(table, csv, parts, markdown)


def write_motion_overview(csv: File, markdown: File, files: Mapping[str, File], title: str) -> None:
    """Write a row for each sequence's motion.csv; raises an InputError if one is damaged."""
    sums, ranges = [], []
    for sequence, file in files.items():
        with wrap_read_errors(file):
            rows = pd.read_csv(file)
            units = (" (" + rows["unit"] + ")").fillna("")
            total = rows.set_index(rows["quantity"] + units).query("part == 'summary'")
            angles = rows.set_index(rows["of"] + " range" + units).query("quantity == 'range'")
        sums.append({"sequence": sequence, **total["value"]})
        ranges.append({"sequence": sequence, **angles["value"]})
    both = pd.DataFrame(sums), pd.DataFrame(ranges)
    parts = [f"# {title}", *(format_markdown_table(format_table(table), 1) for table in both)]
    _write(pd.merge(*both), csv, parts, markdown)


def _write(table: pd.DataFrame, csv: File, parts: list[str], markdown: File) -> None:
    write_text(csv, table.round(3).to_csv(index=False, float_format="%.10g", lineterminator="\n"))
    write_text(markdown, "\n\n".join(parts) + "\n")
