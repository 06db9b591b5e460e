"""comparison.pdf: the paired differences between methods, with their 95 % intervals."""

from collections.abc import Sequence
from itertools import cycle

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import SubFigure
from matplotlib.transforms import ScaledTranslation

from flowpose.arrays import File
from flowpose.metrics.metric import Metric
from flowpose.metrics.sequence import select_main_metrics
from flowpose.tables.study import (
    MIN_SEQUENCES,
    Row,
    StudyDescription,
    find_varied,
    mean_with_interval,
    subtract_baseline,
)
from flowpose.viz.palette import COLOURS, WHITE
from flowpose.viz.panels import create_figure

# All curves are results of methods, so they have one colour.
_COLOUR = COLOURS["after"]
_LINE_STYLES = ("-", "--", ":", "-.")
_MARKERS = "os^Dv"
# Curves are shifted sideways by this much, so that their intervals do not hide each other.
_SHIFT_INCHES = 0.06
# An axis is logarithmic if its values span this factor.
_LOG_RATIO = 8


def draw_differences(study: StudyDescription, means: pd.DataFrame, *paths: File) -> None:
    """Draw the differences in the main metrics, from the result of `read_means`.

    Each number that a grid varies gets a row of curves. The other methods are listed below them.
    """
    metrics, sweeps = select_main_metrics(list(means), study.metrics), study.find_sweeps()
    on_curves = [row for curves in sweeps.values() for rows in curves for row in rows]
    others = [row for row in study.compared if row not in on_curves]
    heights = [4 + 0.15 * len(curves) for curves in sweeps.values()]
    if others:
        heights.append(1.6 + 0.55 * len(others))
    size = 4 + 3 * max(2, len(metrics)), 0.7 + sum(heights)
    with create_figure(paths, _write_title(study), size) as figure:
        if not heights:
            return
        areas = figure.subfigures(len(heights), 1, squeeze=False, height_ratios=heights)[:, 0]
        for area, (key, curves) in zip(areas, sweeps.items(), strict=False):
            for axes, metric in _add_panels(area, metrics):
                _draw_curves(axes, means, metric, key, curves)
            labels = _name_curves(study, key, [rows[0] for rows in curves])
            area.legend(area.axes[0].containers, labels, loc="outside lower center", ncols=2)
        if others:
            for axes, metric in _add_panels(areas[-1], metrics):
                _draw_list(axes, means, metric, others)
            labels = [f"{row.name}\nminus {study.name_baseline(row)}" for row in others]
            areas[-1].axes[0].set_yticks(range(len(others)), labels, fontsize=11)
            areas[-1].supxlabel("Each circle is one sequence.", fontsize=11, color="0.3")


def _write_title(study: StudyDescription) -> str:
    if not study.compared:
        return f"{study.dataset}: no method is compared with another one"
    title = f"{study.dataset}: mean paired differences"
    if len(study.sequences) < MIN_SEQUENCES:
        return f"{title} (intervals need {MIN_SEQUENCES} sequences)"
    return f"{title}, with 95 % intervals over {len(study.sequences)} sequences"


def _add_panels(area: SubFigure, metrics: Sequence[Metric]) -> list[tuple[Axes, Metric]]:
    panels = list(zip(area.subplots(1, len(metrics), squeeze=False)[0], metrics, strict=True))
    for axes, metric in panels:
        axes.set_title(metric.title)
    return panels


def _draw_list(axes: Axes, means: pd.DataFrame, metric: Metric, rows: Sequence[Row]) -> None:
    """Draw the methods below each other, each with its sequences, its mean and its interval."""
    axes.axvline(0, color="0.5", linewidth=1)
    for y, row in enumerate(rows):
        differences = subtract_baseline(means, row, metric.name)
        mean, _, high = mean_with_interval(differences)
        axes.axhline(y, color="0.93", linewidth=1, zorder=0)
        axes.plot(differences, [y] * len(differences), "o", color=_COLOUR, markerfacecolor=WHITE)
        axes.errorbar(mean, y, xerr=high - mean, fmt="D", color=_COLOUR, capsize=3)
    axes.set(xlabel=_label_axis(metric), yticks=[], ylim=(len(rows) - 0.5, -0.5))
    axes.locator_params("x", nbins=4)


def _draw_curves(
    axes: Axes, means: pd.DataFrame, metric: Metric, key: str, curves: Sequence[Sequence[Row]]
) -> None:
    """Draw the differences over the values of the setting `key`."""
    values = sorted({row.choices[key] for rows in curves for row in rows})
    if 0 < _LOG_RATIO * values[0] <= values[-1]:
        axes.set_xscale("log")
    axes.axhline(0, color="0.5", linewidth=1)
    for n, (rows, line, marker) in enumerate(zip(curves, cycle(_LINE_STYLES), cycle(_MARKERS))):
        intervals = [mean_with_interval(subtract_baseline(means, row, metric.name)) for row in rows]
        mean, _, high = np.transpose(intervals)
        x = [row.choices[key] for row in rows]
        curve = axes.errorbar(x, mean, high - mean, fmt=marker + line, color=_COLOUR, capsize=3)
        shift = _SHIFT_INCHES * (n - (len(curves) - 1) / 2)
        translation = ScaledTranslation(shift, 0, axes.figure.dpi_scale_trans)
        for artist in curve.get_children():
            artist.set_transform(axes.transData + translation)
    axes.set(xlabel=key, ylabel=_label_axis(metric), xmargin=0.12)
    axes.set_xticks(values, [f"{value:g}" for value in values])
    axes.minorticks_off()


def _name_curves(study: StudyDescription, key: str, rows: Sequence[Row]) -> list[str]:
    """Name curves by what tells them apart. `rows` has one row of each."""
    part = key.partition(".")[0]
    varied = [name for name in find_varied(row.choices for row in rows) if name not in (key, part)]
    # The other parts are told apart by their names, but this one only by its settings.
    shown = [name for name in varied if "." not in name or name.startswith(f"{part}.")]
    labels = []
    for row in rows:
        choices = [f"{name} {row.choices[name]}" for name in shown if name in row.choices]
        labels.append(", ".join([row.algorithm, *choices, f"minus {study.name_baseline(row)}"]))
    return labels


def _label_axis(metric: Metric) -> str:
    return f"{metric.unit} ({metric.better} is better)"
