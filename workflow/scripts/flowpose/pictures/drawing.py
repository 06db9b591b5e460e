"""The style of Matplotlib's figures, and writing them to files."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from matplotlib import style
from matplotlib.figure import Figure

from flowpose.storage.whole_files import replacing

_STYLE = {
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
    with style.context(_STYLE):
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
