"""The table of metrics, with a row for each sequence and cycle, and for the mean over sequences."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.io.atomic import wrap_read_errors, write_text
from flowpose.io.tables import format_markdown_table, write_csv
from flowpose.metrics.pose import REPAIR_FLAGS
from flowpose.metrics.sequence import (
    DESCRIPTIONS,
    METRICS,
    MetricFiles,
    read_sequence_metrics,
    select_table_metrics,
)

# Columns with a number of frames, and what they count. The table leaves out _MARKED that are all 0.
_MARKED = {f"n_{mark}": meaning for mark, meaning in REPAIR_FLAGS.items()}
COUNTS = {
    "n_frames": "frames that are used",
    "n_scored": "frames with a score for the 3D pose; the others lack ground truth or an estimate",
    **_MARKED,
}
_BETTER = {"lower": "", "higher": "; higher is better"}
MEANINGS = COUNTS | {of.name: DESCRIPTIONS[of.name] + _BETTER[of.better] for of in METRICS}
_HEADINGS = {metric.name: metric.heading for metric in METRICS}
# All columns that a table can have, in order.
_COLUMNS = ("dataset", "sequence", "subject", "action", "cycle", *MEANINGS, "missing")
_TEXTS = ("dataset", "sequence", "subject", "action", "missing")
# table.md begins with the means of these metrics.
_MAIN = ("mpjpe_mm", "pa_mpjpe_mm", "path_mm", "accel_mm", "flexion_deg", "epe_px")
_ABOUT_CYCLES = (
    "Cycle 0 is the first flow and the estimated pose. Cycle k is the flow after k adaptations,",
    "and the last pose that was refined by then.",
)


def collect(
    dataset: str,
    scores: Mapping[str, MetricFiles],
    *,
    left_out: Mapping[str, str] = MappingProxyType({}),
    recordings: Mapping[str, tuple[str, str]] = MappingProxyType({}),
) -> pd.DataFrame:
    """The mean of each metric for every sequence and cycle; or an InputError if there is none.

    `left_out` says why some sequences have no files. `recordings` has their subjects and actions.
    """
    check(scores, dataset, "no sequences", "are the videos where the config says?")
    rows = []
    for name, files in scores.items():
        of = read_sequence_metrics(files)
        for k, cycle in enumerate(of.cycles()):
            marks = {"scored": of.scored, **of.marks[of.pose_of(k)]}
            row = {"sequence": name, "cycle": k, "n_frames": len(of.scored)}
            row |= {f"n_{mark}": frames.sum() for mark, frames in marks.items()}
            if not of.has_person:
                row["missing"] = "nobody was found, so the first flow is kept"
            rows.append(row | {metric: values.mean() for metric, values in cycle.items()})
    table = pd.DataFrame(rows)
    shown = select_table_metrics({metric.name: table[metric.name].notna() for metric in METRICS})
    unknown = [metric.name for metric in METRICS if metric not in shown]
    how = dict.fromkeys(COUNTS, "sum") | {metric.name: "mean" for metric in METRICS}
    mean = table.groupby("cycle", as_index=False).agg(how).assign(sequence="mean")
    missing = pd.DataFrame({"sequence": name, "missing": why} for name, why in left_out.items())
    table = pd.concat([table, missing, mean], ignore_index=True).assign(dataset=dataset)
    if recordings:
        table[["subject", "action"]] = [recordings.get(of, ("", "")) for of in table["sequence"]]
    return _tidy(table.drop(columns=[*unknown, *(of for of in _MARKED if not table[of].any())]))


def _tidy(table: pd.DataFrame) -> pd.DataFrame:
    """A table with its columns in order, and counts as whole numbers."""
    table = table.astype({name: "Int64" for name in ("cycle", *COUNTS) if name in table})
    return table[[name for name in _COLUMNS if name in table]]


def join(paths: Sequence[File]) -> pd.DataFrame:
    """Join the tables of several data sets; raises an InputError if a file is no such table."""
    tables = []
    for path in paths:
        with wrap_read_errors(path):
            # pandas would read a sequence named 007 as a number, and one named NA as missing.
            tables.append(pd.read_csv(path, converters=dict.fromkeys(_TEXTS, str)))
        lacking = [name for name in ("dataset", "sequence", "cycle") if name not in tables[-1]]
        problem = f"not a table of flowpose: it lacks the columns {', '.join(lacking)}"
        check(not lacking, path, problem, "move it out of the results, or delete it")
    return _tidy(pd.concat(tables, ignore_index=True).replace({"missing": {"": None}}))


def write(table: pd.DataFrame, csv: File, markdown: File) -> None:
    """Write a table as CSV and as Markdown.

    The Markdown begins with the means of the main errors, if there is ground truth. A section with
    all columns follows for each data set.

    Args:
        table: the result of `collect` or `join`.
        csv: path of the CSV file.
        markdown: path of the Markdown file.
    """
    write_csv(table, csv)
    parts = []
    if main := [name for name in _MAIN if name in table]:
        means = table[table["sequence"] == "mean"].dropna(subset=main, how="all")
        summary = _format_rows(means[["dataset", "cycle", *main]])
        parts.append(f"# Main errors\n\nMeans over the sequences; lower is better.\n\n{summary}\n")
    for dataset, rows in table.groupby("dataset", sort=False):
        # The names of the sequences contain the subject and the action.
        rows = rows.drop(columns=["dataset", "subject", "action"], errors="ignore")
        parts.append(f"# {dataset}\n\n{_format_rows(rows)}\n")
    notes = [f"- {_HEADINGS.get(of, of)}: {MEANINGS[of]}" for of in MEANINGS if of in table]
    write_text(markdown, "\n".join((*parts, *_ABOUT_CYCLES, "", *notes)) + "\n")


def _format_rows(table: pd.DataFrame) -> str:
    """Format rows as Markdown, without columns that are empty."""
    table = table.dropna(axis="columns", how="all")
    cells = table.astype(object)
    for metric in METRICS:
        if metric.name in table:
            cells[metric.name] = [f"{value:.{metric.digits}f}" for value in table[metric.name]]
    return format_markdown_table(cells.where(table.notna(), "").rename(columns=_HEADINGS), 1)
