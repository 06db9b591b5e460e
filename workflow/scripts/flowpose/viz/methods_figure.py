"""The figure of a data set: an example of some methods, and the mean errors of all."""

import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from flowpose.arrays import File, Flow, Frame, Losses, Pixels
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.storage.flow_file import read_pairs
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.pose_file import read_pose
from flowpose.storage.truth_file import read_truth
from flowpose.viz import palette
from flowpose.viz.panels import (
    PANEL_METRICS,
    create_figure,
    draw_flows,
    draw_image,
    draw_losses,
    draw_skeleton,
    find_person_crop,
    zoom_to,
)

# For the poses of the example. Those that are drawn first are wider, so that they stay visible.
_COLOURS = (palette.VERMILION, palette.BLUE, palette.GREEN, palette.ORANGE)
_LINE_WIDTHS = (3.5, 2.5, 1.8, 1.2)
# The number of characters that fit above a flow.
_TITLE_WIDTH = 28


@dataclass(frozen=True)
class Example:
    """One pair of frames with the first estimate, and with the result of each method.

    Attributes:
        time: The time of its first frame, s.
        image: That frame.
        truth: Its true joints, px; NaN if they are not known.
        poses: The joints of up to four methods in px, by their names.
        flows: The flows of those that have one, in px of the video, without the crop's motion.
    """

    time: float
    image: Frame
    truth: Pixels
    poses: Mapping[str, Pixels]
    flows: Mapping[str, Flow]


def read_example(
    frames: File, truth: File, poses: Mapping[str, File], flows: Mapping[str, File]
) -> Example:
    """Read the pair in the middle of a sequence, which favours no method.

    `poses` and `flows` have the files of the methods, by their names.
    """
    header = read_header(frames)
    t = (len(header.time) - 1) // 2
    with open_frames(frames) as images:
        return Example(
            float(header.time[t]),
            images[t],
            read_truth(truth).metro_joints_2d()[t],
            {name: read_pose(path).joints_2d[t] for name, path in poses.items()},
            {
                name: compensate_crop_motion(read_pairs(path, [t])[t], header.crop, t)
                / header.scales[t + 1]
                for name, path in flows.items()
            },
        )


def draw_methods(
    example: Example, means: pd.DataFrame, losses: Sequence[Losses], *paths: File, title: str
) -> None:
    """Draw the poses and flows of an example, and below them the mean errors and the loss.

    Args:
        example: A pair of frames of the first sequence.
        means: The result of `flowpose.tables.study.read_means`.
        losses: The losses of the finetunings in the first sequence, if it has any.
    """
    title += f": {means.index[0][1]} at {example.time:.2f} s, and the means of all sequences"
    methods = means.index.unique("method")
    colours = dict.fromkeys(methods, "0.55") | dict(zip(example.poses, _COLOURS, strict=False))
    heights = 4.5, max(4.5, 0.3 * len(methods))
    with create_figure(paths, title, (16, sum(heights))) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False, height_ratios=heights).flat
        _draw_example(list(upper.subplots(1, 1 + len(example.flows), squeeze=False)[0]), example)
        panels = lower.subplots(1, len(PANEL_METRICS) + bool(losses))
        for panel, candidates in zip(panels, PANEL_METRICS, strict=False):
            _draw_means(panel, candidates, means, colours)
        panels[0].set_yticks(range(len(methods)), methods)
        if losses:
            draw_losses(panels[-1], losses)


def _draw_example(panels: Sequence[Axes], example: Example) -> None:
    """Draw all poses on the image, and then each flow with the same colour scale."""
    crop = find_person_crop(example.image, [example.truth, *example.poses.values()])
    has_truth = np.isfinite(example.truth).any()
    draw_image(panels[0], "Poses" + " (truth in black)" * bool(has_truth), example.image, 0.6)
    draw_skeleton(panels[0], example.truth, palette.BLACK, 5)
    for joints, colour, width in zip(example.poses.values(), _COLOURS, _LINE_WIDTHS, strict=False):
        draw_skeleton(panels[0], joints, colour, width)
    zoom_to(panels[0], crop)
    flows = {
        textwrap.fill(f"Flow: {name}", _TITLE_WIDTH): flow[crop]
        for name, flow in example.flows.items()
    }
    if flows:
        draw_flows(panels[1:], flows)


def _draw_means(
    axes: Axes, candidates: Sequence[str], means: pd.DataFrame, colours: Mapping[str, str]
) -> None:
    """Draw the first candidate that has values, with bars for methods and dots for sequences."""
    metric = METRICS_BY_NAME[next((name for name in candidates if name in means), candidates[0])]
    axes.set(title=metric.title, xlabel=metric.unit, yticks=[], ylim=(len(colours) - 0.5, -0.5))
    if metric.name not in means:
        axes.text(0.5, 0.5, "not known", ha="center", transform=axes.transAxes)
        axes.set(xticks=[], xlabel="")
        return
    for y, (method, colour) in enumerate(colours.items()):
        values = means.loc[method][metric.name]
        axes.barh(y, values.mean(), color=colour)
        label = f" {metric.format(values.mean())}"
        axes.text(0, y, label, va="center", color=palette.WHITE, fontweight="bold")
        axes.plot(values, [y] * len(values), "o", color=palette.BLACK, markersize=4)
