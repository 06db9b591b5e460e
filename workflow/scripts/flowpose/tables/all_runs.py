"""all_runs.csv and all_runs.md: the tables of all data sets in the results."""

import logging
from collections.abc import Sequence

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import InputError, check
from flowpose.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.storage.atomic import write_text
from flowpose.storage.tables import read_csv, write_csv
from flowpose.tables.csv_tables import COUNTS, PARTS
from flowpose.tables.text_tables import TextTable, count_sequences, format_means

_TEXT_COLUMNS = ("dataset", "method", "algorithm", *PARTS, "sequence", "missing")
_log = logging.getLogger(__name__)


def join_runs(table: File, others: Sequence[File], csv: File, markdown: File) -> None:
    """Join the table.csv of several data sets, and list their main errors in Markdown.

    If one of the `others` cannot be read, it is left out with a warning.

    Raises:
        InputError: `table` is missing, or is not such a table.
    """
    tables = [_read_table(table)]
    for path in others:
        try:
            tables.append(_read_table(path))
        except InputError as error:
            _log.warning("left out of all_runs: %s", error)
    tables.sort(key=lambda rows: rows["dataset"].iloc[0])
    joined = pd.concat(tables, ignore_index=True)
    results = joined.filter(["sequence", "subject", "action", *COUNTS, *METRICS_BY_NAME, "missing"])
    write_csv(joined.drop(columns=results.columns).join(results), csv)
    write_text(markdown, "\n\n".join(map(_format_section, tables)) + "\n")


def _read_table(path: File) -> pd.DataFrame:
    table = read_csv(path, [*_TEXT_COLUMNS, "subject", "action"])
    remedy = "move it out of the results, or delete it"
    lacking = ", ".join(name for name in (*_TEXT_COLUMNS, *COUNTS) if name not in table)
    check(not lacking, path, f"not a flowpose table: it lacks the columns {lacking}", remedy)
    check(table.filter(METRICS_BY_NAME).size, path, "the table has no scores", remedy)
    return table


def _format_section(table: pd.DataFrame) -> str:
    """Format the means of one data set."""
    metrics = select_main_metrics(list(table), None)
    means = table.groupby(["method", "algorithm"], sort=False).mean(numeric_only=True).reset_index()
    sequences, is_scored = table["sequence"], table["n_frames"].notna()
    caption = f"Means over {count_sequences(sequences[is_scored].nunique())}."
    if not is_scored.all():
        caption += f" There are no scores of {', '.join(sequences[~is_scored].unique())}."
    title, numbers = f"Main errors of {table['dataset'].iloc[0]}", format_means(means, metrics)
    return TextTable("means", title, means[["method"]], numbers, caption).to_markdown()
