"""The figure cycles.png, which shows what the paper's method has done to one video.

That method alternates between finetuning the flow network and refining the pose; one such round is
a *cycle*. The figure shows one pair of frames before the first cycle and after the last, and plots
the flow's error after each cycle.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator

from flowpose.arrays import File, Flow, Pixels
from flowpose.errors import format_count
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, read_scores
from flowpose.geometry.vectors import is_finite, norm
from flowpose.viz.example import Example
from flowpose.viz.palette import COLOURS
from flowpose.viz.panels import create_figure, draw_flows, draw_maps, draw_pose, find_person_crop

# The curves show the first of these metrics that has values. The last one is the fallback without
# ground truth: it measures only how well the flow agrees with the pose, and not its accuracy.
_METRICS = "epe_px", "epe_person_px", "pose_flow_px"
_POSES = {"truth": "labels", "before": "before", "after": "after"}


class Curve(NamedTuple):
    """One method's way through its cycles.

    Attributes:
        label: The method's name in the legend.
        ids: The IDs under which its results after 0, 1, ... cycles are scored.
        is_control: Whether its cycles have no training step.
        repeats: The `ids` of each further seed. The curve shows the mean of all seeds.
    """

    label: str
    ids: Sequence[str]
    is_control: bool
    repeats: Sequence[Sequence[str]] = ()


def read_errors(files: Iterable[File]) -> pd.DataFrame:
    """Read the mean flow errors from files of scores.

    Returns:
        A column for each metric that the curves can show, with NaN where it has no value. The index
        has the `method`'s ID and the `sequence`.
    """
    errors: dict[str, dict[tuple[str, str], float]] = defaultdict(dict)
    for scores in map(read_scores, files):
        for name in _METRICS:
            mean = scores.metrics[name].mean() if scores.has_values(name) else np.nan
            errors[name][scores.method, scores.sequence] = mean
    return pd.DataFrame(errors).rename_axis(["method", "sequence"])


def draw_cycles(
    example: Example,
    target: Flow,
    curves: Sequence[Curve],
    errors: pd.DataFrame,
    path: File,
    *,
    sequence: str,
    target_weight: float = 1,
) -> None:
    """Draw the pose and the flow before and after the paper's method, and the error of each cycle.

    The six panels show the frame with the poses and the labels, the initial flow, the target of the
    first finetuning, the final flow, the magnitude of the change, and the curves.

    Args:
        example: The pair of frames to show, with exactly two estimates of its flow and pose: first
            the initial one, then the one after the last cycle.
        target: The first finetuning's target for this pair, shape (H, W, 2), in px of the video.
        curves: The methods to plot.
        errors: Their errors in one or more sequences, from `read_errors`.
        path: The image file to write.
        sequence: The name of the example's sequence.
        target_weight: The weight of the target in the loss, which is shown unless it is 1.
    """
    (_, before), (name, after) = example.methods.items()
    assert before.flow is not None and after.flow is not None
    estimates = {"truth": example.truth, "before": before, "after": after}
    poses = {series: item.joints_2d for series, item in estimates.items()}
    crop = find_person_crop(example.image, list(poses.values()))
    title = f"{sequence} at {example.time:.2f} s: {name}"
    with create_figure([path], title, (14, 11)) as figure:
        frame, *panels, change, plot = figure.subplots(2, 3).flat
        draw_pose(frame, example.image, poses, crop)
        _label_poses(frame, poses)
        of_target = "target of cycle 1" + f", weight {target_weight:g}" * (target_weight != 1)
        flows = {"flow before": before.flow, of_target: target, "flow after": after.flow}
        draw_flows(panels, [flow[crop] for flow in flows.values()])
        for panel, heading in zip(panels, flows, strict=True):
            panel.set_title(heading)
        draw_maps([change], "change of the flow", [norm(after.flow - before.flow)[crop]])
        _draw_curves(plot, curves, errors)


def _label_poses(axes: Axes, poses: Mapping[str, Pixels]) -> None:
    """Give the panel of the poses its title, and a legend of those that it has."""
    shown = (series for series, joints in poses.items() if is_finite(joints).any())
    lines = [Line2D([], [], color=COLOURS[series], label=_POSES[series]) for series in shown]
    axes.set_title("pose")
    axes.legend(handles=lines, ncols=3, loc="upper center", bbox_to_anchor=(0.5, 0), handlelength=1)


def _draw_curves(axes: Axes, curves: Sequence[Curve], errors: pd.DataFrame) -> None:
    """Plot the mean flow error against the cycles. A control's curve is dashed."""
    name = next((name for name in _METRICS if errors[name].count()), _METRICS[-1])
    metric, values = METRICS_BY_NAME[name], errors[name].unstack("sequence")
    for curve in curves:
        runs = [values.loc[list(ids)].mean(axis=1) for ids in (curve.ids, *curve.repeats)]
        means = np.mean(runs, axis=0)
        axes.plot(range(len(means)), means, "o--" if curve.is_control else "o-", label=curve.label)
    n_sequences = values.notna().any().sum()
    title = metric.title + f", {format_count(n_sequences, 'sequence')}" * (values.shape[1] > 1)
    if name == _METRICS[-1]:
        title += "\n(no labels, so no true error)"
    axes.set(title=title, xlabel="cycle", ylabel=metric.unit)
    axes.xaxis.set_major_locator(MaxNLocator(integer=True))
    # Without the handles, Matplotlib would leave out a name that begins with an underscore.
    axes.legend(handles=axes.lines, loc="upper center", bbox_to_anchor=(0.5, -0.14))
