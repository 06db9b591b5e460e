"""Typesetting of result tables in LaTeX, so that they fit the text width of a CVPR paper.

Tables are never scaled down. The width of each column is estimated from the font's metrics, and a
table that is too wide is split into blocks. The output needs the package booktabs.
"""

import re
from collections.abc import Iterator, Sequence

import pandas as pd
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path
from tabulate import LATEX_ESCAPE_RULES

# The width of CVPR's text, and the space between two columns.
_PAGE_PT, _GAP_PT = 496, 6
# This font comes with Matplotlib, and has the widths of Times.
_FONT = FontProperties(family="STIXGeneral", size=8)
# A text column that is wider than this is wrapped.
_MAX_TEXT_PT = 100
_SYMBOLS = {"±": r"$\pm$", "²": "$^2$", "³": "$^3$", "–": "--", "−": "$-$", "†": r"$^\dagger$"}
_ESCAPES = str.maketrans(LATEX_ESCAPE_RULES | _SYMBOLS)


def format_latex_table(texts: pd.DataFrame, numbers: pd.DataFrame, caption: str, label: str) -> str:
    r"""Format a table as a LaTeX `table*` environment in 8 pt type.

    Columns that do not fit the page width continue in another block below.

    Args:
        texts: The left-aligned columns that name each row. Every block repeats them.
        numbers: The right-aligned columns, as text with `**` around bold values. The column index
            is a MultiIndex with one level for each line of the headings, such as title and unit.
        caption: The caption as plain text. Special characters are escaped.
        label: The label with which `\ref` refers to the table.

    Returns:
        The LaTeX source, which ends with a newline.
    """
    widths = [_measure([name, *column]) for name, column in texts.items()]
    alignment = "".join("l" if pt <= _MAX_TEXT_PT else f"p{{{_MAX_TEXT_PT}pt}}" for pt in widths)
    free_pt = _PAGE_PT - sum(min(pt, _MAX_TEXT_PT) + _GAP_PT for pt in widths)
    blocks = (_format_block(texts, numbers[part], alignment) for part in _divide(numbers, free_pt))
    lines = [
        r"\begin{table*}[t]",
        r"\centering",
        rf"\caption{{{_escape(caption)}}}",
        rf"\label{{{label}}}",
        rf"\footnotesize\setlength{{\tabcolsep}}{{{_GAP_PT // 2}pt}}",
        "\n\\par\\medskip\n".join(blocks),
        r"\end{table*}",
    ]
    return "\n".join(lines) + "\n"


def _divide(numbers: pd.DataFrame, free_pt: float) -> Iterator[list[tuple[str, ...]]]:
    """Split the columns of a wide table into groups that each fit into `free_pt` points of width.

    Yields the column headings of each group. Each group is then typeset as its own LaTeX `tabular`.
    """
    block: list[tuple[str, ...]] = []
    used_pt = 0.0
    for heading in numbers.columns:
        column_pt = _measure([*heading, *numbers[heading]]) + _GAP_PT
        if block and used_pt + column_pt > free_pt:
            yield block
            block, used_pt = [], 0
        block, used_pt = [*block, heading], used_pt + column_pt
    yield block


def _format_block(texts: pd.DataFrame, numbers: pd.DataFrame, alignment: str) -> str:
    """Format a table as a LaTeX `tabular`, with the `texts` columns left of the `numbers` columns.

    `alignment` is LaTeX's column specification for the text columns, such as "ll". The numbers are
    right-aligned.
    """
    *upper, last = zip(*numbers.columns, strict=True)
    lines = [rf"\begin{{tabular}}{{{alignment}{'r' * numbers.shape[1]}}}", r"\toprule"]
    lines += [_format_row([""] * texts.shape[1], headings) for headings in upper]
    lines += [_format_row(list(texts.columns), last), r"\midrule"]
    lines += map(_format_row, texts.to_numpy().tolist(), numbers.to_numpy().tolist())
    return "\n".join([*lines, r"\bottomrule", r"\end{tabular}"])


def _format_row(texts: Sequence[str], numbers: Sequence[str]) -> str:
    """Format one row of a LaTeX table, turning `**x**` in the numeric cells into bold type."""
    cells = [re.sub(r"\*\*(.+)\*\*", r"\\textbf{\1}", _escape(cell)) for cell in numbers]
    return " & ".join([*map(_escape, texts), *cells]) + r" \\"


def _measure(cells: Sequence[str]) -> float:
    """Estimate the typeset width of the widest of these cells, in points."""
    # LaTeX puts some space around a sign in a formula, which makes it as wide as a W.
    texts = {re.sub("[±−]", "W", cell.replace("**", "")) for cell in cells}
    return max(text_to_path.get_text_width_height_descent(t, _FONT, False)[0] for t in texts)


def _escape(text: str) -> str:
    """Replace LaTeX's special characters, and symbols such as ± and †, by LaTeX commands."""
    return text.translate(_ESCAPES)
