"""Tables in CSV, Markdown and LaTeX. The latter need the packages booktabs and graphicx."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.evaluation.metric import Metric
from flowpose.storage.whole_files import replacing

# LaTeX tables with more columns are scaled to the width of the page.
_MOST_COLUMNS = 5
_FITTED = r"\resizebox{\textwidth}{!}{%"
_ESCAPES = str.maketrans(
    {character: rf"\{character}" for character in "%_&#${}"}
    | {"\\": r"\textbackslash{}", "~": r"\textasciitilde{}", "^": r"\textasciicircum{}"}
    | {"±": r"$\pm$"}
)
_SMALL = r"\footnotesize\setlength{\tabcolsep}{3pt}"


@dataclass(frozen=True)
class TextStyle:
    """Formats of ± half the width of an interval, its bounds and bold text; and the minus sign."""

    half_width: str
    bounds: str
    bold: str
    minus: str

    def means(self, rows: Sequence[Sequence[float] | np.ndarray], metric: Metric) -> list[str]:
        """Cells for rows of a mean and its bounds. The best are bold, and NaN is left out."""
        rounded = pd.Series([mean for mean, _, _ in rows]).round(metric.digits)
        best = rounded.min() if metric.better == "lower" else rounded.max()
        cells = []
        for (mean, low, high), is_best in zip(rows, rounded == best, strict=True):
            text = "" if np.isnan(mean) else self._number(mean, metric)
            text = self.bold.format(text) if is_best else text
            if not np.isnan(low):
                text += self.half_width.format(self._number((high - low) / 2, metric))
            cells.append(text)
        return cells

    def difference(self, row: Sequence[float], metric: Metric) -> str:
        """The cell for a difference and its bounds. It is bold if the interval excludes 0."""
        difference, low, high = row
        if np.isnan(difference):
            return ""
        text, *bounds = (self._number(value, metric, "+") for value in row)
        text = self.bold.format(text) if low > 0 or high < 0 else text
        return text if np.isnan(low) else text + self.bounds.format(*bounds)

    def _number(self, value: float, metric: Metric, sign: str = "") -> str:
        # Adding 0 turns -0.0 into 0.0.
        text = f"{round(value, metric.digits) + 0.0:{sign}.{metric.digits}f}"
        return text.replace("-", self.minus)


MARKDOWN = TextStyle(" ± {}", " [{}, {}]", "**{}**", "−")
LATEX = TextStyle(
    r" {{\scriptsize $\pm$ {}}}", r" {{\scriptsize [{}, {}]}}", r"\textbf{{{}}}", "$-$"
)


def write_csv(table: pd.DataFrame, path: Path | str) -> None:
    """Write a table as CSV, with six significant digits."""
    with replacing(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6g")


def write_text(text: str, path: Path | str) -> None:
    """Write a table in Markdown or LaTeX."""
    with replacing(path) as temporary:
        temporary.write_text(text)


def markdown_table(cells: pd.DataFrame, n_names: int) -> str:
    """A table in Markdown. The first `n_names` columns are aligned left, the others right."""
    align = ["left"] * n_names + ["right"] * (cells.shape[1] - n_names)
    # Line breaks would end a row, and vertical bars a cell.
    cells = cells.map(lambda cell: " ".join(str(cell).split()).replace("|", r"\|"))
    return cells.to_markdown(index=False, colalign=align, disable_numparse=True)


def latex_table(cells: pd.DataFrame, names: Sequence[str], caption: str, label: str) -> str:
    """A `table*` in LaTeX.

    The caption and the columns `names`, which are aligned left, are plain text. The other cells
    may contain LaTeX.
    """
    styler = cells.style.hide(axis="index").format(escape="latex", subset=list(names))
    text = styler.format_index(escape="latex", axis="columns").to_latex(
        hrules=True,
        environment="table*",
        column_format="l" * len(names) + "r" * (cells.shape[1] - len(names)),
        caption=caption.translate(_ESCAPES),
        label=label,
        position="t",
        position_float="centering",
    )
    # The units of metrics contain these.
    text = text.replace("²", "$^2$").replace("³", "$^3$")
    begin, end = r"\begin{tabular}", r"\end{tabular}"
    if cells.shape[1] > _MOST_COLUMNS:
        begin, end = f"{_FITTED}\n{begin}", f"{end}}}"
    text = text.replace(r"\begin{tabular}", f"{_SMALL}\n{begin}")
    return text.replace(r"\end{tabular}", end)
