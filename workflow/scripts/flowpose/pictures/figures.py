"""Matplotlib's figures: overview, joint angles and error maps of a sequence, and an ablation."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import cycle
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from jaxtyping import Float
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patheffects import withStroke

from flowpose.arrays import Angle, Flow, Joints3D, Times, Values
from flowpose.evaluation.mean_tables import DIFFERENCE, MAIN_METRICS
from flowpose.evaluation.metric import Metric
from flowpose.evaluation.sequence_scores import PICTURED, SequenceScores
from flowpose.exports.exported_pose import ExportedPose
from flowpose.pictures.excerpts import Moment
from flowpose.pictures.palette import (
    BLACK,
    BLUE,
    COLOURS,
    GREEN,
    PURPLE,
    SKY_BLUE,
    VERMILION,
    WIDTHS,
    flow_colours,
    joint_name,
    label,
    wheel,
)
from flowpose.pose.joint_angles import angle_differences, joint_angles, without_jumps
from flowpose.pose.skeletons import FLOW_BONES, METRO_14
from flowpose.storage.whole_files import damage_named, replacing

# The side of the part of a frame that is shown, relative to the extent of the person.
_MARGIN = 1.35
# Arrows are enlarged by one of these factors, up to this fraction of that side.
_ARROW_FACTORS, _ARROW_PART = (1, 2, 5, 10, 20, 50, 100), 0.4
# Longer curves of scores are averaged to this number of points.
_MOST_POINTS = 250
# The smallest range of an axis, degrees, so that small changes do not look large.
_MIN_RANGE = 30
_LIMB_ANGLES = (
    *(("elevation", "shoulder"), ("flexion", "elbow"), ("flexion", "hip")),
    *(("adduction", "hip"), ("flexion", "knee"), ("flexion", "ankle")),
)
_STYLE: dict[Any, Any] = {
    "font.size": 13,
    "axes.titlesize": 14,
    "axes.titlelocation": "left",
    "axes.edgecolor": "0.5",
    "axes.spines.top": False,
    "axes.spines.right": False,
    "legend.frameon": False,
    "figure.constrained_layout.h_pad": 0.1,
    "figure.constrained_layout.w_pad": 0.1,
    # Text in a PDF stays text.
    "pdf.fonttype": 42,
}


@contextmanager
def drawing(
    paths: Sequence[Path | str], title: str, inches: tuple[float, float]
) -> Iterator[Figure]:
    """A figure with 100 px per inch to draw on, which is saved at the end."""
    with rc_context(_STYLE):
        figure = Figure(inches, dpi=100, layout="constrained")
        figure.suptitle(title, x=0.008, ha="left", fontsize=18, wrap=True)
        yield figure
        save(figure, *paths)


def save(figure: Figure, *paths: Path | str) -> None:
    """Write a figure to files, in the formats of their suffixes."""
    for path in paths:
        kind = Path(path).suffix[1:]
        # Without a date, the same figure gives identical files.
        metadata = {"CreationDate": None} if kind == "pdf" else None
        with replacing(path) as temporary:
            figure.savefig(temporary, format=kind, metadata=metadata)
        # Keep the layout of the first file.
        figure.set_layout_engine("none")


def draw_figure(
    moment: Moment, scores: SequenceScores, time: Times, *paths: Path | str, title: str
) -> None:
    """Draw the poses and flows of a pair of frames, and below them the scores over time."""
    known = [who for who, motion in moment.motions.items() if np.isfinite(motion).any()]
    if "pose" in known:
        title += ", where the distance between pose and flow changed most"
    elif "truth" in known and not np.array_equal(*moment.flows):
        title += ", where the flow's error changed most"
    with drawing(paths, title, (16, 10)) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False).flat
        poses, motions, *flows = upper.subplots(1, 4)
        *curves, change = lower.subplots(1, len(PICTURED) + 1)
        rows, columns = part = _around_person(moment)
        _draw_poses(poses, moment)
        _draw_motions(motions, moment, max(moment.picture[part].shape))
        for panel in (poses, motions):
            panel.set_xlim(columns.start - 0.5, columns.stop - 0.5)
            panel.set_ylim(rows.stop - 0.5, rows.start - 0.5)
        before, after = (flow[part] for flow in moment.flows)
        _draw_flows(flows, before, after)
        _draw_map(change, "Change of the flow", np.linalg.norm(after - before, axis=-1), "Greys")
        for panel, metrics in zip(curves, PICTURED, strict=True):
            draw_scores(panel, metrics, scores, time, moment.pair)
        _add_legend(figure, moment.motions, len(scores.flows) - 1)


def _add_legend(figure: Figure, shown: Collection[str], cycles: int) -> None:
    names = [who for who in COLOURS if who in shown]
    lines = [Line2D([], [], color=COLOURS[who], linewidth=4) for who in names]
    figure.legend(lines, [label(who, cycles) for who in names], loc="outside lower center", ncols=3)


def _around_person(moment: Moment) -> tuple[slice, slice]:
    """The rows and columns of a square around all poses, limited to the frame."""
    points = np.concatenate(list(moment.poses.values()))
    known, size = points[np.isfinite(points).all(-1)], np.array(moment.picture.shape[1::-1])
    low, high = (known.min(0), known.max(0)) if len(known) else (np.zeros(2), size)
    sides = np.clip(np.ceil(_MARGIN * (high - low).max()), 2, size).astype(int)
    left, top = np.clip((low + high - sides) / 2, 0, size - sides).astype(int)
    return slice(top, top + sides[1]), slice(left, left + sides[0])


def _draw_image(axes: Axes, title: str, image: np.ndarray, opacity: float = 1) -> None:
    axes.imshow(image, alpha=opacity)
    axes.set(title=title, xticks=[], yticks=[], anchor="N")
    axes.spines[:].set(visible=True, color="0.8")


def _draw_poses(axes: Axes, moment: Moment) -> None:
    _draw_image(axes, "Poses", moment.picture, opacity=0.7)
    for who, colour in COLOURS.items():
        if who in moment.poses:
            x, y = moment.poses[who][np.array(FLOW_BONES)].T
            axes.plot(x, y, color=colour, linewidth=WIDTHS[who], solid_capstyle="round")


def _draw_motions(axes: Axes, moment: Moment, side: float) -> None:
    longest = max(np.nanmax(np.hypot(*motion.T), initial=0) for motion in moment.motions.values())
    factor = max(f for f in _ARROW_FACTORS if f == 1 or 0 < f * longest <= _ARROW_PART * side)
    _draw_image(axes, f"Motion of the joints, drawn {factor}x", moment.picture, opacity=0.35)
    style: dict[str, Any] = {"angles": "xy", "scale_units": "xy", "scale": 1 / factor}
    style |= {"units": "dots", "path_effects": [withStroke(linewidth=1, foreground="white")]}
    for who, colour in COLOURS.items():
        if who in moment.motions:
            arrows = np.hstack([moment.start, moment.motions[who]])
            known = arrows[np.isfinite(arrows).all(-1)]
            axes.quiver(*known.T, color=colour, width=WIDTHS[who], **style)


def _draw_flows(axes: Sequence[Axes], *flows: Flow) -> None:
    rim = float(np.linalg.norm(flows, axis=-1).max()) or 1
    for panel, flow, when in zip(axes, flows, ("before", "after"), strict=True):
        _draw_image(panel, f"Flow {when}", flow_colours(flow, rim))
    _draw_image(axes[1].inset_axes((0.78, 0, 0.22, 0.22)), "", wheel(201))
    axes[1].set_xlabel(f"rim of the wheel: {rim:.1f} px", loc="right")


def _draw_map(
    axes: Axes, title: str, values: np.ndarray, colours: str, low: float = 0, high: float = 0
) -> None:
    """Draw a value for each pixel, px, with a colour bar. Unknown values are grey."""
    _draw_image(axes, title, values)
    axes.set_facecolor("0.85")
    axes.images[0].set(cmap=colours, clim=(low, high or _limit(values)))
    below = axes.inset_axes((0, -0.07, 1, 0.03))
    extend = "both" if low else "max"
    axes.figure.colorbar(axes.images[0], below, location="bottom", label="px", extend=extend)


def _limit(values: np.ndarray) -> float:
    """The end of a colour scale, which ignores a few outliers."""
    known = np.abs(values[np.isfinite(values)])
    return float(np.quantile(known, 0.995) or known.max()) if known.any() else 1.0


def draw_error_maps(moment: Moment, *paths: Path | str, title: str) -> None:
    """Draw the end-point errors of both flows; without a true flow, the distance between them."""
    true, (height, width) = moment.true_flow, moment.picture.shape[:2]
    n_panels = 2 if true is None else 4
    with drawing(paths, title, (5 * n_panels, np.clip(5 * height / width, 2, 12) + 1.8)) as figure:
        picture, *maps = figure.subplots(1, n_panels)
        _draw_image(picture, "First frame", moment.picture)
        if true is None:
            change = np.linalg.norm(moment.flows[1] - moment.flows[0], axis=-1)
            _draw_map(maps[0], "Change of the flow", change, "cividis")
            return
        before, after = (np.linalg.norm(flow - true.flow, axis=-1) for flow in moment.flows)
        high, most = max(_limit(before), _limit(after)), _limit(after - before)
        _draw_map(maps[0], "End-point error before", before, "cividis", 0, high)
        _draw_map(maps[1], "End-point error after", after, "cividis", 0, high)
        _draw_map(maps[2], "Difference: blue is better", after - before, "RdBu_r", -most, most)
        if true.person is not None and true.person.any() and not true.person.all():
            for panel, colour in zip(maps, ("white", "white", "black"), strict=True):
                panel.contour(true.person, levels=[0.5], colors=colour, linewidths=0.8)


def draw_scores(
    axes: Axes, metrics: Sequence[Metric], scores: SequenceScores, time: np.ndarray, mark: int
) -> None:
    """Draw the first metric that is known for each pose or flow, and a line at frame `mark`."""
    metric = next(filter(scores.knows, metrics), metrics[0])
    axes.set_title(metric.title)
    if not scores.knows(metric):
        axes.text(0.5, 0.5, "not known", ha="center", transform=axes.transAxes)
        axes.set(xticks=[], yticks=[])
        return
    history, group = scores.history(metric), -(-len(time) // _MOST_POINTS)
    for k, of in enumerate(history):
        who = "before" if k == 0 else "after"
        colour, name = COLOURS[who], f"{who}: mean {of.mean():.{metric.digits}f}"
        if 0 < k < len(history) - 1:
            colour, name = SKY_BLUE, "in between" if k == 1 else ""
        values = of.frame_means()
        # A value of two frames is at the first, of three at the middle one.
        start = ((metric.span or 1) - 1) // 2
        times = time[start : start + len(values)]
        _draw_curve(axes, group_means(times, group), group_means(values, group), colour, name)
    axes.set_xlabel("time (s)" if group == 1 else f"time (s), means of {group} frames")
    axes.set(ylabel=f"mean over joints ({metric.unit})", ylim=(0, 1.4 * (axes.dataLim.y1 or 1)))
    axes.set_xlim(time[0], time[-1])
    axes.axvline(time[mark], color="0.8", linewidth=1, zorder=0)
    axes.legend(loc="upper left")


def group_means(values: Values, size: int) -> Float[np.ndarray, "m"]:
    """The means of the known values in consecutive groups; NaN if a group has none."""
    groups = np.pad(values, (0, -len(values) % size), constant_values=np.nan).reshape(-1, size)
    return np.ma.masked_invalid(groups).mean(1).filled(np.nan)


def _draw_curve(axes: Axes, x: np.ndarray, y: np.ndarray, colour: str, name: str = "") -> None:
    # A known frame between unknown ones has no line, only a dot.
    width, dot = (1.8, 3) if len(x) <= 100 else (1, 0.9)
    axes.plot(x, y, "o-", color=colour, label=name, linewidth=width, markersize=dot)


def draw_angle_curves(
    pose: ExportedPose, truth: Joints3D, *paths: Path | str, title: str, cycles: int
) -> None:
    """Draw a panel for each angle. The true joints are in the camera's frame; NaN: unknown."""
    angles = {"before": pose.angles(pose.before), "after": pose.angles(pose.after)}
    if np.isfinite(truth).any():
        true = joint_angles(truth)
        true = {name: np.apply_along_axis(without_jumps, 0, of) for name, of in true.items()}
        angles = {"truth": true} | angles
    shown = [("lean_forward", "neck"), ("lean_right", "neck")]
    shown += [(angle, f"{side}_{joint}") for angle, joint in _LIMB_ANGLES for side in "rl"]
    with drawing(paths, f"{title}: joint angles (degrees)", (16, 15)) as figure:
        # An automatic layout of so many panels is slow.
        figure.set_layout_engine("none")
        places = {"left": 0.05, "right": 0.98, "bottom": 0.06, "top": 0.94, "hspace": 0.32}
        grid = figure.add_gridspec(len(shown) // 2, 2, wspace=0.06, **places)
        panels = grid.subplots(sharex=True, sharey="row", squeeze=False)
        for panel, (name, joint) in zip(panels.flat, shown, strict=True):
            curves = {who: of[name][:, METRO_14.index[joint]] for who, of in angles.items()}
            draw_angle(panel, pose.header.time, curves)
            part = "trunk (if the camera is level)" if joint == "neck" else joint_name(joint)
            angle = "dorsiflexion" if "ankle" in joint else name.replace("_", " ")
            panel.set_title(f"{part}: {angle}")
        for panel in panels[:, 0]:
            low, high = panel.get_ylim()
            margin = max(0, _MIN_RANGE - (high - low)) / 2
            panel.set_ylim(low - margin, high + margin)
        for panel in panels[-1]:
            panel.set(xlabel="time (s)", xlim=pose.header.time[[0, -1]])
        _add_legend(figure, angles, cycles)


def draw_angle(axes: Axes, time: np.ndarray, curves: Mapping[str, Angle]) -> None:
    """Draw the curves of an angle; the title on the right has their mean errors."""
    for who, values in curves.items():
        # Not averaged over frames, which would lower the peaks.
        _draw_curve(axes, time, values, COLOURS[who])
    if np.isnan(curves["after"]).all():
        axes.text(0.5, 0.5, "not seen", ha="center", transform=axes.transAxes)
    if "truth" in curves:
        errors = [angle_differences(curves[who], curves["truth"]) for who in ("before", "after")]
        if all(np.isfinite(of).any() for of in errors):
            means = " to ".join(f"{np.nanmean(of):.1f}°" for of in errors)
            axes.set_title(f"mean error {means}", loc="right", fontsize=12, color="0.3")


def read_ablation(path: Path | str) -> pd.DataFrame:
    """Read the table of an ablation (csv)."""
    with damage_named(path):
        # Names may look like numbers.
        table = pd.read_csv(path, converters=dict.fromkeys(("variant", "compared_with"), str))
    return table.fillna({"compared_with": ""})


def draw_ablation(table: pd.DataFrame, *paths: Path | str, title: str) -> None:
    """Draw the means of all variants with their intervals, in a panel for each metric."""
    metrics = [metric for metric in MAIN_METRICS if metric.name in table]
    title += ": means over sequences"
    if any(table[f"{metric.name}_low"].notna().any() for metric in metrics):
        title += ", 95 % intervals"
    # Rows that are compared with the same row share a colour.
    baselines = [name for name in table["compared_with"].unique() if name]
    colour_of = dict(zip(baselines, cycle((VERMILION, BLUE, GREEN, PURPLE))))
    colours = [colour_of.get(name, BLACK) for name in table["compared_with"]]
    with drawing(paths, title, (4 + 3 * max(2, len(metrics)), 2.6 + 0.38 * len(table))) as figure:
        panels = figure.subplots(1, max(1, len(metrics)), sharey=True, squeeze=False)[0]
        panels[0].set_yticks(range(len(table)), table["variant"])
        panels[0].set_ylim(len(table) - 0.5, -0.5)
        for panel, metric in zip(panels, metrics, strict=False):
            _draw_metric(panel, table, metric, colours)
        figure.legend(
            [Line2D([], [], color=of, linestyle=":", marker="o") for of in colour_of.values()],
            [f"compared with: {name} (dotted)" for name in baselines],
            title="Filled dots: the interval of its difference on the same frames excludes 0.",
            loc="outside lower center",
            ncols=2,
        )


def _draw_metric(axes: Axes, table: pd.DataFrame, metric: Metric, colours: Sequence[str]) -> None:
    """Draw means with intervals, and the mean of the row with which each is compared."""
    means = dict(zip(table["variant"], table[metric.name], strict=True))
    for y, (colour, row) in enumerate(zip(colours, table.to_dict("records"), strict=True)):
        if y % 2:
            axes.axhspan(y - 0.5, y + 0.5, color="0.96", zorder=0, linewidth=0)
        if (other := means.get(row["compared_with"])) is not None:
            axes.vlines(other, y - 0.5, y + 0.5, colors=colour, linestyles=":")
        axes.hlines(y, row[f"{metric.name}_low"], row[f"{metric.name}_high"], colors=colour)
        low, high = (row.get(f"{metric.name}{end}", np.nan) for end in DIFFERENCE[1:])
        face = colour if not row["compared_with"] or low > 0 or high < 0 else "white"
        axes.plot(row[metric.name], y, "o", color=colour, markerfacecolor=face)
    better = "" if metric.better == "lower" else "\nhigher is better"
    axes.set(title=metric.title, xlabel=metric.unit + better)
    axes.locator_params("x", nbins=4)
