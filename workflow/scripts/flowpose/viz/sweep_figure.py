"""The figure sweep.png, which plots the errors against each setting that has a list of values.

It has a row of panels for each such setting, and a column for each metric of the tables. It is as
wide as a paper's two columns, and has no title, so that it can be printed as it is.
"""

import textwrap
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import cycle
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import SubFigure
from matplotlib.lines import Line2D

from flowpose.arrays import File
from flowpose.errors import format_count
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.metrics.sequence import select_main_metrics
from flowpose.evaluation.tables.columns import ABOUT_PARTIAL_MEANS, PARTIAL
from flowpose.evaluation.tables.study import (
    INITIAL,
    MIN_SEQUENCES,
    MethodRow,
    StudyDescription,
    average_sequences,
    split_seeds,
)
from flowpose.viz.palette import BLACK, BLUE, COLOURS, GREEN, GREY, ORANGE, PURPLE
from flowpose.viz.panels import create_figure

_WIDTH_INCHES, _PANEL_INCHES, _LINE_INCHES = 7.0, 2.15, 0.15
_MAX_COLUMNS = 4
# The characters of a line of the legend, and of all ticks below a panel that is as wide as a page.
_LEGEND_WIDTH, _TICKS_WIDTH = 120, 80
# Values that span this ratio get a logarithmic axis.
_LOG_RATIO = 8
# Several curves are shifted against each other, so that their bars do not overlap.
_SHIFT_OF_RANGE = 0.025
_STYLE = {
    "figure.dpi": 300,
    "font.size": 8,
    "xtick.labelsize": 7,
    "ytick.labelsize": 7,
    "legend.fontsize": 7,
    "legend.handlelength": 3,
    "axes.formatter.useoffset": False,
    "lines.linewidth": 1.1,
    "lines.markersize": 3.5,
    "figure.constrained_layout.h_pad": 0.04,
    "figure.constrained_layout.w_pad": 0.04,
}
_SEEDS: dict[str, Any] = {"marker": "x", "linestyle": "", "markersize": 2.5, "markeredgewidth": 0.5}


@dataclass(frozen=True)
class Series:
    """The rows of one line in a panel.

    Attributes:
        label: The name in the legend.
        rows: The rows that differ only in the panel's setting. A row that this setting cannot
            affect is alone, and is drawn as a horizontal line.
        is_swept: Whether the rows have the panel's setting from a list.
    """

    label: str
    rows: Sequence[MethodRow]
    is_swept: bool


