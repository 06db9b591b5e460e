"""A figure of Human3.6M's table by action: mean errors before and after the method."""

from pathlib import Path

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from flowpose.evaluation.mean_tables import BOUNDS, MEANS
from flowpose.evaluation.metric import Metric
from flowpose.evaluation.sequence_scores import PICTURED
from flowpose.pictures.metric_bars import PAIR, draw_metrics, draw_pairs_of_bars
from flowpose.storage.whole_files import damage_named


def read_by_action(path: Path | str) -> pd.DataFrame:
    """Read the table by action (csv)."""
    with damage_named(path):
        return pd.read_csv(path)


def draw_by_action(table: pd.DataFrame, *paths: Path | str, title: str) -> None:
    """Draw two bars for each action and for the means, in a panel for each metric, as PNG or PDF.

    Args:
        table: see `collect_by_action`. For each item of PICTURED, the first metric in the table is
            shown.
        title: name of the data set.
    """
    there = set(table["metric"])
    shown = [next((m for m in metrics if m.name in there), None) for metrics in PICTURED]
    metrics = [metric for metric in shown if metric]
    draw_metrics(
        table,
        metrics,
        draw_metric_by_action,
        *paths,
        title=f"{title}: by action",
        without="no metric by action is known",
    )


def draw_metric_by_action(axes: Axes, metric: Metric, rows: pd.DataFrame) -> None:
    """Draw the bars of a metric, with a line between actions and means."""
    rows = rows.set_index("when").drop(columns="metric").loc[list(PAIR)]
    heights = rows.drop(columns=list(BOUNDS))
    # Only the last bar, the mean over actions, has an interval.
    bounds = [np.full((heights.shape[1], 2), np.nan) for _ in PAIR]
    for of, when in zip(bounds, PAIR, strict=True):
        of[-1] = rows.loc[when, list(BOUNDS)]
    draw_pairs_of_bars(axes, metric, list(heights.columns), list(heights.to_numpy(float)), bounds)
    axes.axvline(heights.shape[1] - len(MEANS) - 0.5, color="0.6", linewidth=1, linestyle=":")
