"""The table of metrics, with a row for each sequence and cycle, and for the mean over sequences."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from types import MappingProxyType

import pandas as pd

from flowpose.errors import check
from flowpose.evaluation.paper_table import markdown_table, write_csv, write_text
from flowpose.evaluation.pose_metrics import MARKS
from flowpose.evaluation.sequence_scores import (
    METRICS,
    SUMMARIES,
    ScoreFiles,
    read_sequence_scores,
    table_metrics,
)
from flowpose.storage.whole_files import damage_named

# Columns with a number of frames, and what they count. The table leaves out _MARKED that are all 0.
_MARKED = {f"n_{mark}": meaning for mark, meaning in MARKS.items()}
COUNTS = {
    "n_frames": "frames that are used",
    "n_scored": "frames with a score for the 3D pose; the others lack ground truth or an estimate",
    **_MARKED,
}
MEANINGS = COUNTS | {
    metric.name: SUMMARIES[metric.name]
    + ("; higher is better" if metric.better == "higher" else "")
    for metric in METRICS
}
_HEADINGS = {metric.name: metric.heading for metric in METRICS}
# All columns that a table can have, in order.
_COLUMNS = ("dataset", "sequence", "subject", "action", "cycle", *MEANINGS, "missing")
_TEXTS = ("dataset", "sequence", "subject", "action", "missing")
_ABOUT_CYCLES = (
    "Cycle 0 is the first flow and the estimated pose. Cycle k is the flow after k adaptations,",
    "and the last pose that was refined by then.",
)


def collect(
    dataset: str,
    scores: Mapping[str, ScoreFiles],
    *,
    left_out: Mapping[str, str] = MappingProxyType({}),
    recordings: Mapping[str, tuple[str, str]] = MappingProxyType({}),
) -> pd.DataFrame:
    """Compute the mean of each metric for every sequence and cycle, and the mean over sequences.

    Args:
        left_out: sequences that have no files, and the reason, for the column `missing`.
        recordings: subject and action of each sequence, for data sets that have these.

    Raises:
        InputError: there is no sequence.
    """
    check(scores, dataset, "no sequences", "are the videos where the config says?")
    table = pd.DataFrame(
        {"dataset": dataset, "sequence": name, "cycle": cycle, **means}
        for name, files in scores.items()
        for cycle, means in enumerate(_means(files))
    )
    shown = table_metrics({metric.name: table[metric.name].notna() for metric in METRICS})
    unknown = [metric.name for metric in METRICS if metric not in shown]
    how = dict.fromkeys(COUNTS, "sum") | {metric.name: "mean" for metric in METRICS}
    mean = table.groupby("cycle", as_index=False).agg(how)
    mean = mean.assign(dataset=dataset, sequence="mean")
    missing = pd.DataFrame(
        [{"dataset": dataset, "sequence": name, "missing": why} for name, why in left_out.items()],
        columns=["dataset", "sequence", "missing"],
    )
    table = pd.concat([table, missing, mean], ignore_index=True)
    table = table.astype(dict.fromkeys(("cycle", *COUNTS), "Int64"))
    if recordings:
        known = [recordings.get(name, ("", "")) for name in table["sequence"]]
        table.insert(2, "subject", [subject for subject, _ in known])
        table.insert(3, "action", [action for _, action in known])
    table = table.drop(columns=[*unknown, *(name for name in _MARKED if not table[name].any())])
    return table if left_out else table.drop(columns="missing")


def _means(files: ScoreFiles) -> list[dict[str, float]]:
    """Numbers of frames and means of metrics, for each cycle of a sequence."""
    scores = read_sequence_scores(files)
    return [
        {
            "n_frames": len(scores.scored),
            "n_scored": int(scores.scored.sum()),
            **{f"n_{mark}": int(at.sum()) for mark, at in scores.marks[scores.pose_of(k)].items()},
            **{metric.name: cycle[metric.name].mean() for metric in METRICS},
        }
        for k, cycle in enumerate(scores.cycles())
    ]


def join(paths: Sequence[Path | str]) -> pd.DataFrame:
    """Read the tables of several data sets, and join their rows and columns.

    Raises:
        InputError: a file is not a table that `write` has written.
    """
    tables = []
    for path in paths:
        with damage_named(path):
            # pandas would read a sequence named 007 as a number, and one named NA as missing.
            tables.append(pd.read_csv(path, converters=dict.fromkeys(_TEXTS, str)))
        lacking = [name for name in ("dataset", "sequence", "cycle") if name not in tables[-1]]
        problem = f"not a table of flowpose: it lacks the columns {', '.join(lacking)}"
        check(not lacking, path, problem, "move it out of the results, or delete it")
    joined = pd.concat(tables, ignore_index=True)
    if "missing" in joined:
        joined["missing"] = joined["missing"].replace("", None)
    joined = joined.astype({name: "Int64" for name in ("cycle", *COUNTS) if name in joined})
    # pandas appends columns that the first table does not have.
    return joined[[name for name in _COLUMNS if name in joined]]


def write(table: pd.DataFrame, csv: Path | str, markdown: Path | str) -> None:
    """Write a table as CSV and as Markdown. The latter has a section for each data set."""
    write_csv(table, csv)
    parts = [
        f"# {dataset}\n\n{_readable(rows)}\n"
        for dataset, rows in table.groupby("dataset", sort=False)
    ]
    notes = [
        f"- {_HEADINGS.get(name, name)}: {MEANINGS[name]}" for name in MEANINGS if name in table
    ]
    write_text("\n".join((*parts, *_ABOUT_CYCLES, "", *notes)) + "\n", markdown)


def _readable(table: pd.DataFrame) -> str:
    """The rows of one data set in Markdown, without columns that are empty."""
    # The names of the sequences contain the subject and the action.
    table = table.drop(columns=["dataset", "subject", "action"], errors="ignore")
    table = table.dropna(axis="columns", how="all")
    cells = table.astype(object)
    for metric in METRICS:
        if metric.name in table:
            cells[metric.name] = [f"{value:.{metric.digits}f}" for value in table[metric.name]]
    return markdown_table(cells.where(table.notna(), "").rename(columns=_HEADINGS), 1)
