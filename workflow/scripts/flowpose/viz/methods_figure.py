"""The figure figure.png, which compares the methods of an experiment.

Its upper half shows the poses and flows of a few methods in one example frame. Its lower half shows
the mean errors of all methods as bar charts, and the loss of any finetuning.
"""

import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure, SubFigure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from flowpose.arrays import File, Losses
from flowpose.errors import format_count
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.evaluation.tables.columns import ABOUT_PARTIAL_MEANS, PARTIAL, mark_mean
from flowpose.evaluation.tables.study import INITIAL, TRUTH, StudyDescription, average_sequences
from flowpose.geometry.vectors import norm
from flowpose.viz.example import Example
from flowpose.viz.palette import COLOURS, WHITE
from flowpose.viz.panels import (
    create_figure,
    draw_flows,
    draw_losses,
    draw_maps,
    draw_pose,
    draw_side_views,
    find_person_crop,
)

# The three bar charts show the flow, the pose and the motion of the pose. Each chart uses the first
# of its metrics that has values.
_PANEL_METRICS = (
    ("epe_px", "pose_flow_px"),
    ("mpjpe_mm", "error_2d_px", "pose_detections_px"),
    ("accel_mm", "pose_accel_m_s2"),
)
# The bar style of each kind of table row, by its name in the legend.
_BARS: dict[str, dict[str, Any]] = {
    "ground truth": {"facecolor": COLOURS["truth"]},
    "initial estimate": {"facecolor": COLOURS["before"]},
    "method": {"facecolor": COLOURS["after"]},
    "control or ablation": {"facecolor": WHITE, "edgecolor": COLOURS["after"], "hatch": "//"},
}
_DOTS: dict[str, Any] = {"marker": "o", "linestyle": "", "color": "0.3", "markerfacecolor": WHITE}
# The number of characters that fit above a picture, below a chart, and beside a bar.
_TITLE_WIDTH, _LABEL_WIDTH, _NAME_WIDTH = 20, 32, 56


def draw_methods(
    example: Example,
    study: StudyDescription,
    means: pd.DataFrame,
    losses: Sequence[Losses],
    *paths: File,
    sequence: str,
    trained: str = "",
) -> None:
    """Draw the figure that compares methods: example poses and flows, and charts of the errors.

    Args:
        example: The poses and flows in one example frame, shown in the upper half of the figure.
        study: The description of the experiment, which lists its methods. Each method gets a bar in
            the charts of the lower half.
        means: The mean of each metric for each method and sequence, from `read_means`.
        losses: The loss curves of finetuning the flow network on the example's video: one array of
            shape (epochs, steps) for each time that the network was finetuned. Without any
            step, the figure has no loss panel.
        *paths: The files to write. Their suffixes choose the formats, such as PNG and PDF.
        sequence: The name of the example's sequence.
        trained: The name of the method to which the losses belong.
    """
    title = f"{study.dataset}: {sequence} at {example.time:.2f} s"
    has_losses = any(np.isfinite(loss).any() for loss in losses)
    heights = 1.6 + 16 / max(3, len(example.methods)), _measure_bars(means)
    with create_figure(paths, title, (16, sum(heights))) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False, height_ratios=heights).flat
        _draw_example(upper, example)
        panels = lower.subplots(1, len(_PANEL_METRICS) + has_losses)
        shown = _draw_charts(lower, panels, study, means)
        if has_losses:
            draw_losses(panels[-1], losses)
            _name_trained(panels[-1], trained)
        if np.isfinite(example.truth.joints_2d).any():
            shown.add("ground truth")
        _add_legend(figure, shown)


def draw_bars(study: StudyDescription, means: pd.DataFrame, *paths: File) -> None:
    """Draw only the bar charts of `draw_methods`, which also describes the arguments."""
    with create_figure(paths, "", (14, _measure_bars(means))) as figure:
        (area,) = figure.subfigures(1, 1, squeeze=False).flat
        _add_legend(figure, _draw_charts(area, area.subplots(1, len(_PANEL_METRICS)), study, means))


def _name_bars(means: pd.DataFrame) -> list[str]:
    """Wrap the rows' names, because those of a sweep would leave no room for the bars."""
    return [textwrap.fill(name, _NAME_WIDTH) for name in means.index.unique("method")]


def _measure_bars(means: pd.DataFrame) -> float:
    """Compute the height of the bar charts in inches."""
    names = _name_bars(means)
    return max(4.5, 0.3 * len(names) * max(name.count("\n") + 1 for name in names))


