"""The figure of a dataset: an example of some methods, and the mean errors of all."""

import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import SubFigure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from flowpose.arrays import File, Flow, Frame, Losses, Pixels
from flowpose.errors import format_count
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.evaluation.tables.columns import ABOUT_PARTIAL_MEANS, PARTIAL, mark_mean
from flowpose.evaluation.tables.study import INITIAL, TRUTH, StudyDescription, average_sequences
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.geometry.vectors import norm
from flowpose.io.storage.flow_file import read_pairs
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.viz.palette import COLOURS, WHITE
from flowpose.viz.panels import (
    Joints,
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
# The bars of each kind of row, by its name in the legend.
_BARS: dict[str, dict[str, Any]] = {
    "ground truth": {"facecolor": COLOURS["truth"]},
    "initial estimate": {"facecolor": COLOURS["before"]},
    "method": {"facecolor": COLOURS["after"]},
    "control or ablation": {"facecolor": WHITE, "edgecolor": COLOURS["after"], "hatch": "//"},
}
_DOTS: dict[str, Any] = {"marker": "o", "linestyle": "", "color": "0.3", "markerfacecolor": WHITE}
# The number of characters that fit above a panel.
_TITLE_WIDTH = 20


@dataclass(frozen=True)
class Estimate:
    """The result of a method, or the ground truth, in one pair of frames.

    Attributes:
        joints_2d: The joints in the first frame, px; NaN if they are not known.
        joints_3d: The same in camera coordinates, m.
        flow: In px of the video, without the crop's motion. None if it is not known.
    """

    joints_2d: Pixels
    joints_3d: Joints
    flow: Flow | None


@dataclass(frozen=True)
class Example:
    """One pair of frames with the results of some methods.

    Attributes:
        time: The time of its first frame, s.
        image: That frame.
        methods: The initial estimate and up to three methods, by their names. All have a flow.
    """

    time: float
    image: Frame
    truth: Estimate
    methods: Mapping[str, Estimate]


def read_example(
    frames: File, truth: File, true_flow: File | None, methods: Mapping[str, tuple[File, File]]
) -> Example:
    """Read the pair in the middle of a sequence, which favours no method.

    `methods` has the files of each method's pose and flow, by its name.
    """
    header, true = read_header(frames), read_truth(truth)
    t = (len(header.time) - 1) // 2
    scale, estimates, field = header.scales[t + 1], {}, None
    for name, (pose_file, flow_file) in methods.items():
        pose = read_pose(pose_file).in_moving_camera()
        flow = compensate_crop_motion(read_pairs(flow_file, [t])[t], header.crop, t)
        estimates[name] = Estimate(pose.joints_2d[t], pose.joints_3d[t], flow / scale)
    if true_flow:
        with open_true_flow(true_flow) as fields:
            field = fields[t].flow / scale if np.isfinite(fields[t].flow).any() else None
    with open_frames(frames) as images:
        labels = Estimate(true.metro_joints_2d()[t], true.joints_3d[t], field)
        return Example(float(header.time[t]), images[t], labels, estimates)


def draw_methods(
    example: Example,
    study: StudyDescription,
    means: pd.DataFrame,
    losses: Sequence[Losses],
    *paths: File,
) -> None:
    """Draw the poses and flows of an example, and below them the mean errors and the loss.

    Args:
        example: A pair of frames of the first sequence.
        means: The result of `flowpose.evaluation.tables.study.read_means`.
        losses: The losses of the finetunings in the first sequence, if it has any.
    """
    title = f"{study.dataset}: {means.index[0][1]} at {example.time:.2f} s"
    kinds = {name: _classify(study, name) for name in means.index.unique("method")}
    heights = 1.6 + 16 / max(3, len(example.methods)), max(4.5, 0.3 * len(kinds))
    with create_figure(paths, title, (16, sum(heights))) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False, height_ratios=heights).flat
        _draw_example(upper, example)
        panels = lower.subplots(1, len(_PANEL_METRICS) + bool(losses))
        for panel, candidates in zip(panels, _PANEL_METRICS, strict=False):
            _draw_means(panel, candidates, means, kinds)
        if any(PARTIAL in text.get_text() for panel in panels for text in panel.texts):
            lower.supxlabel(ABOUT_PARTIAL_MEANS, fontsize=11, color="0.3")
        panels[0].set_yticks(range(len(kinds)), kinds)
        if losses:
            draw_losses(panels[-1], losses)
        shown = set(kinds.values())
        if np.isfinite(example.truth.joints_2d).any():
            shown.add("ground truth")
        handles = [Patch(label=kind, **style) for kind, style in _BARS.items() if kind in shown]
        dot = Line2D([], [], label="one sequence", **_DOTS)
        figure.legend(handles=[*handles, dot], loc="outside lower center", ncols=5)


def _classify(study: StudyDescription, name: str) -> str:
    """Return the key of `_BARS` for a row. A control is compared with another method."""
    row = study.methods[name]
    if row.algorithm in (INITIAL, TRUTH):
        return "initial estimate" if row.algorithm == INITIAL else "ground truth"
    is_control = row.compared_with and study.methods[row.compared_with].algorithm != INITIAL
    return "control or ablation" if is_control else "method"


def _draw_example(area: SubFigure, example: Example) -> None:
    """Draw four panels for each method: its pose from two sides, its flow, and a map."""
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
        draw_maps(list(panels[:, 3]), "its error", errors)
    else:
        panels[0, 3].set_axis_off()
        changes = [norm(flow - flows[0]) for flow in flows[1:]]
        draw_maps(list(panels[1:, 3]), "its change", changes)


def _draw_means(
    axes: Axes, candidates: Sequence[str], means: pd.DataFrame, kinds: Mapping[str, str]
) -> None:
    """Draw the first candidate that has values, with bars for methods and dots for sequences."""
    metric = METRICS_BY_NAME[next((name for name in candidates if name in means), candidates[0])]
    axes.set(title=metric.title, xlabel=metric.unit, yticks=[], ylim=(len(kinds) - 0.5, -0.5))
    if metric.name not in means:
        axes.text(0.5, 0.5, "not known", ha="center", transform=axes.transAxes)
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
