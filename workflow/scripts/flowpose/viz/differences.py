"""comparison.pdf: the errors of the methods, and beside them their paired differences."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import cycle
from typing import Any

import numpy as np
import pandas as pd
from matplotlib import colormaps
from matplotlib.axes import Axes
from matplotlib.figure import SubFigure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.transforms import ScaledTranslation

from flowpose.arrays import File
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.metrics.sequence import select_main_metrics
from flowpose.evaluation.tables.columns import PARTIAL, count_sequences, mark_mean
from flowpose.evaluation.tables.study import (
    MIN_SEQUENCES,
    MethodRow,
    StudyDescription,
    average_sequences,
    find_varied,
)
from flowpose.viz.palette import BLACK, ESTIMATOR_COLOURS, WHITE
from flowpose.viz.panels import create_figure

_WIDTH_INCHES = 13
_LINE_STYLES = ("-", "--", "-.")
_MARKERS = "os^Dv"
_BASELINE: dict[str, Any] = {"linestyle": ":", "marker": "x", "linewidth": 1.2}
_SEQUENCE: dict[str, Any] = {"linestyle": "", "marker": "o", "markerfacecolor": WHITE, "ms": 5}
# Curves are shifted sideways by this much, so that their intervals do not hide each other.
_SHIFT_INCHES = 0.06
# An axis is logarithmic if its values span this factor.
_LOG_RATIO = 8


@dataclass(frozen=True)
class _Line:
    """A line of the figure: the errors in one metric, and beside them the differences.

    Attributes:
        groups: The rows of each curve; or one group, which is listed.
        key: The setting along the curves. It is empty for a list.
        errors: The result of `average_sequences` for the metric.
        differences: The same for its differences.
    """

    metric: Metric
    groups: Sequence[Sequence[MethodRow]]
    key: str
    errors: pd.DataFrame
    differences: pd.DataFrame

    @property
    def names(self) -> list[str]:
        return [row.name for rows in self.groups for row in rows]

    @property
    def has_differences(self) -> bool:
        differences = self.differences.loc[self.names, ["mean", "low", "high"]]
        return bool(differences.fillna(0).any(axis=None))

    @property
    def has_content(self) -> bool:
        return self.has_differences or self.errors.loc[self.names, "mean"].nunique() > 1

    @property
    def height_inches(self) -> float:
        if self.key:
            return 3.4 + 0.3 * (len(self.groups) // 2 + 1)
        return 1.3 + 0.3 * len(self.names)


def draw_differences(study: StudyDescription, means: pd.DataFrame, *paths: File) -> None:
    """Draw the errors and the differences in the main metrics, from the result of `read_means`.

    Each number that a grid varies gets curves. The other methods are listed below them. A metric
    in which the rows do not differ is left out.
    """
    metrics = select_main_metrics(list(means), study.metrics)
    planned = _plan_lines(study, means, metrics)
    lines = [line for line in planned if line.has_content] or planned
    colours = _choose_colours(study)
    heights = [line.height_inches for line in lines]
    title = f"{study.dataset}: mean errors and paired differences"
    with create_figure(paths, title, (_WIDTH_INCHES, 1.8 + sum(heights))) as figure:
        figure.subfigures(len(lines) + 1, 1, height_ratios=[*heights, 1.2])
        *areas, footer = figure.subfigs
        for area, line in zip(areas, lines, strict=True):
            area.subplots(1, 1 + line.has_differences)
            if line.key:
                _draw_curves(area, study, line, colours)
            else:
                _draw_list(area.axes, study, means, line, colours)
        unchanged = [item for item in metrics if all(item != line.metric for line in lines)]
        _write_footer(footer, colours, lines, unchanged)


def _plan_lines(
    study: StudyDescription, means: pd.DataFrame, metrics: Sequence[Metric]
) -> list[_Line]:
    """Plan a line for each sweep and metric, and then the lists. They skip rows without a value."""
    sweeps = study.find_sweeps()
    on_curves = [row for curves in sweeps.values() for rows in curves for row in rows]
    others = [row for row in study.compared if row not in on_curves]
    # The curves show their baselines, too. The list repeats those that its own rows need.
    shown = {name for row in on_curves for name in (row.name, row.compared_with)}
    shown -= {name for row in others for name in (row.name, row.compared_with)}
    listed = [study.methods[name] for name in means.index.unique("method") if name not in shown]
    lines = []
    for key, groups in [*sweeps.items(), ("", [listed])]:
        for metric in metrics:
            errors = average_sequences(means, metric.name)
            differences = average_sequences(means, f"{metric.name}_difference")
            known = errors["mean"].dropna().index
            kept = [[row for row in rows if row.name in known] for rows in groups]
            if any(kept):
                lines.append(_Line(metric, list(filter(None, kept)), key, errors, differences))
    return lines


def _choose_colours(study: StudyDescription) -> dict[Any, Any]:
    """Give each estimator a colour. The true flow has no estimator, and is black."""
    rows = study.methods.values()
    names = list(dict.fromkeys(row.parts["estimator"] for row in rows if "estimator" in row.parts))
    palette: Any = ESTIMATOR_COLOURS
    if len(names) > len(palette):
        palette = colormaps["turbo"](np.linspace(0.05, 0.95, len(names)))
    return {None: BLACK, **dict(zip(names, palette, strict=False))}


def _draw_list(
    panels: Sequence[Axes],
    study: StudyDescription,
    means: pd.DataFrame,
    line: _Line,
    colours: Mapping[Any, Any],
) -> None:
    """Draw the methods below each other, each with its sequences and its mean."""
    (rows,), name = line.groups, line.metric.name
    contents = (name, line.errors), (f"{name}_difference", line.differences)
    for axes, (column, statistics) in zip(panels, contents, strict=False):
        is_difference, labels = column != name, []
        most = int(statistics.loc[line.names, "n_sequences"].max())
        for y, row in enumerate(rows):
            mean, colour = statistics.loc[row.name], colours[row.parts.get("estimator")]
            values = means.loc[row.name][column]
            half = mean["high"] - mean["mean"] if is_difference else None
            axes.axhline(y, color="0.93", linewidth=1, zorder=0)
            axes.plot(values, [y] * len(values), color=colour, **_SEQUENCE)
            axes.errorbar(mean["mean"], y, xerr=half, fmt="D", color=colour, capsize=3)
            label = row.name
            if is_difference:
                label = f"minus {study.name_baseline(row)}" if mean["n_sequences"] else ""
            labels.append(label + mark_mean(mean, most))
        title, unit = _name_panel(line.metric, is_difference, most)
        axes.set(title=title, xlabel=unit, ylim=(len(rows) - 0.5, -0.5))
        axes.set_yticks(range(len(rows)), labels, fontsize=11)
        axes.tick_params("y", length=0, labelleft=not is_difference, labelright=is_difference)
        axes.locator_params("x", nbins=5)
        if is_difference:
            axes.axvline(0, color="0.5", linewidth=1)


def _draw_curves(
    area: SubFigure, study: StudyDescription, line: _Line, colours: Mapping[Any, Any]
) -> None:
    """Draw the errors with those of the baselines, and the differences, over a setting."""
    handles = []
    styles = zip(line.groups, cycle(_LINE_STYLES), cycle(_MARKERS))
    for n, (rows, linestyle, marker) in enumerate(styles):
        x, names = [row.choices[line.key] for row in rows], [row.name for row in rows]
        colour = colours[rows[0].parts.get("estimator")]
        style = {"color": colour, "linestyle": linestyle, "marker": marker}
        handles += area.axes[0].plot(x, line.errors.loc[names, "mean"], **style)
        baselines = line.errors.loc[[row.compared_with for row in rows], "mean"]
        colour = colours[study.methods[str(rows[0].compared_with)].parts.get("estimator")]
        area.axes[0].plot(x, baselines, color=colour, **_BASELINE)
        if line.has_differences:
            axes = area.axes[1]
            mean, high = line.differences.loc[names, ["mean", "high"]].T.values
            curve = axes.errorbar(x, mean, high - mean, capsize=3, **style)
            shift = _SHIFT_INCHES * (n - (len(line.groups) - 1) / 2)
            translation = ScaledTranslation(shift, 0, axes.figure.dpi_scale_trans)
            for artist in curve.get_children():
                artist.set_transform(axes.transData + translation)
    _label_curves(area.axes, line)
    labels = _name_curves(study, line.key, [rows[0] for rows in line.groups])
    handles.append(Line2D([], [], color="0.3", **_BASELINE))
    area.legend(handles, [*labels, "baseline"], loc="outside lower center", ncols=2, fontsize=11)


def _label_curves(panels: Sequence[Axes], line: _Line) -> None:
    """Label the axes of a sweep, and the points that are partial or over fewer sequences."""
    rows = [row for group in line.groups for row in group]
    values = sorted({row.choices[line.key] for row in rows})
    points = {(row.choices[line.key], row.name) for row in rows}
    baselines = {(row.choices[line.key], str(row.compared_with)) for row in rows}
    contents = (line.errors, points | baselines), (line.differences, points)
    for axes, (statistics, shown) in zip(panels, contents, strict=False):
        is_difference = statistics is line.differences
        most = int(statistics.loc[[name for _, name in shown], "n_sequences"].max())
        for x, name in sorted(shown):
            mean = statistics.loc[name]
            axes.annotate(
                mark_mean(mean, most), (x, mean["mean"]), (6, 4), textcoords="offset points"
            )
        if 0 < _LOG_RATIO * values[0] <= values[-1]:
            axes.set_xscale("log")
        title, unit = _name_panel(line.metric, is_difference, most)
        axes.set(title=title, xlabel=line.key, ylabel=unit.replace(" (", "\n("), xmargin=0.12)
        axes.set_xticks(values, [f"{value:g}" for value in values])
        axes.minorticks_off()
        if is_difference:
            axes.axhline(0, color="0.5", linewidth=1)


def _name_curves(study: StudyDescription, key: str, rows: Sequence[MethodRow]) -> list[str]:
    """Name curves by what tells them apart. `rows` has one row of each."""
    part = key.partition(".")[0]
    varied = [name for name in find_varied(row.choices for row in rows) if name not in (key, part)]
    # The other parts are told apart by their names, but this one only by its settings.
    shown = [name for name in varied if "." not in name or name.startswith(f"{part}.")]
    labels = []
    for row in rows:
        choices = [f"{name} {row.choices[name]}" for name in shown if name in row.choices]
        labels.append(", ".join([row.algorithm, *choices, f"against {study.name_baseline(row)}"]))
    return labels


def _name_panel(metric: Metric, is_difference: bool, n_sequences: int) -> tuple[str, str]:
    """Write a title and the label of an axis. A lower difference need not be a lower error."""
    if not is_difference:
        title = f"{metric.title}, {count_sequences(n_sequences)}"
        return title, f"{metric.unit} ({metric.better} is better)"
    side = "below" if metric.better == "lower" else "above"
    title = f"Change from its own baseline, {count_sequences(n_sequences)}"
    return title, f"{metric.unit} ({side} 0 is a gain)"


def _write_footer(
    area: SubFigure, colours: Mapping[Any, Any], lines: Sequence[_Line], unchanged: Sequence[Metric]
) -> None:
    """Explain the colours and the marks, and name the metrics that are left out."""
    handles: list[Any] = [Patch(color=item, label=name) for name, item in colours.items() if name]
    if not all(line.key for line in lines):
        handles.append(Line2D([], [], color="0.3", linestyle="", marker="D", label="mean"))
        handles.append(Line2D([], [], color="0.3", label="one sequence", **_SEQUENCE))
    if handles:
        area.legend(handles=handles, loc="upper center", ncols=7)
    notes = [f"The bars are 95 % intervals. They need at least {MIN_SEQUENCES} sequences."]
    tables = [table for line in lines for table in (line.errors, line.differences)]
    if any(table["partial"].any() for table in tables):
        notes.append(
            f"{PARTIAL} The rows have different sequences, frames or joints. Their errors cannot "
            "be compared. A change is over the common ones."
        )
    if unchanged:
        notes.append(f"No row differs in: {', '.join(metric.title for metric in unchanged)}.")
    area.text(0.5, 0.05, "\n".join(notes), ha="center", fontsize=11, color="0.3")
