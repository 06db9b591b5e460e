"""A figure of an ablation: the scores of each variant, and which differences are significant."""

from collections.abc import Sequence
from itertools import cycle
from pathlib import Path

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.lines import Line2D

from flowpose.evaluation.mean_tables import DIFFERENCE, MAIN_METRICS
from flowpose.evaluation.metric import Metric
from flowpose.pictures.drawing import drawing
from flowpose.pictures.palette import BLACK, BLUE, GREEN, PURPLE, VERMILION
from flowpose.storage.whole_files import damage_named


def read_ablation(path: Path | str) -> pd.DataFrame:
    """Read the table of an ablation (csv)."""
    with damage_named(path):
        # Names may look like numbers.
        table = pd.read_csv(path, converters=dict.fromkeys(("variant", "compared_with"), str))
    return table.fillna({"compared_with": ""})


def draw_ablation(table: pd.DataFrame, *paths: Path | str, title: str) -> None:
    """Draw the means of all variants with their intervals, in a panel for each metric."""
    metrics = [metric for metric in MAIN_METRICS if metric.name in table]
    title += ": means over sequences"
    if any(table[f"{metric.name}_low"].notna().any() for metric in metrics):
        title += ", 95 % intervals"
    # Rows that are compared with the same row share a colour.
    baselines = [name for name in table["compared_with"].unique() if name]
    colour_of = dict(zip(baselines, cycle((VERMILION, BLUE, GREEN, PURPLE))))
    colours = [colour_of.get(name, BLACK) for name in table["compared_with"]]
    with drawing(paths, title, (4 + 3 * max(2, len(metrics)), 2.6 + 0.38 * len(table))) as figure:
        panels = figure.subplots(1, max(1, len(metrics)), sharey=True, squeeze=False)[0]
        panels[0].set_yticks(range(len(table)), table["variant"])
        panels[0].set_ylim(len(table) - 0.5, -0.5)
        for panel, metric in zip(panels, metrics, strict=False):
            _draw_metric(panel, table, metric, colours)
        figure.legend(
            [Line2D([], [], color=of, linestyle=":", marker="o") for of in colour_of.values()],
            [f"compared with: {name} (dotted)" for name in baselines],
            title="Filled dots: the interval of its difference on the same frames excludes 0.",
            loc="outside lower center",
            ncols=2,
        )


def _draw_metric(axes: Axes, table: pd.DataFrame, metric: Metric, colours: Sequence[str]) -> None:
    """Draw means with intervals, and the mean of the row with which each is compared."""
    means = dict(zip(table["variant"], table[metric.name], strict=True))
    for y, (colour, row) in enumerate(zip(colours, table.to_dict("records"), strict=True)):
        if y % 2:
            axes.axhspan(y - 0.5, y + 0.5, color="0.96", zorder=0, linewidth=0)
        if (other := means.get(row["compared_with"])) is not None:
            axes.vlines(other, y - 0.5, y + 0.5, colors=colour, linestyles=":")
        axes.hlines(y, row[f"{metric.name}_low"], row[f"{metric.name}_high"], colors=colour)
        low, high = (row.get(f"{metric.name}{end}", np.nan) for end in DIFFERENCE[1:])
        face = colour if not row["compared_with"] or low > 0 or high < 0 else "white"
        axes.plot(row[metric.name], y, "o", color=colour, markerfacecolor=face)
    better = "" if metric.better == "lower" else "\nhigher is better"
    axes.set(title=metric.title, xlabel=metric.unit + better)
    axes.locator_params("x", nbins=4)
