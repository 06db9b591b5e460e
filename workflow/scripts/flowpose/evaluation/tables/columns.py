"""Formatting of the numeric columns in the Markdown and LaTeX result tables.

Two means are comparable only if they cover the same data. So the functions here also state how many
sequences each mean covers, and put a dagger (†) on a *partial* mean: one that lacks sequences,
frames or joints that another method has.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

import pandas as pd

from flowpose.errors import format_count
from flowpose.evaluation.metrics.metric import Metric

# Marks a mean that lacks sequences, frames or joints of another row.
PARTIAL = "†"
# These mark a mean that differs from its baseline beyond the confidence interval.
LOWER, HIGHER = "↓", "↑"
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
        cells: The text of each row.
        n_sequences: For each cell, the number of videos that its mean is taken over. It is 0 if the
            cell does not show a mean.
    """

    heading: tuple[str, ...]
    cells: Sequence[str]
    n_sequences: Sequence[int]


def format_means(summary: pd.DataFrame, metric: Metric, column: str) -> Column:
    """Format each method's mean of one metric as a table column.

    A mean gets a dagger (†) if it covers fewer videos, frames or joints than another method's mean.
    A mean over several seeds is followed by their standard deviation, as in "5.2 ± 0.1".

    Args:
        summary: A table with one row per method, as `build_summary` returns it.
        metric: The metric, which gives the heading and the decimals.
        column: The column of `summary` with the means, such as "mpjpe_mm" or "mpjpe_mm_pooled".

    Returns:
        The formatted column, with one cell for each row of `summary`.
    """
    means, is_partial = summary[column], summary[f"{metric.name}_partial"]
    cells = means.map(metric.format)
    if (spread := summary.get(f"{column}_sd")) is not None:
        cells = cells + spread.map(lambda value: _format_spread(value, metric))
    cells = cells.mask(is_partial, cells + PARTIAL)
    heading = metric.title, f"({metric.unit})"
    return Column(heading, list(cells), list(summary[f"{metric.name}_n_sequences"]))


def _format_spread(deviation: float, metric: Metric) -> str:
    """Write " ± 0.1", with up to two further decimals to avoid 0. Less than that is omitted."""
    texts = (f"{deviation:.{metric.digits + n}f}" for n in range(3))
    return next((f" ± {text}" for text in texts if float(text) > 0), "")


def mark_differences(means: Column, summary: pd.DataFrame, metric: Metric) -> Column:
    """Mark each mean whose paired difference has a confidence interval that excludes zero.

    Args:
        means: A column from `format_means`.
        summary: The table from which that column was formatted.
        metric: The column's metric.

    Returns:
        The column with ↓ or ↑ after each mean that is clearly below or above that of its baseline.
    """
    lows, highs = (summary[f"{metric.name}_difference_{end}"] for end in ("low", "high"))
    rows = zip(means.cells, lows, highs, strict=True)
    cells = [cell + LOWER * (high < 0) + HIGHER * (low > 0) for cell, low, high in rows]
    return replace(means, cells=cells)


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
