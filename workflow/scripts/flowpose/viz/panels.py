"""The Matplotlib style and the panels from which a study's figures are built.

`create_figure` opens and saves a figure. Each `draw_` function fills one or more of its axes with
images, poses, flows or training losses.
"""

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

# The side of the square close-up of a frame, relative to the extent of the person.
_CROP_MARGIN = 1.35
# The colour scale of a map covers this fraction of the pixels. The others are outliers.
_MAP_QUANTILE = 0.995
# A training has converged if its last epoch changes the loss by less than this fraction.
_CONVERGED_CHANGE = 0.02
_STYLE: dict[Any, Any] = {
    "figure.dpi": 100,
    "font.size": 13,
    "axes.titlesize": 14,
    "axes.titlelocation": "left",
    "axes.edgecolor": "0.5",
    "axes.spines.top": False,
    "axes.spines.right": False,
    "legend.frameon": False,
    "figure.constrained_layout.h_pad": 0.1,
    "figure.constrained_layout.w_pad": 0.1,
    # Embed TrueType fonts, so that the text in a PDF can be searched and edited.
    "pdf.fonttype": 42,
}


@contextmanager
def create_figure(
    paths: Sequence[File],
    title: str,
    size_inches: tuple[float, float],
    style: Mapping[Any, Any] | None = None,
) -> Iterator[Figure]:
    """Create a Matplotlib figure in flowpose's style, and save it when the `with` block ends.

    Args:
        paths: The files to write. Their suffixes choose the formats, such as PNG and PDF.
        title: The title at the top left of the figure. It may be empty.
        size_inches: The width and height of the figure, by default at 100 pixels per inch.
        style: Changes of the style, as Matplotlib's `rcParams`.

    Yields:
        The empty figure, with a constrained layout.
    """
    with rc_context(_STYLE | dict(style or {})):
        figure = Figure(size_inches, layout="constrained")
        if title:
            figure.suptitle(title, x=0.008, ha="left", fontsize=18, wrap=True)
        yield figure
        _save_figure(figure, *paths)


