"""The style of Matplotlib's figures, and the panels that they share."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import MaxNLocator

from flowpose.arrays import File, Flow, Frame, Losses, Pixels
from flowpose.geometry.skeletons import FLOW_BONES
from flowpose.geometry.vectors import is_finite, norm
from flowpose.storage.atomic import atomic_write
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, SKY_BLUE

# The candidates for the panels of the flow, the pose and its motion. Each panel shows the first
# metric that has values.
PANEL_METRICS = (
    ("epe_px", "pose_flow_px"),
    ("mpjpe_mm", "error_2d_px", "pose_detections_px"),
    ("accel_mm", "pose_accel_m_s2"),
)
# The side of the square that is shown of a frame, relative to the extent of the person.
_CROP_MARGIN = 1.35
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


def zoom_to(axes: Axes, crop: tuple[slice, slice]) -> None:
    """Show only the part of an image that `find_person_crop` has found."""
    rows, columns = crop
    axes.axis(np.array([columns.start, columns.stop, rows.stop, rows.start]) - 0.5)


def draw_image(axes: Axes, title: str, image: np.ndarray, opacity: float = 1) -> None:
    """Show an image with a thin frame and no ticks. It is RGB, or has one value for each pixel."""
    axes.imshow(image, alpha=opacity)
    axes.set(title=title, xticks=[], yticks=[], anchor="N")
    axes.spines[:].set(visible=True, color="0.8")


def draw_skeleton(axes: Axes, joints: Pixels, colour: str, width: float) -> None:
    """Draw the bones of a METRO_14 pose in px on an image, with lines of `width` points."""
    x, y = joints[np.array(FLOW_BONES)].T
    axes.plot(x, y, color=colour, linewidth=width, solid_capstyle="round")


def draw_flows(panels: Sequence[Axes], flows: Mapping[str, Flow]) -> None:
    """Draw flows in px with one colour scale and the colour wheel. Their keys are the titles."""
    max_magnitude = float(norm(np.array(list(flows.values()))).max()) or 1
    for panel, (title, flow) in zip(panels, flows.items(), strict=True):
        draw_image(panel, title, palette.flow_to_rgb(flow / max_magnitude))
    draw_image(panels[-1].inset_axes((0.78, 0, 0.22, 0.22)), "", palette.render_colour_wheel(201))
    panels[-1].set_xlabel(f"rim of the wheel: {max_magnitude:.1f} px", loc="right")


def draw_curve(axes: Axes, x: np.ndarray, y: np.ndarray, colour: str, label: str = "") -> None:
    """Draw a line of shape (n,) with dots, so that a value between two gaps (NaN) is visible."""
    line_width, dot_size = (1.8, 3) if len(x) <= 100 else (1, 0.9)
    axes.plot(x, y, "o-", color=colour, label=label, linewidth=line_width, markersize=dot_size)


def draw_losses(axes: Axes, losses: Sequence[Losses]) -> None:
    """Draw the mean loss of each epoch, with a curve for each cycle."""
    for k, loss in enumerate(losses, 1):
        colour = COLOURS["after"] if k == len(losses) else SKY_BLUE
        draw_curve(axes, np.arange(1, len(loss) + 1), np.nanmean(loss, 1), colour, f"cycle {k}")
    axes.set(title="Finetuning loss", xlabel="epoch", ylabel="mean over steps")
    axes.xaxis.set_major_locator(MaxNLocator(5, integer=True))
    if losses:
        axes.legend()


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
