"""Functions for all figures: style, titles, curves over frames, and writing files."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float, Shaped
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator

from flowpose.pictures.palette import COLOURS
from flowpose.storage.whole_files import replacing
from flowpose.video.frames_file import FramesHeader

STYLE = {
    "font.size": 13,
    "axes.titlesize": 15,
    "axes.titlelocation": "left",
    "axes.edgecolor": "0.5",
    "axes.linewidth": 0.8,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "xtick.color": "0.5",
    "ytick.color": "0.5",
    "xtick.labelcolor": "0.2",
    "ytick.labelcolor": "0.2",
    "legend.frameon": False,
    "legend.handlelength": 1.2,
    "legend.labelspacing": 0.25,
    "figure.titlesize": 18,
    # Text in a PDF stays text.
    "pdf.fonttype": 42,
}
# Longer curves have no dots; the longest are averaged to this number of points.
_FEW_POINTS, _MOST_POINTS = 100, 250
# Maximum number of ticks, so that large numbers do not overlap.
_TIME_TICKS = 6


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


def draw_title(figure: Figure, title: str, handles: Sequence[Line2D] = ()) -> None:
    """Add the title, smaller if it is long, and the legend beside it."""
    words = figure.suptitle(title, x=0.008, ha="left")
    end = figure.bbox.x1
    if handles:
        legend = figure.legend(
            handles=handles, loc="upper right", ncols=4, fontsize=16, borderaxespad=0.3
        )
        end = legend.get_window_extent().x0
    extent = words.get_window_extent()
    room = 0.98 * (end - extent.x0)
    if extent.width > room:
        words.set_fontsize(words.get_fontsize() * room / extent.width)


def key(who: str, label: str = "") -> Line2D:
    """A legend entry for a colour."""
    return Line2D([], [], color=COLOURS[who], label=label or who, linewidth=4)


def draw_curve(
    axes: Axes,
    values: Float[np.ndarray, "n"],
    colour: str,
    *,
    span: int | None = 1,
    bold: bool = True,
    **style: Any,
) -> Float[np.ndarray, "m"]:
    """Draw values over frames. Those of two frames are at the first, of three at the middle one.

    Args:
        span: number of frames of each value, see `Metric`.

    Returns:
        The values that are drawn.
    """
    start = ((span or 1) - 1) // 2
    frames, values = thinned(start + np.arange(len(values)), values)
    axes.plot(frames, values, color=colour, **curve_style(len(values), bold), **style)
    return values


def thinned(
    frames: Shaped[np.ndarray, "n"], values: Float[np.ndarray, "n"]
) -> tuple[Float[np.ndarray, "m"], Float[np.ndarray, "m"]]:
    """Average a long curve over groups of frames.

    Returns:
        Positions and means of the groups; NaN: unknown.
    """
    n = frames_a_point(len(values))
    if n == 1:
        return frames.astype(float), values
    starts = np.arange(0, len(values), n)
    known = np.isfinite(values)
    counts = np.add.reduceat(known.astype(float), starts)
    sums = np.add.reduceat(np.where(known, values, 0), starts)
    means = np.divide(sums, counts, out=np.full(len(starts), np.nan), where=counts > 0)
    return frames[starts] + (n - 1) / 2, means


def frames_a_point(n_frames: int) -> int:
    """Number of frames for each point of a curve."""
    return -(-n_frames // _MOST_POINTS)


def curve_style(n_points: int, bold: bool) -> dict[str, Any]:
    """Style of a curve: thin and without dots if there are many frames."""
    few = n_points <= _FEW_POINTS
    return {
        "linewidth": (1.8 if few else 1.0) if bold else 0.9 if few else 0.6,
        # A known frame between unknown ones has no line, only a dot.
        "marker": "o",
        "markersize": (3 if few else 0.9) if bold else 1.5 if few else 0.6,
    }


def label_seconds(axes: Axes, time: Float[np.ndarray, "T"], averaged: bool = True) -> None:
    """Label an axis of frames with their times, s.

    Args:
        averaged: whether its curves are `thinned`.
    """
    n = frames_a_point(len(time)) if averaged else 1
    ticks = np.round(MaxNLocator(_TIME_TICKS, steps=[1, 2, 5]).tick_values(time[0], time[-1]), 6)
    ticks = ticks[(ticks >= time[0]) & (ticks <= time[-1])]
    axes.set_xticks(np.interp(ticks, time, np.arange(len(time))), [f"{tick:g}" for tick in ticks])
    label = "time (s)" if n == 1 else f"time (s), means of {n} frames"
    axes.set(xlim=(-0.5, len(time) - 0.5), xlabel=label)


def name_pair(header: FramesHeader, pair: int) -> str:
    """A pair of frames by its time, and by its numbers in the video."""
    return f"{header.time[pair]:.2f} s, frames {header.index[pair]} to {header.index[pair + 1]}"


def say(axes: Axes, text: str) -> None:
    """Write in an empty panel why it is empty."""
    axes.text(0.5, 0.5, text, ha="center", va="center", transform=axes.transAxes)
    axes.set(xticks=[], yticks=[])
