"""table.csv: the mean of each metric, with a row for each method, sequence and cycle."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.metrics.pose import REPAIR_FLAGS
from flowpose.metrics.sequence import (
    METRICS,
    MetricFiles,
    SequenceMetrics,
    read_sequence_metrics,
    select_table_metrics,
)
from flowpose.storage.atomic import wrap_read_errors

# The columns that count frames, and what they count. Counts of repairs are left out if all are 0.
_REPAIR_COUNTS = {f"n_{flag}": description for flag, description in REPAIR_FLAGS.items()}
COUNTS = {
    "n_frames": "Frames that are used.",
    "n_scored": "Frames with a score for the 3D pose; the others lack ground truth.",
    **_REPAIR_COUNTS,
}
# All columns that a table can have, in order.
_LABELS = ("dataset", "method", "sequence", "subject", "action")
_COLUMNS = (*_LABELS, "cycle", *COUNTS, *(metric.name for metric in METRICS), "missing")
_KEY_COLUMNS = ("dataset", "method", "sequence", "cycle", "n_frames", "n_scored")
_TEXT_COLUMNS = (*_LABELS, "missing")


def build_table(
    dataset: str,
    files: Mapping[str, MetricFiles],
    *,
    left_out: Mapping[str, str] = MappingProxyType({}),
    recordings: Mapping[str, tuple[str, str]] = MappingProxyType({}),
) -> pd.DataFrame:
    """Tabulate the mean of each metric for every sequence and cycle.

    Args:
        left_out: For each sequence without files, the reason.
        recordings: The subject and the action of the sequences that have them.

    Returns:
        A row for each sequence and cycle, and one for each sequence that is left out.
        docs/results.md describes the columns.

    Raises:
        InputError: There are no sequences, or a file is missing or damaged.
    """
    check(files, dataset, "no sequences", "are the videos where the config says?")
    metrics = {name: read_sequence_metrics(files[name]) for name in files}
    table = pd.DataFrame([row for name in files for row in _list_rows(name, metrics[name])])
    shown = select_table_metrics({metric.name: table[metric.name].notna() for metric in METRICS})
    hidden_columns = [metric.name for metric in METRICS if metric not in shown]

    missing = pd.DataFrame(
        {"sequence": name, "missing": reason} for name, reason in left_out.items()
    )
    table = pd.concat([table, missing], ignore_index=True).assign(dataset=dataset)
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
    """Join CSV files of such tables, with the union of their columns.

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


def _tidy(table: pd.DataFrame) -> pd.DataFrame:
    """Put the columns in order, and make the counts integers."""
    table = table.astype({name: "Int64" for name in ("cycle", *COUNTS) if name in table})
    return table[[name for name in _COLUMNS if name in table]]
