"""The style of Matplotlib's figures, and the panels that they share."""

import itertools
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import MaxNLocator

from flowpose.arrays import File, Flow, Frame, Losses, Pixels
from flowpose.geometry.skeletons import FLOW_BONES, HIPS
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.storage.atomic import atomic_write
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, PURPLE

# A METRO_14 pose in one frame, and a value for each pixel of one frame.
Joints = Float[np.ndarray, "14 3"]
ScalarImage = Float[np.ndarray, "H W"]

# The side of the square that is shown of a frame, relative to the extent of the person.
_CROP_MARGIN = 1.35
# The colour scale of a map covers this fraction of the pixels. The others are outliers.
_MAP_QUANTILE = 0.995
# A training has converged if its last epoch changes the loss by less than this fraction.
_CONVERGED_CHANGE = 0.02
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
def create_figure(
    paths: Sequence[File], title: str, size_inches: tuple[float, float]
) -> Iterator[Figure]:
    """Make a figure within a `with`, and save it afterwards in the formats of the paths' suffixes.

    `size_inches` is its width and height. An inch has 100 px.
    """
    with rc_context(_STYLE):
        figure = Figure(size_inches, dpi=100, layout="constrained")
        figure.suptitle(title, x=0.008, ha="left", fontsize=18, wrap=True)
        yield figure
        _save_figure(figure, *paths)


def find_person_crop(image: Frame, poses: Sequence[Pixels]) -> tuple[slice, slice]:
    """Find the rows and columns of a square around poses in px, clipped to the image.

    Joints may be NaN.
    """
    points = np.concatenate(poses)
    size = np.array(image.shape[1::-1])
    if not is_finite(points).any():
        return slice(0, size[1]), slice(0, size[0])
    low, high = np.nanmin(points, axis=0), np.nanmax(points, axis=0)
    sides = np.clip(np.ceil(_CROP_MARGIN * (high - low).max()), 2, size).astype(int)
    left, top = np.clip((low + high - sides) / 2, 0, size - sides).astype(int)
    return slice(top, top + sides[1]), slice(left, left + sides[0])


def draw_image(axes: Axes, title: str, image: np.ndarray, opacity: float = 1) -> None:
    """Show an image with a thin frame and no ticks. It is RGB, or has one value for each pixel."""
    axes.imshow(image, alpha=opacity)
    axes.set(title=title, xticks=[], yticks=[], anchor="N")
    axes.spines[:].set(visible=True, color="0.8")


def draw_pose(
    axes: Axes, image: Frame, poses: Mapping[str, Pixels], crop: tuple[slice, slice]
) -> None:
    """Draw METRO_14 poses in px on a part of an image. The keys are series, such as "truth"."""
    draw_image(axes, "", image, opacity=0.5)
    _draw_skeletons(axes, poses)
    rows, columns = crop
    axes.axis(np.array([columns.start, columns.stop, rows.stop, rows.start]) - 0.5)


def draw_side_views(panels: Sequence[Axes], poses: Sequence[Mapping[str, Joints]]) -> None:
    """Draw 3D poses from the side, with their hips at the centre. All panels have one scale.

    Args:
        poses: For each panel, METRO_14 poses in camera coordinates, m, by their series.
    """
    views = [{series: _view_from_side(pose) for series, pose in item.items()} for item in poses]
    radius = 1.1 * np.nanmax(np.abs([v for item in views for v in item.values()]), initial=0.1)
    for axes, view in zip(panels, views, strict=True):
        _draw_skeletons(axes, view)
        axes.set(title="from the side", xlim=(-radius, radius), ylim=(radius, -radius))
        axes.set(aspect="equal", xticks=[], yticks=[], anchor="N")
        axes.text(0.02, 0.02, "← camera", color="0.4", fontsize=10, transform=axes.transAxes)
        axes.spines[:].set(visible=True, color="0.8")


def _view_from_side(joints: Joints) -> Float[np.ndarray, "14 2"]:
    """Return the depth and the downward coordinate of each joint, relative to the hips, m."""
    return (joints - joints[list(HIPS)].mean(0))[:, [2, 1]]