def find_person_crop(image: Frame, poses: Sequence[Pixels]) -> tuple[slice, slice]:
    """Find a square image region around a person, with a margin, for a close-up in a figure.

    Args:
        image: The image, shape (H, W, 3). The region is limited to it.
        poses: One or more sets of 2D joints in pixels, each of shape (J, 2), that the region should
            contain. Joints may be NaN.

    Returns:
        The slices of the rows and the columns. They cover the whole image if no joint is known.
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
    """Show an image in a Matplotlib panel, with a thin border and without ticks.

    Args:
        axes: The panel to draw into.
        title: The title above the panel.
        image: An RGB image of shape (H, W, 3), or a map of shape (H, W).
        opacity: From 0 to 1. A lower value fades the image, so that lines on top of it stand out.
    """
    axes.imshow(image, alpha=opacity)
    axes.set(title=title, xticks=[], yticks=[], anchor="N")
    axes.spines[:].set(visible=True, color="0.8")


def draw_pose(
    axes: Axes, image: Frame, poses: Mapping[str, Pixels], crop: tuple[slice, slice]
) -> None:
    """Draw 2D skeletons on top of a faded image, and zoom in on a region of it.

    Args:
        axes: The panel to draw into.
        image: The RGB frame, shape (H, W, 3).
        poses: METRO_14 joints in pixels, each of shape (14, 2). The key chooses the colour:
            "truth", "before" (the initial estimate) or "after" (a method's result).
        crop: The slices of the image's rows and columns to show.
    """
    draw_image(axes, "", image, opacity=0.5)
    _draw_skeletons(axes, poses)
    rows, columns = crop
    axes.axis(np.array([columns.start, columns.stop, rows.stop, rows.start]) - 0.5)


def draw_side_views(panels: Sequence[Axes], poses: Sequence[Mapping[str, Joints]]) -> None:
    """Draw 3D poses as seen from the side, which reveals their errors in depth.

    The camera is on the left, and the hips are at the centre. All panels have the same scale.

    Args:
        panels: The panels to draw into.
        poses: For each panel, METRO_14 joints in camera coordinates, m, each of shape (14, 3). The
            key chooses the colour: "truth", "before" (the initial estimate) or "after" (a method's
            result).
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
    """Project a 3D pose to a side view: each joint's depth (z) and y relative to the hips, in m."""
    return (joints - joints[list(HIPS)].mean(0))[:, [2, 1]]


def _draw_skeletons(axes: Axes, poses: Mapping[str, Pixels]) -> None:
    """Plot the bones of 2D poses, in the colours of their keys "truth", "before" and "after"."""
    for series, joints in poses.items():
        x, y = joints[np.array([HIPS, *FLOW_BONES])].T
        # The ground truth is drawn first. It is wider, so that it stays visible.
        width = 3.5 if series == "truth" else 2
        axes.plot(x, y, color=COLOURS[series], linewidth=width, solid_capstyle="round")


def draw_flows(panels: Sequence[Axes], flows: Sequence[Flow]) -> None:
    """Draw several optical flow fields colour-coded, with one magnitude scale for all.

    The first panel also gets the colour wheel as a legend.

    Args:
        panels: One panel for each flow.
        flows: The flows in pixels, all of the same shape (H, W, 2). The longest vector in them gets
            the full saturation.
    """
    max_magnitude = float(norm(np.array(flows)).max()) or 1
    for panel, flow in zip(panels, flows, strict=True):
        draw_image(panel, "flow", palette.flow_to_rgb(flow / max_magnitude))
    draw_image(panels[0].inset_axes((0.78, 0, 0.22, 0.22)), "", palette.render_colour_wheel(201))
    panels[0].set_xlabel(f"full colour: {max_magnitude:.1f} px", loc="right")


def draw_maps(panels: Sequence[Axes], title: str, maps: Sequence[ScalarImage]) -> None:
    """Draw per-pixel magnitudes, such as flow errors, as greyscale heat maps with one scale.

    Args:
        panels: One panel for each map. Each gets a colour bar.
        title: The title above every panel.
        maps: The magnitudes in pixels, all of the same shape (H, W). NaN is drawn light grey.
    """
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
    """Plot the training loss of the flow network's finetuning, with the cycles one after another.

    A pale line shows each optimiser step, and markers show the mean of each epoch. The legend says
    whether each cycle's training has converged.

    Args:
        axes: The panel to draw into.
        losses: The losses of each cycle, shape (epochs, steps); NaN for steps that were not run.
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
        # Starting at 0 keeps noise from looking like progress. The room above is for the legend.
        axes.set_ylim(0, 1.5 * axes.dataLim.y1 or 1)
        axes.legend(loc="upper left", fontsize=10, handlelength=1, borderaxespad=0.2)


def _describe_convergence(means: Sequence[float]) -> str:
    """Describe a training's convergence for a legend, given the mean loss of each epoch.

    The result is "converged" if the last epoch changed the loss by less than 2 %, and otherwise a
    text such as "falling 6% at the end".
    """
    if len(means) < 2:
        return "only one epoch"
    change = means[-1] / means[-2] - 1 if means[-2] else 0
    if abs(change) < _CONVERGED_CHANGE:
        return "converged"
    return f"{'falling' if change < 0 else 'rising'} {abs(change):.0%} at the end"


def _save_figure(figure: Figure, *paths: File) -> None:
    """Save a figure to each of the paths, in the format that the suffix names."""
    for path in paths:
        file_format = Path(path).suffix[1:]
        # Without a date, the same figure gives identical files.
        metadata = {"CreationDate": None} if file_format == "pdf" else None
        with atomic_write(path) as temporary:
            figure.savefig(temporary, format=file_format, metadata=metadata)
        # Keep the layout of the first file.
        figure.set_layout_engine("none")
