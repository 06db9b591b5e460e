"""by_action.csv, .md and .tex: the means of each action, as papers on Human3.6M show them."""

import pandas as pd

from flowpose.arrays import File
from flowpose.datasets.h36m_names import ACTIVITIES, get_activity
from flowpose.metrics.metric import Metric
from flowpose.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.storage.tables import write_csv
from flowpose.tables.study import StudyDescription, mean_with_interval, pool
from flowpose.tables.text_tables import TextTable, format_column, write_tables

_OVER_ACTIONS = "mean over actions"


def write_action_table(
    study: StudyDescription, means: pd.DataFrame, csv: File, markdown: File, latex: File
) -> None:
    """Write the result of `read_means` by action: all metrics as CSV, and the main ones as text.

    The column of an action is the mean over all its frames. "mean over frames" is what METRO and
    the authors' code report. `low` and `high` bound the 95 % interval of "mean over actions".
    """
    table = pd.DataFrame(
        {"method": name, "algorithm": study.methods[name].algorithm, "metric": metric}
        | _average_actions(study, means.loc[name], metric)
        for metric in means.filter(METRICS_BY_NAME)
        for name in means[metric].dropna().index.unique("method")
    )
    write_csv(table, csv)
    metrics = select_main_metrics(list(means), study.metrics)
    write_tables(study, [_format(study, table, metric) for metric in metrics], markdown, latex)


def _average_actions(study: StudyDescription, means: pd.DataFrame, metric: str) -> dict[str, float]:
    """Average the sequences of one method by action, and over all actions."""
    groups = means.groupby(lambda sequence: get_activity(study.recordings[sequence][1]))
    actions = pd.Series({action: pool(rows, metric) for action, rows in groups}).filter(ACTIVITIES)
    mean, low, high = mean_with_interval(actions)
    overall = {"mean over frames": pool(means, metric), _OVER_ACTIONS: mean}
    return {**actions, **overall, "low": low, "high": high}


def _format(study: StudyDescription, table: pd.DataFrame, metric: Metric) -> TextTable:
    """Format the rows of one metric. Only the mean over actions gets its interval."""
    rows = table[table["metric"] == metric.name]
    columns = rows.columns.drop(["method", "algorithm", "metric", "low", "high"])
    numbers: dict[tuple[str, ...], list[str]] = {
        (column,): format_column(rows, column, metric) for column in columns
    }
    caption = f"{metric.heading} on {study.dataset}, by action."
    if rows["low"].count():
        numbers[("±",)] = list(map(metric.format, rows["high"] - rows[_OVER_ACTIONS]))
        caption += " ± is half the width of the 95 % interval of the mean over actions."
    return TextTable(f"by-action-{metric.name}", metric.heading, rows[["method"]], numbers, caption)