def _draw_skeletons(axes: Axes, poses: Mapping[str, Pixels]) -> None:
    for series, joints in poses.items():
        x, y = joints[np.array([HIPS, *FLOW_BONES])].T
        # The ground truth is drawn first. It is wider, so that it stays visible.
        width = 3.5 if series == "truth" else 2
        axes.plot(x, y, color=COLOURS[series], linewidth=width, solid_capstyle="round")


def draw_flows(panels: Sequence[Axes], flows: Sequence[Flow]) -> None:
    """Draw flows in px with one colour scale. The first panel has the colour wheel."""
    max_magnitude = float(norm(np.array(flows)).max()) or 1
    for panel, flow in zip(panels, flows, strict=True):
        draw_image(panel, "flow", palette.flow_to_rgb(flow / max_magnitude))
    draw_image(panels[0].inset_axes((0.78, 0, 0.22, 0.22)), "", palette.render_colour_wheel(201))
    panels[0].set_xlabel(f"rim of the wheel: {max_magnitude:.1f} px", loc="right")


def draw_maps(panels: Sequence[Axes], title: str, maps: Sequence[ScalarImage]) -> None:
    """Draw lengths in px for each pixel, with one colour scale. NaN is light grey."""
    values = np.array(maps)
    # The 0 keeps the array from being empty.
    values = np.concatenate([values[np.isfinite(values)], [0]])
    limit = np.quantile(values, _MAP_QUANTILE) or values.max() or 1
    for axes, lengths in zip(panels, maps, strict=True):
        draw_image(axes, title, lengths)
        axes.set_facecolor("0.85")
        heatmap = axes.images[0]
        heatmap.set(cmap="Greys", clim=(0, limit))
        bar_axes = axes.inset_axes((0, -0.07, 1, 0.03))
        axes.figure.colorbar(heatmap, bar_axes, location="bottom", label="px", extend="max")


def draw_losses(axes: Axes, losses: Sequence[Losses]) -> None:
    """Draw the loss of each step and each epoch, with one cycle after the other.

    The legend says whether each training has converged.
    """
    start = 0
    for cycle, (loss, marker) in enumerate(zip(losses, itertools.cycle("os^D")), 1):
        # `max_steps` may end a training early.
        epochs = [steps[np.isfinite(steps)] for steps in loss if np.isfinite(steps).any()]
        if not epochs:
            continue
        ends = start + np.cumsum([len(steps) for steps in epochs])
        steps, means = np.concatenate(epochs), [float(steps.mean()) for steps in epochs]
        axes.plot(np.arange(start, ends[-1]) + 1, steps, color=PURPLE, alpha=0.3, linewidth=1)
        label = f"cycle {cycle}: {_describe_convergence(means)}"
        centres = ends - [(len(steps) - 1) / 2 for steps in epochs]
        axes.plot(centres, means, f"{marker}-", color=PURPLE, label=label)
        start = ends[-1]
    axes.set(title="Finetuning loss", xlabel="step (dots: means of epochs)")
    axes.xaxis.set_major_locator(MaxNLocator(5, integer=True))
    if start:
        # An axis from 0 does not enlarge noise. The room above is for the legend.
        axes.set_ylim(0, 1.5 * axes.dataLim.y1 or 1)
        axes.legend(loc="upper left", fontsize=10, handlelength=1, borderaxespad=0.2)


def _describe_convergence(means: Sequence[float]) -> str:
    """Say whether a training has converged, from the mean loss of each epoch."""
    if len(means) < 2:
        return "only one epoch"
    change = means[-1] / means[-2] - 1 if means[-2] else 0
    if abs(change) < _CONVERGED_CHANGE:
        return "converged"
    return f"{'falling' if change < 0 else 'rising'} {abs(change):.0%} per epoch"


def _save_figure(figure: Figure, *paths: File) -> None:
    """Write a figure to files, in the formats of their suffixes."""
    for path in paths:
        file_format = Path(path).suffix[1:]
        # Without a date, the same figure gives identical files.
        metadata = {"CreationDate": None} if file_format == "pdf" else None
        with atomic_write(path) as temporary:
            figure.savefig(temporary, format=file_format, metadata=metadata)
        # Keep the layout of the first file.
        figure.set_layout_engine("none")
