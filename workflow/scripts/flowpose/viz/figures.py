"""Matplotlib's figures of a sequence: what the method has changed, and the joint angles."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patheffects import withStroke

from flowpose.arrays import Angle, File, Flow, Frame, Joints3D, Pixels, Values
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.skeletons import FLOW_BONES, METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.atomic import atomic_write
from flowpose.kinematics.comparison import PoseComparison
from flowpose.kinematics.joint_angles import angle_differences, joint_angles, unwrap_degrees
from flowpose.metrics.metric import Metric
from flowpose.metrics.sequence import PANEL_METRICS, SequenceMetrics
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, SKY_BLUE, WIDTHS, label
from flowpose.viz.previews import PreviewPair
from flowpose.viz.scene import Scene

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
def drawing(paths: Sequence[File], title: str, inches: tuple[float, float]) -> Iterator[Figure]:
    """A figure with 100 px per inch to draw on, which is saved at the end."""
    with rc_context(_STYLE):
        figure = Figure(inches, dpi=100, layout="constrained")
        figure.suptitle(title, x=0.008, ha="left", fontsize=18, wrap=True)
        yield figure
        save(figure, *paths)


def save(figure: Figure, *paths: File) -> None:
    """Write a figure to files, in the formats of their suffixes."""
    for path in paths:
        kind = Path(path).suffix[1:]
        # Without a date, the same figure gives identical files.
        metadata = {"CreationDate": None} if kind == "pdf" else None
        with atomic_write(path) as temporary:
            figure.savefig(temporary, format=kind, metadata=metadata)
        # Keep the layout of the first file.
        figure.set_layout_engine("none")


def draw_figure(
    moment: PreviewPair, scene: Scene, scores: SequenceMetrics, *paths: File, title: str
) -> None:
    """Draw the poses and flows of a pair of frames, and below them the scores over time."""
    image, poses = moment.picture, {who: of[moment.pair] for who, of in scene.joints_2d.items()}
    whose = "truth" if "truth" in poses and is_finite(poses["truth"]).any() else list(poses)[-1]
    fields = {"before": moment.flow_before, "after": moment.flow_after}
    motions = {"truth" if whose == "truth" else "pose": scene.motion(whose, moment.pair)}
    motions |= {when: sample_flow(flow, poses[whose]) for when, flow in fields.items()}
    if whose != "truth":
        title += ", where the distance between pose and flow changed most"
    elif not np.array_equal(moment.flow_before, moment.flow_after):
        title += ", where the flow's error changed most"
    with drawing(paths, title, (16, 10)) as figure:
        upper, lower = figure.subfigures(2, 1, squeeze=False).flat
        of_poses, of_motions, *flows = upper.subplots(1, 4)
        *curves, change = lower.subplots(1, len(PANEL_METRICS) + 1)
        rows, columns = part = _draw_poses(of_poses, image, poses)
        _draw_motions(of_motions, image, poses[whose], motions, max(image[part].shape))
        for panel in (of_poses, of_motions):
            panel.axis(np.array([columns.start, columns.stop, rows.stop, rows.start]) - 0.5)
        before, after = (flow[part] for flow in fields.values())
        _draw_flows(flows, before, after)
        draw_change(change, moment, part)
        for panel, metrics in zip(curves, PANEL_METRICS, strict=True):
            draw_scores(panel, metrics, scores, scene.header.time, moment.pair)
        _add_legend(figure, motions, len(scores.flows) - 1)


def _add_legend(figure: Figure, shown: Collection[str], cycles: int) -> None:
    names = [who for who in COLOURS if who in shown]
    lines = [Line2D([], [], color=COLOURS[who], linewidth=4) for who in names]
    figure.legend(lines, [label(who, cycles) for who in names], loc="outside lower center", ncols=3)


def _draw_image(axes: Axes, title: str, image: np.ndarray, opacity: float = 1) -> None:
    axes.imshow(image, alpha=opacity)
    axes.set(title=title, xticks=[], yticks=[], anchor="N")
    axes.spines[:].set(visible=True, color="0.8")


def _draw_poses(axes: Axes, picture: Frame, poses: Mapping[str, Pixels]) -> tuple[slice, slice]:
    """Draw poses; returns the rows and columns of a square around them, limited to the frame."""
    _draw_image(axes, "Poses", picture, opacity=0.7)
    for who, joints in poses.items():
        x, y = joints[np.array(FLOW_BONES)].T
        axes.plot(x, y, color=COLOURS[who], linewidth=WIDTHS[who], solid_capstyle="round")
    points, size = np.concatenate(list(poses.values())), np.array(picture.shape[1::-1])
    if not is_finite(points).any():
        return slice(0, size[1]), slice(0, size[0])
    low, high = np.nanmin(points, axis=0), np.nanmax(points, axis=0)
    sides = np.clip(np.ceil(_MARGIN * (high - low).max()), 2, size).astype(int)
    left, top = np.clip((low + high - sides) / 2, 0, size - sides).astype(int)
    return slice(top, top + sides[1]), slice(left, left + sides[0])


def _draw_motions(axes: Axes, picture: Frame, start: Pixels, motions: Mapping, side: int) -> None:
    longest = max(np.nanmax(norm(motion), initial=0) for motion in motions.values())
    factor = max(f for f in _ARROW_FACTORS if f == 1 or 0 < f * longest <= _ARROW_PART * side)
    _draw_image(axes, f"Motion of the joints, drawn {factor}x", picture, opacity=0.35)
    style: dict[str, Any] = {"angles": "xy", "scale_units": "xy", "scale": 1 / factor}
    style |= {"units": "dots", "path_effects": [withStroke(linewidth=1, foreground="white")]}
    for who, motion in motions.items():
        arrows = np.hstack([start, motion])[is_finite(motion)]
        axes.quiver(*arrows.T, color=COLOURS[who], width=WIDTHS[who], **style)


def _draw_flows(axes: Sequence[Axes], *flows: Flow) -> None:
    rim = float(norm(np.array(flows)).max()) or 1
    for panel, flow, when in zip(axes, flows, ("before", "after"), strict=True):
        _draw_image(panel, f"Flow {when}", palette.wheel_colours(flow / rim))
    _draw_image(axes[1].inset_axes((0.78, 0, 0.22, 0.22)), "", palette.wheel(201))
    axes[1].set_xlabel(f"rim of the wheel: {rim:.1f} px", loc="right")


def draw_change(axes: Axes, moment: PreviewPair, part: tuple[slice, slice]) -> None:
    """Draw how the error of each pixel has changed; without a true flow, how far its flow has."""
    before, after, true = moment.flow_before, moment.flow_after, moment.true_flow
    title, values, colours, low = "Change of the flow", norm(after - before), "Greys", 0
    if true is not None:
        values = norm(after - true) - norm(before - true)
        title, colours, low = "Change of the error: blue is better", "RdBu_r", -1
    _draw_image(axes, title, values[part])
    axes.set_facecolor("0.85")
    # The scale ignores a few outliers.
    known = np.append(np.abs(values[part][np.isfinite(values[part])]), 0)
    limit = np.quantile(known, 0.995) or known.max() or 1
    axes.images[0].set(cmap=colours, clim=(low * limit, limit))
    below, extend = axes.inset_axes((0, -0.07, 1, 0.03)), "both" if low else "max"
    axes.figure.colorbar(axes.images[0], below, location="bottom", label="px", extend=extend)


def draw_scores(
    axes: Axes, metrics: Sequence[Metric], scores: SequenceMetrics, time: np.ndarray, mark: int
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
    pose: PoseComparison, truth: Joints3D, *paths: File, title: str, cycles: int
) -> None:
    """Draw a panel for each angle. The true joints are in the camera's frame; NaN: unknown."""
    angles = {"before": pose.angles(pose.before), "after": pose.angles(pose.after)}
    if np.isfinite(truth).any():
        true = joint_angles(truth)
        true = {name: np.apply_along_axis(unwrap_degrees, 0, of) for name, of in true.items()}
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
            part = (
                "trunk (if the camera is level)" if joint == "neck" else palette.joint_name(joint)
            )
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