def draw_sweep(study: StudyDescription, means: pd.DataFrame, *paths: File) -> None:
    """Plot each main error against each setting for which the config lists several values.

    Args:
        study: The description of the experiment, with at least one such setting.
        means: The mean of each metric for each method and sequence, from `read_means`.
        *paths: The files to write. Their suffixes choose the formats, such as PNG and PDF.
    """
    metrics = select_main_metrics(list(means), study.metrics)
    keys = [key for key in study.listed_settings if len(_list_values(study, key)) > 1]
    series = [list_series(study, key) for key in keys]
    n_rows = -(-len(metrics) // _MAX_COLUMNS)
    # The margin is for the lines that explain the bars and the seeds.
    heights = [n_rows * _PANEL_INCHES + _LINE_INCHES * (len(own) + 2) for own in series]
    with create_figure(paths, "", (_WIDTH_INCHES, sum(heights)), _STYLE) as figure:
        areas = figure.subfigures(len(keys), 1, squeeze=False, height_ratios=heights).flat
        for area, key, own in zip(areas, keys, series, strict=True):
            panels = list(area.subplots(n_rows, -(-len(metrics) // n_rows), squeeze=False).flat)
            values, styles = _list_values(study, key), _choose_styles(own)
            for panel, metric in zip(panels, metrics, strict=False):
                places = _set_axis(panel, key, values, _TICKS_WIDTH * n_rows // len(panels))
                _draw_panel(panel, metric, means, key, places, list(zip(own, styles, strict=True)))
            for panel in panels[len(metrics) :]:
                panel.set_axis_off()
            _draw_legend(area, panels, own, styles, _count_sequences(means, metrics))


def list_series(study: StudyDescription, key: str) -> list[Series]:
    """Group the rows for the panels of one setting: its sweeps, their baselines and controls."""
    rows = list(study.methods.values())
    swept = [row for row in rows if key in row.swept]
    names = {row.name for row in swept}
    series = {row.series for row in swept}

    def is_reference(row: MethodRow) -> bool:
        baseline = study.methods.get(row.compared_with or "")
        if row.is_control and baseline and baseline.series in series:
            return True
        # An initial estimate, or a control that names no baseline, belongs to what it starts from.
        starts = (_has_same_start(row, other) for other in swept)
        is_free = row.algorithm == INITIAL or (row.is_control and row not in study.variants)
        return any(row.name == other.compared_with for other in swept) or (is_free and any(starts))

    groups = defaultdict(list)
    for row in rows:
        if row.name in names or is_reference(row):
            others = [
                f"{name.partition('.')[2]} {row.cells[name]}" for name in row.swept if name != key
            ]
            groups[", ".join([row.series or row.name, *others]), key in row.swept].append(row)
    return [Series(label, own, is_swept) for (label, is_swept), own in groups.items()]


def _has_same_start(row: MethodRow, other: MethodRow) -> bool:
    """Tell whether two rows have one estimator, and one flow unless `other` uses none."""
    parts = ("estimator", "flow") if "flow" in other.parts else ("estimator",)
    return all(row.parts.get(part) == other.parts[part] for part in parts)


def _list_values(study: StudyDescription, key: str) -> list[Any]:
    """List the distinct values of a swept setting, in the config's order."""
    return [*dict.fromkeys(row.cells[key] for row in study.methods.values() if key in row.swept)]


def _choose_styles(series: Sequence[Series]) -> list[dict[str, Any]]:
    """Give each line a colour, and also a marker or dashes for a print in black and white."""
    colours, markers = cycle([BLUE, GREEN, PURPLE, ORANGE, BLACK]), cycle("osD^vP")
    dots, dashes = cycle([":", (0, (1, 4)), (0, (1, 1, 1, 4))]), cycle(["--", "-.", (0, (8, 3))])
    styles: list[dict[str, Any]] = []
    for item in series:
        if item.rows[0].algorithm == INITIAL:
            style = {"color": COLOURS["before"], "linestyle": next(dots)}
        elif item.rows[0].is_control and item.rows[-1].is_control:
            style = {"color": GREY, "linestyle": next(dashes)}
        else:
            style = {"color": next(colours), "linestyle": "-"}
        styles.append(style | {"marker": next(markers) if item.is_swept else ""})
    return styles


def _set_axis(axes: Axes, key: str, values: Sequence[Any], width: int) -> dict[Any, float]:
    """Put a tick at each swept value, and return the values' places on the axis.

    Args:
        axes: The panel.
        key: The setting's name, such as "finetuning.learning_rate".
        values: Numbers, widths with their units, or "null".
        width: The number of characters that fit below the panel.
    """
    label, numbers = key.replace(".", ":\n", 1).replace("_", " "), list(values)
    units = {str(value).lstrip("0123456789. ") for value in values}
    if units in ({"px"}, {"%"}):
        (unit,) = units
        label, numbers = f"{label} ({unit})", [float(value.removesuffix(unit)) for value in values]
    if any(isinstance(number, str) for number in numbers):
        # Widths in different units, or a lack of any limit, have no place among the numbers.
        places, texts = np.arange(len(values), dtype=float), list(map(str, values))
    else:
        places, texts = np.array(numbers, float), list(map(_format_number, numbers))
        if places.min() > 0 and places.max() >= _LOG_RATIO * places.min():
            places, label = np.log10(places), f"{label} (log)"
    # The labels of the closest two ticks must not touch.
    gap = np.diff(np.sort(places)).min() / np.ptp(places)
    is_crowded = max(map(len, texts)) > gap * width * 0.8
    axes.set_xticks(places, texts, rotation=90 if is_crowded else 0)
    axes.set_xlabel("\n".join(textwrap.fill(line, width) for line in label.splitlines()))
    axes.margins(x=0.1, y=0.1)
    return dict(zip(values, places, strict=True))


def _format_number(number: float) -> str:
    """Write a number briefly, such as 20, 0.05 or 2.5e−4."""
    if 0 < abs(number) < 0.01:
        return np.format_float_scientific(number, trim="-", exp_digits=1).replace("-", "−")
    return f"{number:g}"


def _draw_panel(
    axes: Axes,
    metric: Metric,
    means: pd.DataFrame,
    key: str,
    places: dict[Any, float],
    lines: Sequence[tuple[Series, dict[str, Any]]],
) -> None:
    """Plot one metric against one setting, with the intervals and the single seeds."""
    errors = average_sequences(means, metric.name)
    differences = average_sequences(means, f"{metric.name}_difference")
    half_widths = differences["high"] - differences["mean"]
    seeds = split_seeds(means).groupby(["method", "seed"])[metric.name].mean()
    n_curves = sum(series.is_swept for series, _ in lines)
    spread = min(_SHIFT_OF_RANGE * (n_curves - 1), 0.08) * np.ptp(list(places.values()))
    shifts = iter(np.linspace(-spread / 2, spread / 2, n_curves))
    for series, style in lines:
        if not series.is_swept:
            if np.isfinite(error := errors["mean"][series.rows[0].name]):
                axes.axhline(error, **style, zorder=1)
            continue
        rows, shift = sorted(series.rows, key=lambda row: places[row.cells[key]]), next(shifts)
        x, names = [places[row.cells[key]] + shift for row in rows], [row.name for row in rows]
        axes.plot(x, errors["mean"][names], **style)
        for place, row in zip(x, rows, strict=True):
            error, colour = errors["mean"][row.name], style["color"]
            if np.isfinite(half_width := half_widths[row.name]):
                axes.errorbar(place, error, half_width, color=colour, linewidth=0.7, capsize=1.5)
            if row.seeds[1:]:
                axes.plot([place] * len(row.seeds), seeds[row.name], color=colour, **_SEEDS)
            if errors["partial"][row.name]:
                axes.annotate(PARTIAL, (place, error), (3, 3), textcoords="offset points")
    axes.set_ylabel(textwrap.fill(metric.heading, 28))


def _count_sequences(means: pd.DataFrame, metrics: Sequence[Metric]) -> str:
    """Say how many sequences the plotted means have, such as "up to 4 sequences"."""
    counts = means[[metric.name for metric in metrics]].groupby("method").count().to_numpy()
    return "up to " * (len(set(counts.flat) - {0}) > 1) + format_count(counts.max(), "sequence")


def _draw_legend(
    area: SubFigure,
    panels: Sequence[Axes],
    series: Sequence[Series],
    styles: Sequence[dict[str, Any]],
    sequences: str,
) -> None:
    """Name the lines below a setting's panels, and explain the bars and the crosses."""
    handles = [
        Line2D([], [], label=textwrap.fill(item.label, _LEGEND_WIDTH), **style)
        for item, style in zip(series, styles, strict=True)
    ]
    if any(row.seeds[1:] for item in series if item.is_swept for row in item.rows):
        handles.append(Line2D([], [], label="one seed", color=BLACK, **_SEEDS))
    note = f"Means of {sequences}"
    if any(panel.containers for panel in panels):
        note += ". Bars: 95 % confidence interval of the paired difference from the baseline."
    else:
        note += f". A confidence interval needs {format_count(MIN_SEQUENCES, 'sequence')}."
    if any(panel.texts for panel in panels):
        note += f"\n{ABOUT_PARTIAL_MEANS}"
    handles.append(Line2D([], [], label=note, linestyle=""))
    area.legend(handles=handles, loc="outside lower center")
