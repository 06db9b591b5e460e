"""all_runs.csv and all_runs.md: the tables of all datasets in the results."""

import logging
from collections.abc import Sequence

import pandas as pd

from flowpose.arrays import File
from flowpose.errors import InputError, check
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.evaluation.tables.columns import (
    ABOUT_PARTIAL_MEANS,
    explain_partial,
    format_means,
    name_sequences,
)
from flowpose.evaluation.tables.csv_tables import COUNTS, PARTS, RESULTS, summarise
from flowpose.evaluation.tables.study import list_precisions
from flowpose.evaluation.tables.text_tables import TextTable
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import read_csv, write_csv

_TEXT_COLUMNS = (
    "dataset",
    "method",
    "algorithm",
    *PARTS,
    "sequence",
    "precision",
    "partial",
    "missing",
)
_log = logging.getLogger(__name__)


def join_runs(table: File, others: Sequence[File], csv: File, markdown: File) -> None:
    """Join the table.csv of several datasets, and list their main errors in Markdown.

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
    results = joined.filter(RESULTS)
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
    """Format the means of one dataset."""
    is_scored = table["n_frames"].notna()
    means = table[is_scored].set_index(["method", "sequence"])
    algorithms = means["algorithm"].groupby("method", sort=False).first()
    numbers = []
    for metric in select_main_metrics(list(table), None):
        is_partial = [metric.name in names.split() for names in means["partial"]]
        summary = summarise(means.assign(**{f"{metric.name}_partial": is_partial}), metric.name)
        numbers.append(format_means(summary.join(algorithms), metric, metric.name))
    texts = list_precisions(means).reset_index()
    if (texts["precision"] == "").all():
        texts = texts[["method"]]
    sentences = [f"Means over {name_sequences(numbers)}."]
    sentences += explain_partial(numbers, ABOUT_PARTIAL_MEANS)
    if not is_scored.all():
        absent = ", ".join(table["sequence"][~is_scored].unique())
        sentences.append(f"There are no scores of {absent}.")
    title = f"Main errors of {table['dataset'].iloc[0]}"
    return TextTable("means", title, texts, numbers, " ".join(sentences)).to_markdown()
