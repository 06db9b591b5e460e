"""all_runs.csv and all_runs.md: the tables of all datasets in the results."""

import logging
from collections.abc import Sequence
from pathlib import Path

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import InputError, check
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.io.storage.atomic import wrap_read_errors, write_text
from flowpose.io.storage.tables import read_csv, write_csv

_TEXT_COLUMNS = ("method", "estimator", "flow", "dataset", "partial", "missing", "compared_with")
_log = logging.getLogger(__name__)


def join_runs(table: File, others: Sequence[File], csv: File, markdown: File) -> None:
    """Join the table.csv of several datasets, and the main_table.md beside each.

    If one of the `others` cannot be read, it is left out with a warning.

    Raises:
        InputError: `table` is missing, or is not such a table.
    """
    runs = {str(table): _read_run(table)}
    for path in others:
        try:
            runs[str(path)] = _read_run(path)
        except InputError as error:
            _log.warning("left out of all_runs: %s", error)
    tables, texts = zip(*(runs[path] for path in sorted(runs)), strict=True)
    joined = pd.concat(tables)
    first = ["dataset", "method", *joined.filter(METRICS_BY_NAME)]
    write_csv(joined[[*first, *joined.columns.drop(first)]], csv)
    # A text may begin with a notice. The line shows to which dataset that belongs.
    write_text(markdown, "\n---\n\n".join(texts))


def _read_run(path: File) -> tuple[pd.DataFrame, str]:
    table = read_csv(path, _TEXT_COLUMNS)
    lacking = ", ".join(name for name in _TEXT_COLUMNS if name not in table)
    remedy = "run its config again, or move it out of the results"
    check(not lacking, path, f"not a table of this version: it lacks the columns {lacking}", remedy)
    with wrap_read_errors(text := Path(path).with_name("main_table.md")):
        return table, text.read_text("utf-8")