def _draw_charts(
    area: SubFigure, panels: Sequence[Axes], study: StudyDescription, means: pd.DataFrame
) -> set[str]:
    """Draw the bar charts into the first panels of an area, and return the kinds of their bars."""
    kinds = {name: _classify(study, name) for name in means.index.unique("method")}
    for panel, candidates in zip(panels, _PANEL_METRICS, strict=False):
        _draw_means(panel, candidates, means, kinds)
    if any(PARTIAL in text.get_text() for panel in panels for text in panel.texts):
        area.supxlabel(ABOUT_PARTIAL_MEANS, fontsize=11, color="0.3")
    panels[0].set_yticks(range(len(kinds)), _name_bars(means))
    return set(kinds.values())


def _add_legend(figure: Figure, kinds: set[str]) -> None:
    """Explain these kinds of bars, and the dots, below a figure."""
    handles = [Patch(label=kind, **style) for kind, style in _BARS.items() if kind in kinds]
    dot = Line2D([], [], label="one sequence", **_DOTS)
    figure.legend(handles=[*handles, dot], loc="outside lower center", ncols=5)


def _classify(study: StudyDescription, name: str) -> str:
    """Return the category of the method `name`, which selects the style of its bar in a chart.

    The categories are "ground truth", "initial estimate" (the unrefined input of the methods),
    "method", and "control or ablation".
    """
    row = study.methods[name]
    if row.algorithm in (INITIAL, TRUTH):
        return "initial estimate" if row.algorithm == INITIAL else "ground truth"
    return "control or ablation" if row.is_control else "method"


def _name_trained(axes: Axes, name: str) -> None:
    """Add the name of the trained method below the panel of its losses."""
    lines = textwrap.wrap(name, _LABEL_WIDTH)
    axes.set_xlabel("\n".join([axes.get_xlabel(), *lines]), fontsize=11)


def _draw_example(area: SubFigure, example: Example) -> None:
    """Draw each method's results for one example frame, in four panels per method.

    The panels show the 2D pose, the 3D pose from the side, the optical flow, and a heat map of the
    flow's error. If there is no ground-truth flow, the heat map shows the difference from the
    unrefined flow instead.
    """
    truth, estimates = example.truth, list(example.methods.values())
    crop = find_person_crop(example.image, [item.joints_2d for item in (truth, *estimates)])
    # A row for each method, with its panels in the order of reading.
    panels = area.subplots(2, 2 * len(estimates)).reshape(2, -1, 2).swapaxes(0, 1).reshape(-1, 4)
    views = []
    for n, (name, estimate) in enumerate(example.methods.items()):
        series = "after" if n else "before"
        poses = {"truth": truth.joints_2d, series: estimate.joints_2d}
        draw_pose(panels[n, 0], example.image, poses, crop)
        title = textwrap.fill(name, _TITLE_WIDTH)
        panels[n, 0].set_title(title, color=COLOURS[series], weight="bold")
        views.append({"truth": truth.joints_3d, series: estimate.joints_3d})
    draw_side_views(list(panels[:, 1]), views)

    flows = [item.flow[crop] for item in estimates if item.flow is not None]
    draw_flows(list(panels[:, 2]), flows)
    if truth.flow is not None:
        errors = [norm(flow - truth.flow[crop]) for flow in flows]
        draw_maps(list(panels[:, 3]), "flow error", errors)
    else:
        panels[0, 3].set_axis_off()
        changes = [norm(flow - flows[0]) for flow in flows[1:]]
        draw_maps(list(panels[1:, 3]), "flow change", changes)


def _draw_means(
    axes: Axes, candidates: Sequence[str], means: pd.DataFrame, kinds: Mapping[str, str]
) -> None:
    """Draw a bar chart of one metric, with a bar for each method and a dot for each sequence."""
    metric = METRICS_BY_NAME[next((name for name in candidates if name in means), candidates[0])]
    axes.set(title=metric.title, xlabel=metric.unit, yticks=[], ylim=(len(kinds) - 0.5, -0.5))
    if metric.name not in means:
        axes.text(0.5, 0.5, "no values", ha="center", transform=axes.transAxes)
        axes.set(xticks=[], xlabel="")
        return
    box = {"facecolor": WHITE, "edgecolor": "none", "pad": 1.5}
    statistics = average_sequences(means, metric.name)
    most = int(statistics["n_sequences"].max())
    axes.set_xlabel(f"{metric.unit}, {format_count(most, 'sequence')}")
    for y, (method, kind) in enumerate(kinds.items()):
        values, row = means.loc[method][metric.name], statistics.loc[method]
        axes.barh(y, row["mean"], **_BARS[kind])
        label = metric.format(row["mean"]) + mark_mean(row, most)
        axes.annotate(label, (0, y), (6, 0), textcoords="offset points", va="center", bbox=box)
        axes.plot(values, [y] * len(values), **_DOTS)
