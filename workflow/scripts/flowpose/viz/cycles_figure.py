"""The figure cycles.png, which shows how the paper's method changes the flow.

That method alternates between finetuning the flow network and refining the pose; one such round is
a *cycle*. The figure shows one flow field before the first cycle and after the last. It also plots
the mean flow error against the number of cycles.
"""

import re
from collections import defaultdict

import pandas as pd
from matplotlib.axes import Axes

from flowpose.arrays import File
from flowpose.errors import format_count
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.evaluation.tables.study import INITIAL, MethodRow, StudyDescription, average_sequences
from flowpose.geometry.vectors import norm
from flowpose.settings.parts import NONE
from flowpose.viz.methods_figure import Example
from flowpose.viz.panels import create_figure, draw_flows, draw_image, draw_maps, find_person_crop

# The curves show the first of these metrics that has values. The last one is the fallback without
# ground truth: it measures only how well the flow agrees with the pose, and not its accuracy.
_METRICS = "epe_px", "epe_person_px", "pose_flow_px"


def draw_cycles(example: Example, study: StudyDescription, means: pd.DataFrame, path: File) -> None:
    """Draw an optical flow field before and after finetuning, and plot its error over the cycles.

    One cycle consists of finetuning the flow network and then refining the pose. The five panels
    show a video frame, its initial flow, its final flow, the magnitude of the change, and the mean
    flow error against the number of cycles.

    Args:
        example: The video frame to show, with exactly two estimates of its flow and pose: first the
            initial one, then the one after the finetuning.
        study: The methods that the experiment compares. Each method with finetuning is plotted as
            one point, at its number of cycles.
        means: The mean of each metric for each method and sequence, from `read_means`.
        path: The image file to write.
    """
    (_, before), (name, after) = example.methods.items()
    assert before.flow is not None and after.flow is not None
    crop = find_person_crop(example.image, [before.joints_2d, after.joints_2d])
    title = f"{study.dataset}: {name}. The images show {means.index[0][1]} at {example.time:.2f} s."
    with create_figure([path], title, (16, 4.6)) as figure:
        frame, *flows, change, errors = figure.subplots(1, 5, width_ratios=[1, 1, 1, 1, 1.6])
        draw_image(frame, "frame", example.image[crop])
        draw_flows(flows, [before.flow[crop], after.flow[crop]])
        flows[0].set_title("flow before")
        flows[1].set_title("flow after")
        draw_maps([change], "change of the flow", [norm(after.flow - before.flow)[crop]])
        _draw_errors(errors, study, means)
        figure.legend(loc="outside lower right", ncols=2)


def _draw_errors(axes: Axes, study: StudyDescription, means: pd.DataFrame) -> None:
    """Plot the mean optical flow error against the number of cycles of finetuning.

    One cycle finetunes the flow network and then refines the pose. Runs that differ only in their
    number of cycles form one curve, which begins with the initial flow at cycle 0. Dashed curves
    are control runs with zero training steps. `study` describes the runs, and `means` has their
    errors for each video.
    """
    metric = METRICS_BY_NAME[next(name for name in _METRICS if name in means)]
    errors = average_sequences(means, metric.name)
    curves: dict[tuple[str | int, ...], list[MethodRow]] = defaultdict(list)
    for row in study.methods.values():
        if row.algorithm == "paper" and row.parts["finetuning"] != NONE:
            curves[tuple(name for part, name in row.parts.items() if part != "cycles")].append(row)
    for rows in curves.values():
        rows.sort(key=lambda row: row.parts["cycles"])
        cycles = [0, *(row.parts["cycles"] for row in rows)]
        names = [_find_initial_estimate(study, rows[0]).name, *(row.name for row in rows)]
        is_control = rows[0].settings.get("finetuning.max_steps") == 0
        label = re.sub(r", \d+ cycles?$", "", rows[-1].name)
        axes.plot(cycles, errors["mean"][names], "o--" if is_control else "o-", label=label)
    sequences = format_count(int(errors["n_sequences"].max()), "sequence")
    axes.set(title=f"{metric.title}, {sequences}", xlabel="cycle", ylabel=metric.unit)
    # Only the cycles that are rows of the table have been scored.
    axes.set_xticks(sorted({0, *(row.parts["cycles"] for rows in curves.values() for row in rows)}))


def _find_initial_estimate(study: StudyDescription, method: MethodRow) -> MethodRow:
    """Find the evaluation entry for the unrefined pose and flow from which `method` starts.

    `study` lists all methods that an experiment compares, and the unrefined estimates are listed
    there like methods. The result is the one with the same pose and flow estimators as `method`.
    """
    return next(
        row
        for row in study.methods.values()
        if row.algorithm == INITIAL and row.parts.items() <= method.parts.items()
    )
