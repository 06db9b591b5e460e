"""Matplotlib's figures of a sequence: what the method has changed, and the joint angles."""

import math
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import numpy as np
from jaxtyping import Float
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patheffects import withStroke

from flowpose.arrays import Angle, File, Frame, FrameMask, Joints3D, Losses, Pixels, Values
from flowpose.geometry.joint_angles import angle_differences, joint_angles, unwrap_degrees
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.metrics.metric import Scores
from flowpose.metrics.sequence import METRICS_BY_NAME, select_series
from flowpose.pose.kinematics.comparison import PoseComparison
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, LINE_WIDTHS
from flowpose.viz.panels import (
    PANEL_METRICS,
    create_figure,
    draw_curve,
    draw_flows,
    draw_image,
    draw_losses,
    draw_maps,
    draw_pose,
    draw_side_views,
    find_person_crop,
    zoom_to,
)
from flowpose.viz.previews import PreviewPair
from flowpose.viz.scene import Scene

# Arrows are enlarged by one of these factors, because joints move only a few px.
_ARROW_FACTORS = (1, 2, 5, 10, 20, 50, 100)
# An enlarged arrow is at most this long, relative to the side of the square.
_MAX_ARROW_FRACTION = 0.4
# Longer curves of metrics are averaged down to this number of points, so that they stay legible.
_MAX_CURVE_POINTS = 250
# The smallest range of an axis, so that small changes of an angle do not look large.
_MIN_RANGE_DEG = 30
# The angles that get a panel for each side, with their joints.
_LIMB_ANGLES = (
    ("elevation", "shoulder"),
    ("flexion", "elbow"),
    ("flexion", "hip"),
    ("adduction", "hip"),
    ("flexion", "knee"),
    ("flexion", "ankle"),
)


def draw_figure(
    preview: PreviewPair,
    scene: Scene,
    scores: Sequence[Scores],
    *paths: File,
    title: str,
    losses: Sequence[Losses] = (),
) -> None:
    """Draw the poses and flows of one pair of frames, and below them the metrics over time.

    The suffixes of `paths` select the formats. `losses` has an item for each finetuning.
    `scores` are those of the first estimate, and those of the method if it is another one.
    """
    t, index = preview.pair, scene.header.index
    title += f": {scene.header.time[t]:.2f} s, frames {index[t]} to {index[t + 1]}"
    crop = find_person_crop(preview.image, [joints[t] for joints in scene.joints_2d.values()])
    has_truth = "truth" in scene.joints_2d and bool(is_finite(scene.joints_2d["truth"][t]).any())
    if preview.flows and not has_truth:
        title += ", where the distance between pose and flow changed most"
    elif preview.flows and not np.array_equal(preview.flows["before"], preview.flows["after"]):
        title += ", where the flow's error changed most"

    n_rows = 3 if preview.flows else 2
    with create_figure(paths, title, (16, 4.6 * n_rows)) as figure:
        rows = figure.subfigures(n_rows, 1, squeeze=False)[:, 0]
        _draw_poses(list(rows[0].subplots(1, 4)), preview, scene, crop)
        shown = set(scene.joints_2d)
        if preview.flows:
            shown |= _draw_flows(list(rows[1].subplots(1, 4)), preview, scene, crop, has_truth)
        metrics = PANEL_METRICS if preview.flows else PANEL_METRICS[1:]
        panels = rows[-1].subplots(1, len(metrics) + bool(losses))
        for panel, candidates in zip(panels, metrics, strict=False):
            _draw_metric(panel, candidates, scores, scene.header.time, t)
        if losses:
            draw_losses(panels[-1], losses)
        _add_legend(figure, shown)


