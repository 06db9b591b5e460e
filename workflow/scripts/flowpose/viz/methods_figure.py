"""The figure of `mode: both`: the first estimate, the paper's method, and ours."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from matplotlib.axes import Axes

from flowpose.arrays import File, Flow, Frame, Losses, Pixels
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.metrics.metric import Metric, MetricValues
from flowpose.metrics.sequence import PANEL_METRICS, MetricFiles, read_sequence_metrics
from flowpose.storage.flow_file import read_pairs
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.pose_file import read_pose
from flowpose.storage.truth_file import read_truth
from flowpose.viz import palette
from flowpose.viz.panels import (
    create_figure,
    draw_flows,
    draw_image,
    draw_losses,
    draw_skeleton,
    find_person_crop,
    zoom_to,
)

# Of the first estimate, the paper's method and ours.
_COLOURS = (palette.VERMILION, palette.BLUE, palette.GREEN)


@dataclass(frozen=True)
class Example:
    """One pair of frames with the first estimate, and with the result of each method.

    Attributes:
        time: The time of its first frame, s.
        image: That frame.
        truth: Its true joints, px; NaN if they are not known.
        poses: The joints of each result, px.
        flows: The flow of each result in px, without the motion of the crop.
    """

    time: float
    image: Frame
    truth: Pixels
    poses: Sequence[Pixels]
    flows: Sequence[Flow]


def read_example(
    frames: File, truth: File, poses: Sequence[File], flows: Sequence[File]
) -> Example:
    """Read the pair in the middle of a sequence, which favours no method.

    `poses` and `flows` have the pose_k.h5 and the flow_k.h5 of each result.
    """
    header = read_header(frames)
    t = (len(header.time) - 1) // 2
    with open_frames(frames) as images:
        return Example(
            float(header.time[t]),
            images[t],
            read_truth(truth).metro_joints_2d()[t],
            [read_pose(path).joints_2d[t] for path in poses],
            [compensate_crop_motion(read_pairs(path, [t])[t], header.crop, t) for path in flows],
        )


def draw_methods(
    example: Example,
    files: Mapping[str, Mapping[str, MetricFiles]],
    losses: Sequence[Losses],
    *paths: File,
    title: str,
) -> None:
    """Draw the poses and flows of an example, and below them the mean errors and the loss.

    Args:
        example: A pair of frames of the first sequence.
        files: The scores by method and sequence. The first method is the paper's, and its cycle 0
            is shown as the first estimate.
        losses: The losses of the paper's finetunings in the first sequence, if it has any.
    """
    cycles = {
        method: [read_sequence_metrics(item).by_cycle() for item in sequences.values()]
        for method, sequences in files.items()
    }
    paper = next(iter(files))
    results = {"first estimate": [sequence[0] for sequence in cycles[paper]]}
    results |= {method: [sequence[-1] for sequence in cycles[method]] for method in cycles}
    title += f": {next(iter(files[paper]))} at {example.time:.2f} s, and the means of all sequences"

    with create_figure(paths, title, (16, 9)) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False).flat
        _draw_example(upper.subplots(1, 1 + len(results)), example, list(results))
        panels = lower.subplots(1, len(PANEL_METRICS) + bool(losses))
        for panel, candidates in zip(panels, PANEL_METRICS, strict=False):
            _draw_means(panel, candidates, results)
        if losses:
            draw_losses(panels[-1], losses)


def _draw_example(panels: Sequence[Axes], example: Example, names: Sequence[str]) -> None:
    """Draw all poses on the image, and then each flow with the same colour scale."""
    crop = find_person_crop(example.image, [example.truth, *example.poses])
    has_truth = np.isfinite(example.truth).any()
    draw_image(panels[0], "Poses" + " (truth in black)" * bool(has_truth), example.image, 0.6)
    draw_skeleton(panels[0], example.truth, palette.BLACK, 5)
    for joints, colour, width in zip(example.poses, _COLOURS, (3.5, 2.5, 1.8), strict=True):
        draw_skeleton(panels[0], joints, colour, width)
    zoom_to(panels[0], crop)
    flows = {f"Flow: {name}": flow[crop] for name, flow in zip(names, example.flows, strict=True)}
    draw_flows(panels[1:], flows)


def _draw_means(
    axes: Axes,
    candidates: Sequence[Metric],
    results: Mapping[str, Sequence[Mapping[str, MetricValues]]],
) -> None:
    """Draw the first candidate that has values, with bars for results and dots for sequences."""
    for metric in candidates:
        values = np.array([[item[metric.name].mean() for item in row] for row in results.values()])
        if np.isfinite(values).any():
            break
    means = [MetricValues(row).mean() for row in values]
    names = [name.replace(" ", "\n") for name in results]
    bars = axes.bar(names, means, color=_COLOURS)
    labels = [f"{mean:.{metric.digits}f}" for mean in means]
    axes.bar_label(bars, labels, label_type="center", color=palette.WHITE, fontweight="bold")
    axes.plot(names, values, "o", color=palette.BLACK, markersize=4)
    axes.set(title=metric.title, ylabel=metric.unit)
