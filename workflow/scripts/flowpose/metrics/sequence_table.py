"""The table of metrics, with a row for each sequence and cycle, and for the mean over sequences."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType

import numpy as np
import pandas as pd

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.metrics.metric import pooled_mean
from flowpose.metrics.pose import REPAIR_FLAGS
from flowpose.metrics.sequence import (
    METRICS,
    MetricFiles,
    SequenceMetrics,
    read_sequence_metrics,
    select_table_metrics,
)
from flowpose.storage.atomic import wrap_read_errors, write_text
from flowpose.storage.tables import format_markdown_table, write_csv

# The columns that count frames, and what they count. Counts of repairs are left out if all are 0.
_REPAIR_COUNTS = {f"n_{flag}": description for flag, description in REPAIR_FLAGS.items()}
COUNTS = {
    "n_frames": "Frames that are used.",
    "n_scored": "Frames with a score for the 3D pose; the others lack ground truth or an estimate.",
    **_REPAIR_COUNTS,
}
_DIRECTION_NOTES = {"lower": "", "higher": " Higher is better."}
_COLUMN_DESCRIPTIONS = COUNTS | {
    metric.name: metric.definition[0] + _DIRECTION_NOTES[metric.better] for metric in METRICS
}
_HEADINGS = {metric.name: metric.heading for metric in METRICS}
# All columns that a table can have, in order.
_LABELS = ("dataset", "method", "sequence", "subject", "action")
_COLUMNS = (*_LABELS, "cycle", *_COLUMN_DESCRIPTIONS, "missing")
_KEY_COLUMNS = ("dataset", "method", "sequence", "cycle")
_TEXT_COLUMNS = (*_LABELS, "missing")
# table.md begins with the means of these metrics.
_MAIN_COLUMNS = ("mpjpe_mm", "pa_mpjpe_mm", "path_mm", "accel_mm", "flexion_deg", "epe_px")
# The rows for the numbers that the authors' code prints. No sequence can have such a name.
POOLED = "(all frames)"
PUBLISHED = "(published)"
_ABOUT_POOLED = (
    "These are means over all frames, with the authors' protocol for the EPE (docs/paper.md, 9 "
    "and 10). The key `published` adds the paper's own numbers."
)
WITHOUT_FLOW = "without flow"
_ABOUT_CONTROL = (
    f'A row "{WITHOUT_FLOW}" is the same refinement of the pose, but it ignores the flow. Only its '
    "difference from the method is what the flow has done for the pose."
)
_ABOUT_CYCLES = (
    "Cycle 0 is the first flow and the estimated pose. Cycle k is the flow after k adaptations,",
    "and the last pose that was refined by then. A method's finetuning is named in brackets.",
)


def build_table(
    dataset: str,
    files: Mapping[str, MetricFiles],
    *,
    left_out: Mapping[str, str] = MappingProxyType({}),
    recordings: Mapping[str, tuple[str, str]] = MappingProxyType({}),
    published: Mapping[str, Sequence[float] | None] | None = None,
) -> pd.DataFrame:
    """Tabulate the mean of each metric for every sequence and cycle.

    Args:
        left_out: For each sequence without files, the reason.
        recordings: The subject and the action of the sequences that have them.
        published: For the paper's method, its published `mpjpe_mm` and `epe_reference` in each
            cycle, as far as they are known. The table then begins with the means over all frames,
            and with these numbers. None for our method.

    Returns:
        A row for each sequence and cycle, one for each sequence that is left out, and for each
        cycle one with the mean over the sequences. docs/results.md describes the columns.

    Raises:
        InputError: There are no sequences, or a file is missing or damaged.
    """
    check(files, dataset, "no sequences", "are the videos where the config says?")
    metrics = {name: read_sequence_metrics(files[name]) for name in files}
    table = pd.DataFrame([row for name in files for row in _list_rows(name, metrics[name])])
    shown = select_table_metrics({metric.name: table[metric.name].notna() for metric in METRICS})
    hidden_columns = [metric.name for metric in METRICS if metric not in shown]

    aggregations = dict.fromkeys(COUNTS, "sum") | {metric.name: "mean" for metric in METRICS}
    means = table.groupby("cycle", as_index=False).agg(aggregations).assign(sequence="mean")
    missing = pd.DataFrame(
        {"sequence": name, "missing": reason} for name, reason in left_out.items()
    )
    lead = pd.DataFrame([] if published is None else _list_paper_rows(metrics, published))
    table = pd.concat([lead, table, missing, means], ignore_index=True).assign(dataset=dataset)
    if recordings:
        names = table["sequence"]
        table[["subject", "action"]] = [recordings.get(name, ("", "")) for name in names]
    hidden_columns += [column for column in _REPAIR_COUNTS if not table[column].any()]
    return _tidy(table.drop(columns=hidden_columns))


def join_methods(tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
    """Join the results of `build_table` for each method, and add the column `method`."""
    named = (table.assign(method=method) for method, table in tables.items())
    return _tidy(pd.concat(named, ignore_index=True))


def join_tables(paths: Sequence[File]) -> pd.DataFrame:
    """Join CSV files that `write_table` has written, with the union of their columns.

    Raises:
        InputError: A file is missing, or is not such a table.
    """
    tables = []
    for path in paths:
        with wrap_read_errors(path):
            # pandas would read a sequence named 007 as a number, and one named NA as missing.
            tables.append(pd.read_csv(path, converters=dict.fromkeys(_TEXT_COLUMNS, str)))
        lacking = [name for name in _KEY_COLUMNS if name not in tables[-1]]
        problem = f"not a flowpose table: it lacks the columns {', '.join(lacking)}"
        check(not lacking, path, problem, "move it out of the results, or delete it")
    return _tidy(pd.concat(tables, ignore_index=True).replace({"missing": {"": None}}))


def write_table(table: pd.DataFrame, csv: File, markdown: File, note: str = "") -> None:
    """Write the result of `join_methods` or `join_tables` as CSV and as Markdown.

    If there is ground truth, the Markdown begins with the numbers that the authors' code prints,
    for their method, and with the `note` and the means of the main errors. A section with all
    columns follows for each data set.
    """
    write_csv(table, csv)
    sections = []
    is_lead = table["sequence"].isin([POOLED, PUBLISHED])
    if is_lead.any():
        numbers = _format_paper_numbers(table[is_lead])
        sections.append(
            f"# Errors as the authors' code prints them\n\n{numbers}\n\n{_ABOUT_POOLED}\n"
        )
    table = table[~is_lead]
    if main_columns := [name for name in _MAIN_COLUMNS if name in table]:
        means = table[table["sequence"] == "mean"].dropna(subset=main_columns, how="all")
        # Both methods of a data set start from the same estimate.
        is_first = means["cycle"] == 0
        means = means.assign(method=means["method"].mask(is_first, "first estimate"))
        means = means.drop_duplicates(["dataset", "method", "cycle"])
        summary = _format_rows(means[["dataset", "method", "cycle", *main_columns]])
        if means["method"].str.endswith(WITHOUT_FLOW).any():
            note = f"{_ABOUT_CONTROL} {note}"
        about = f"Means over the sequences; lower is better. {note}".strip()
        sections.append(f"# Main errors\n\n{about}\n\n{summary}\n")
    for dataset, rows in table.groupby("dataset", sort=False):
        # The names of the sequences contain the subject and the action.
        rows = rows.drop(columns=["dataset", "subject", "action"], errors="ignore")
        sections.append(f"# {dataset}\n\n{_format_rows(rows)}\n")
    notes = [
        f"- {_HEADINGS.get(column, column)}: {description}"
        for column, description in _COLUMN_DESCRIPTIONS.items()
        if column in table
    ]
    write_text(markdown, "\n".join((*sections, *_ABOUT_CYCLES, "", *notes)) + "\n")


def _list_rows(sequence: str, metrics: SequenceMetrics) -> list[dict[str, object]]:
    """List the counts of frames and the means of the metrics, as a row for each cycle."""
    rows = []
    for k, cycle in enumerate(metrics.by_cycle()):
        row: dict[str, object] = {"sequence": sequence, "cycle": k, "n_frames": len(metrics.scored)}
        flags = {"scored": metrics.scored, **metrics.repair_flags[metrics.pose_index(k)]}
        row |= {f"n_{flag}": frames.sum() for flag, frames in flags.items()}
        if not metrics.has_person:
            row["missing"] = "nobody was found, so the first flow is kept"
        row |= {name: values.mean() for name, values in cycle.items()}
        rows.append(row)
    return rows


def _list_paper_rows(
    metrics: Mapping[str, SequenceMetrics], published: Mapping[str, Sequence[float] | None]
) -> list[dict[str, object]]:
    """List the means over all frames in each cycle, then the published numbers; none without."""
    pooled: list[dict[str, object]] = []
    for k, cycle in enumerate(zip(*(item.by_cycle() for item in metrics.values()), strict=True)):
        names = "mpjpe_mm", "epe_reference"
        means = {name: pooled_mean(item[name] for item in cycle) for name in names}
        if np.isfinite(list(means.values())).any():
            pooled.append({"sequence": POOLED, "cycle": k, **means})
    known = pd.DataFrame({name: pd.Series(values) for name, values in published.items() if values})
    rows = [{"sequence": PUBLISHED, "cycle": k, **row} for k, row in known.iterrows()]
    return pooled + rows if pooled else []


def _format_paper_numbers(table: pd.DataFrame) -> str:
    """Format the rows of `_list_paper_rows` as Markdown, with one line for all cycles."""
    labels = ["dataset", "method", "sequence"]
    table = table.reindex(columns=[*labels, "cycle", "mpjpe_mm", "epe_reference"])
    lines = []
    for (dataset, method, kind), rows in table.groupby(labels, sort=False):
        line = {"dataset": dataset, "method": "published" if kind == PUBLISHED else method}
        mpjpe, epe = (rows.set_index("cycle")[name].dropna() for name in table.columns[-2:])
        for k, value in mpjpe.items():
            line[f"MPJPE {'after' if k else 'before'} (mm)"] = f"{value:.2f}"
        lines.append(line | {f"EPE, cycle {k} (px)": f"{value:.3f}" for k, value in epe.items()})
    return format_markdown_table(pd.DataFrame(lines).fillna(""), 2)


def _tidy(table: pd.DataFrame) -> pd.DataFrame:
    """Put the columns in order, and make the counts integers."""
    table = table.astype({name: "Int64" for name in ("cycle", *COUNTS) if name in table})
    return table[[name for name in _COLUMNS if name in table]]


def _format_rows(table: pd.DataFrame) -> str:
    """Format rows as Markdown, without columns that are empty."""
    table = table.dropna(axis="columns", how="all")
    cells = table.astype(object)
    for metric in METRICS:
        if metric.name in table:
            cells[metric.name] = [f"{value:.{metric.digits}f}" for value in table[metric.name]]
    return format_markdown_table(cells.where(table.notna(), "").rename(columns=_HEADINGS), 2)
