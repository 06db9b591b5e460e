"""Formatting of the numeric columns in the Markdown and LaTeX result tables.

Two means are comparable only if they cover the same data. So the functions here also state how many
sequences each mean covers, and put a dagger (†) on a *partial* mean: one that lacks sequences,
frames or joints that another method has.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import pandas as pd

from flowpose.errors import format_count
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.tables.study import TRUTH

# Marks a mean that lacks sequences, frames or joints of another row.
PARTIAL = "†"
ABOUT_PARTIAL_MEANS = (
    f"{PARTIAL} This mean lacks sequences, frames or joints that another row has, so the two "
    "cannot be compared."
)
ABOUT_PARTIAL_DIFFERENCES = (
    f"{PARTIAL} The two rows cover different frames or joints. The difference uses only those "
    "that both have."
)


@dataclass(frozen=True)
class Column:
    """One column of a result table, with its numbers already formatted as text.

    Attributes:
        heading: The lines of the column's heading, such as ("MPJPE", "(mm)").
        cells: The text of each row. Bold text is enclosed in `**`.
        n_sequences: For each cell, the number of videos that its mean is taken over. It is 0 if the
            cell does not show a mean.
    """

    heading: tuple[str, ...]
    cells: Sequence[str]
    n_sequences: Sequence[int]


def format_means(summary: pd.DataFrame, metric: Metric, column: str) -> Column:
    """Format each method's mean of one metric as a table column, with the best value in bold.

    A mean gets a dagger (†) if it covers fewer videos, frames or joints than another method's mean.
    If any method has a dagger, the means are not comparable, and no value is bold. A row that
    scores the ground-truth flow itself is only a reference, and is never bold.

    Args:
        summary: A table with one row per method, as `build_summary` returns it.
        metric: The metric, which gives the heading, the decimals, and whether lower is better.
        column: The column of `summary` with the means, such as "mpjpe_mm" or "mpjpe_mm_pooled".

    Returns:
        The formatted column, with one cell for each row of `summary`.
    """
    means, is_partial = summary[column], summary[f"{metric.name}_partial"]
    is_rival = (summary["algorithm"] != TRUTH) & means.notna()
    cells = means.map(metric.format)
    if is_rival.sum() > 1 and not is_partial[is_rival].any():
        rivals = means[is_rival]
        best = metric.format(rivals.min() if metric.better == "lower" else rivals.max())
        cells = cells.mask(is_rival & (cells == best), f"**{best}**")
    cells = cells.mask(is_partial, cells + PARTIAL)
    heading = metric.title, f"({metric.unit})"
    return Column(heading, list(cells), list(summary[f"{metric.name}_n_sequences"]))


def state_counts(columns: Sequence[Column]) -> dict[tuple[str, ...], list[str]]:
    """State the sample sizes in a result table, if its means are over different numbers of videos.

    Each heading then gets a line such as "n = 5" with the largest count of its column, and a cell
    with a smaller count gets a suffix such as " (n = 3)".

    Args:
        columns: The formatted numeric columns of one table.

    Returns:
        A dictionary from each column's heading (a tuple of text lines) to the texts of its cells.
    """
    if len(list_counts(columns)) <= 1:
        return {column.heading: list(column.cells) for column in columns}
    stated = {}
    for column in columns:
        most = max(column.n_sequences)
        pairs = zip(column.cells, column.n_sequences, strict=True)
        heading = *column.heading, f"n = {most}" if most else ""
        stated[heading] = [cell + _state_fewer(n, most) for cell, n in pairs]
    return stated


def list_counts(columns: Iterable[Column]) -> set[int]:
    """Return the distinct sample sizes (numbers of sequences) of the means in these columns."""
    return {n for column in columns for n in column.n_sequences if n}


def name_sequences(columns: Sequence[Column]) -> str:
    """Return a phrase for a table's caption that says how many video sequences were averaged.

    Args:
        columns: The formatted numeric columns of the table.

    Returns:
        A phrase such as "3 sequences". If the number differs between cells, the result is the
        literal text "n sequences", and the table's headings and cells give the value of n.
    """
    counts = list_counts(columns)
    return "n sequences" if len(counts) > 1 else format_count(max(counts, default=0), "sequence")


def explain_partial(columns: Iterable[Column], sentence: str) -> list[str]:
    """Return the footnote that explains the dagger (†), if any cell of a table has a dagger.

    Args:
        columns: The formatted numeric columns of the table.
        sentence: The text of the footnote.

    Returns:
        A list with the footnote, or an empty list.
    """
    return [sentence] * any(PARTIAL in cell for column in columns for cell in column.cells)


def _state_fewer(n: int, most: int) -> str:
    """Return a suffix such as " (n = 2)" for a mean over `n` videos if 0 < n < `most`, else ""."""
    return f" (n = {n})" if 0 < n < most else ""


def mark_mean(mean: pd.Series, most: int) -> str:
    """Return a suffix such as "† (n = 2)" for a method's mean score in a chart.

    The suffix warns that this method was evaluated on less data than another method.

    Args:
        mean: One method's mean score, with the flag `partial` (whether data are missing) and the
            number of videos `n_sequences`.
        most: The largest number of videos in any mean of the chart.

    Returns:
        The suffix, which has two optional parts. "†" means that the mean covers fewer videos,
        frames or joints than another method's. "(n = 2)" gives its number of videos, if this is
        below `most`.
    """
    return PARTIAL * bool(mean["partial"]) + _state_fewer(int(mean["n_sequences"]), most)
