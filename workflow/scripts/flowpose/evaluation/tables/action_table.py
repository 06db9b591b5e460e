"""Result tables with one column per action, as papers on Human3.6M show them.

The files are by_action.csv and by_action.md. Recordings of one action, such as "Walking" and
"Walking 1", share a column.
"""

from collections.abc import Mapping
from dataclasses import replace

import pandas as pd

from flowpose.arrays import File
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, select_main_metrics
from flowpose.evaluation.tables.columns import (
    ABOUT_PARTIAL_MEANS,
    Column,
    explain_partial,
    format_means,
    name_sequences,
)
from flowpose.evaluation.tables.csv_tables import summarise
from flowpose.evaluation.tables.study import StudyDescription, mean_with_interval, pool
from flowpose.evaluation.tables.text_tables import (
    TextTable,
    describe_changes,
    describe_joints,
    describe_seeds,
    join_tables,
)
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import write_csv
from flowpose.labels.datasets.h36m_names import ACTIVITIES, get_activity

_OVER_FRAMES, _OVER_ACTIONS = "mean over frames", "mean over actions"


def write_action_table(
    study: StudyDescription, means: pd.DataFrame, csv: File, markdown: File
) -> None:
    """Write tables of each method's errors per Human3.6M action, as CSV and Markdown.

    Each action has a column with the mean over its frames. Two more columns summarise all actions.
    In "mean over frames", every frame has the same weight. In "mean over actions", every action has
    the same weight.

    Args:
        study: The methods and sequences of the experiment, with the action of each sequence.
        means: The mean of each metric for each method and sequence, from `read_means`.
        csv: The CSV file to write. It has all metrics, the bounds `low` and `high` of the 95 %
            confidence interval of "mean over actions", and the numbers of actions and sequences.
        markdown: The Markdown file to write, with one table for each metric selected for display.
    """
    groups = dict(list(means.groupby(lambda index: get_activity(study.recordings[index[1]][1]))))
    actions = {action: groups[action] for action in ACTIVITIES if action in groups}
    tables = {
        name: _tabulate(study, means, actions, name) for name in means.filter(METRICS_BY_NAME)
    }
    write_csv(pd.concat(tables.values()), csv)
    metrics = select_main_metrics(list(means), study.metrics)
    texts = [_format(study, tables[item.name], means, actions, item) for item in metrics]
    write_text(markdown, join_tables(study, texts))


def _tabulate(
    study: StudyDescription, means: pd.DataFrame, actions: Mapping[str, pd.DataFrame], metric: str
) -> pd.DataFrame:
    """Build a table of one metric's means, with a row per method and a column per action.

    Further columns hold the means over all actions, a confidence interval and the numbers of
    videos. Methods without values for the metric are left out.
    """
    overall, rows = summarise(means, metric), []
    for name in overall[metric].dropna().index:
        own = {key: item[item.index.isin([name], "method")] for key, item in actions.items()}
        by_action = pd.Series({action: pool(item, metric) for action, item in own.items()})
        mean, low, high = mean_with_interval(by_action)
        rows.append(
            {"method": name, "algorithm": study.methods[name].algorithm, "metric": metric}
            | {**by_action, _OVER_FRAMES: pool(means.loc[name], metric), _OVER_ACTIONS: mean}
            | {"low": low, "high": high, "partial": overall[f"{metric}_partial"][name]}
            | {"n_actions": by_action.count(), "n_sequences": means.loc[name][metric].count()}
            | {f"n_sequences {action}": item[metric].count() for action, item in own.items()}
        )
    return pd.DataFrame(rows)


def _format(
    study: StudyDescription,
    table: pd.DataFrame,
    means: pd.DataFrame,
    actions: Mapping[str, pd.DataFrame],
    metric: Metric,
) -> TextTable:
    """Format one metric's means per action as a text table with a caption.

    A last column "±" gives the half-width of the 95 % confidence interval of the mean over the
    actions. It is omitted if no interval could be computed.
    """
    numbers: list[Column] = []
    for column, sequences in {**actions, _OVER_FRAMES: means, _OVER_ACTIONS: means}.items():
        summary = table.join(summarise(sequences, metric.name), on="method")
        numbers.append(replace(format_means(summary, metric, column), heading=(column,)))
    sentences = [f"{metric.heading} by action, in {name_sequences(numbers)} of {study.dataset}."]
    if table["low"].count():
        halves = list(map(metric.format, table["high"] - table[_OVER_ACTIONS]))
        numbers.append(Column(("±",), halves, [0] * len(table)))
        counts = " or ".join(map(str, sorted(set(table["n_actions"][table["low"].notna()]))))
        sentences.append(f"± gives the 95 % confidence interval of the mean over {counts} actions.")
    sentences += explain_partial(numbers, ABOUT_PARTIAL_MEANS)
    sentences += describe_joints(means, [metric])
    sentences += describe_seeds(study.methods[name] for name in table["method"])
    sentences += describe_changes(study.methods[name] for name in table["method"])
    caption = " ".join([*sentences, study.note]).strip()
    return TextTable(metric.heading, table[["method"]], numbers, caption)