def draw_angle_curves(pose: PoseComparison, truth: Joints3D, *paths: File, title: str) -> None:
    """Draw the joint angles over time, with a panel for each angle.

    Args:
        truth: The true joints in the first frame's axes, m, shape (T, 14, 3); NaN where missing.
    """
    angles = {"before": pose.angles(pose.before), "after": pose.angles(pose.after)}
    if np.isfinite(truth).any():
        true_angles = {
            name: np.apply_along_axis(unwrap_degrees, 0, values)
            for name, values in joint_angles(truth, pose.up).items()
        }
        angles = {"truth": true_angles} | angles
    shown = [("lean_forward", "neck"), ("lean_right", "neck")]
    shown += [(angle, f"{side}_{joint}") for angle, joint in _LIMB_ANGLES for side in "rl"]
    with create_figure(paths, f"{title}: joint angles (degrees)", (16, 15)) as figure:
        # An automatic layout of so many panels is slow.
        figure.set_layout_engine("none")
        margins = {"left": 0.05, "right": 0.98, "bottom": 0.06, "top": 0.94}
        grid = figure.add_gridspec(len(shown) // 2, 2, wspace=0.06, hspace=0.32, **margins)
        panels = grid.subplots(sharex=True, sharey="row", squeeze=False)
        for panel, (name, joint) in zip(panels.flat, shown, strict=True):
            curves = {series: angles[series][name][:, METRO_14.index[joint]] for series in angles}
            uncertain = pose.uncertain[name][:, METRO_14.index[joint]]
            _draw_angle(panel, pose.header.time, curves, uncertain)
            panel.set_title(_format_angle(name, joint))
        for panel in panels[:, 0]:
            low, high = panel.get_ylim()
            margin = max(0, _MIN_RANGE_DEG - (high - low)) / 2
            panel.set_ylim(low - margin, high + margin)
        for panel in panels[-1]:
            panel.set(xlabel="time (s)", xlim=pose.header.time[[0, -1]])
        _add_legend(figure, angles)


def _add_legend(figure: Figure, shown: Collection[str]) -> None:
    """Add a legend of the series that are shown below the figure."""
    ordered = [series for series in COLOURS if series in shown]
    lines = [Line2D([], [], color=COLOURS[series], linewidth=4) for series in ordered]
    labels = ["pose's motion" if series == "pose" else series for series in ordered]
    figure.legend(lines, labels, loc="outside lower center", ncols=3)


def _draw_poses(
    panels: Sequence[Axes], preview: PreviewPair, scene: Scene, crop: tuple[slice, slice]
) -> None:
    """Draw the pose before and after, each with the truth, on the image and from the side."""
    t, views = preview.pair, []
    for panel, series in zip(panels[::2], ("before", "after"), strict=True):
        # The first estimate has no other pose afterwards.
        pose = series if series in scene.joints_2d else "before"
        shown = [name for name in ("truth", pose) if name in scene.joints_2d]
        poses = {name: scene.joints_2d[name][t] for name in shown}
        draw_pose(panel, f"Pose {series}", preview.image, poses, crop)
        views.append({name: scene.joints_3d[name][t] for name in shown})
    draw_side_views(panels[1::2], views)


def _draw_flows(
    panels: Sequence[Axes],
    preview: PreviewPair,
    scene: Scene,
    crop: tuple[slice, slice],
    has_truth: bool,
) -> set[str]:
    """Draw both flows as arrows and in colours, and their change. Return the arrows' series."""
    # The flows are compared with the motion of the true joints, or else with that of the last pose.
    baseline = "truth" if has_truth else list(scene.joints_2d)[-1]
    joints = scene.joints_2d[baseline][preview.pair]
    displacements = {
        "truth" if has_truth else "pose": scene.compute_displacements(baseline, preview.pair),
        **{series: sample_flow(flow, joints) for series, flow in preview.flows.items()},
    }
    _draw_arrows(panels[0], preview.image, joints, displacements, max(preview.image[crop].shape))
    zoom_to(panels[0], crop)
    flows = [flow[crop] / preview.scale for flow in preview.flows.values()]
    draw_flows(panels[1:3], [f"Flow {series}" for series in preview.flows], flows)
    _draw_change(panels[3], preview, crop)
    return set(displacements)


def _draw_arrows(
    axes: Axes, image: Frame, joints: Pixels, displacements: Mapping, crop_side: int
) -> None:
    """Draw the displacements of each series as enlarged arrows that start at the joints."""
    longest = max(np.nanmax(norm(vectors), initial=0) for vectors in displacements.values())
    max_length = _MAX_ARROW_FRACTION * crop_side
    factor = max((f for f in _ARROW_FACTORS if 0 < f * longest <= max_length), default=1)
    draw_image(axes, f"Motion of the joints, drawn {factor}x", image, opacity=0.35)
    style: dict[str, Any] = {
        "angles": "xy",
        "scale_units": "xy",
        "scale": 1 / factor,
        "units": "dots",
        "path_effects": [withStroke(linewidth=1, foreground="white")],
    }
    for series, vectors in displacements.items():
        arrows = np.hstack([joints, vectors])[is_finite(vectors)]
        axes.quiver(*arrows.T, color=COLOURS[series], width=LINE_WIDTHS[series], **style)


def _draw_change(axes: Axes, preview: PreviewPair, crop: tuple[slice, slice]) -> None:
    """Draw how the error of each pixel has changed; without a true flow, how much its flow has."""
    before, after, true = preview.flows["before"], preview.flows["after"], preview.true_flow
    if true is None:
        draw_maps([axes], "Change of the flow", [norm((after - before) / preview.scale)[crop]])
    else:
        old_error, error = (norm((flow - true) / preview.scale) for flow in (before, after))
        draw_maps([axes], "Error change (blue: better)", [(error - old_error)[crop]], signed=True)


def _draw_metric(
    axes: Axes,
    candidates: Sequence[str],
    scores: Sequence[Scores],
    time: np.ndarray,
    cursor_frame: int,
) -> None:
    """Draw the first candidate that has values, before and after the method."""
    metric = METRICS_BY_NAME[next(filter(scores[-1].has_values, candidates), candidates[0])]
    axes.set_title(metric.title)
    if not (curves := select_series(scores, metric.name)):
        axes.text(0.5, 0.5, "not known", ha="center", transform=axes.transAxes)
        axes.set(xticks=[], yticks=[])
        return
    bin_size = math.ceil(len(time) / _MAX_CURVE_POINTS)
    # A value of two frames is drawn at the first one, and a value of three at the middle one.
    first_frame = ((metric.span or 1) - 1) // 2
    for series, values in curves.items():
        colour, label = COLOURS[series], f"{series}: mean {metric.format(values.mean())}"
        means = values.frame_means()
        times = time[first_frame : first_frame + len(means)]
        draw_curve(axes, _bin_means(times, bin_size), _bin_means(means, bin_size), colour, label)
    axes.set_xlabel("time (s)" if bin_size == 1 else f"time (s), means of {bin_size} frames")
    # Leave room for the legend above the curves.
    axes.set(ylabel=f"mean over joints ({metric.unit})", ylim=(0, 1.4 * (axes.dataLim.y1 or 1)))
    axes.set_xlim(time[0], time[-1])
    axes.axvline(time[cursor_frame], color="0.8", linewidth=1, zorder=0)
    axes.legend(loc="upper left")


def _bin_means(values: Values, bin_size: int) -> Float[np.ndarray, "m"]:
    """The means of the finite values in consecutive bins; NaN if a bin has none."""
    padded = np.pad(values, (0, -len(values) % bin_size), constant_values=np.nan)
    return np.ma.masked_invalid(padded.reshape(-1, bin_size)).mean(1).filled(np.nan)


def _draw_angle(
    axes: Axes, time: np.ndarray, curves: Mapping[str, Angle], uncertain: FrameMask
) -> None:
    """Draw an angle for each series, faint where it is uncertain, and write the mean errors."""
    for series, values in curves.items():
        if series != "truth" and uncertain.any():
            axes.plot(time, values, color=COLOURS[series], alpha=0.3)
            values = np.where(uncertain, np.nan, values)
        # Averaging over frames would lower the peaks.
        draw_curve(axes, time, values, COLOURS[series])
    if np.isnan(curves["after"]).all():
        axes.text(0.5, 0.5, "not seen", ha="center", transform=axes.transAxes)
    if "truth" in curves:
        before = angle_differences(curves["before"], curves["truth"])
        after = angle_differences(curves["after"], curves["truth"])
        if np.isfinite(before).any() and np.isfinite(after).any():
            title = f"mean error {np.nanmean(before):.1f}° to {np.nanmean(after):.1f}°"
            axes.set_title(title, loc="right", fontsize=12, color="0.3")


def _format_angle(angle: str, joint: str) -> str:
    """Name an angle for the title of its panel, such as "left knee: flexion"."""
    body_part = "trunk" if joint == "neck" else palette.format_joint(joint)
    name = "dorsiflexion" if "ankle" in joint else angle.replace("_", " ")
    return f"{body_part}: {name}"
