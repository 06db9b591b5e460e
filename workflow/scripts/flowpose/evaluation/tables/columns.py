"""Table columns of means, with the number of sequences in each mean."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import pandas as pd

from flowpose.errors import format_count
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.tables.study import TRUTH

PARTIAL = "†"
ABOUT_PARTIAL_MEANS = (
    f"{PARTIAL} This row lacks sequences, frames or joints that another row has, so their means "
    "cannot be compared."
)
ABOUT_PARTIAL_DIFFERENCES = (
    f"{PARTIAL} The two rows have different frames or joints. Their difference is over the common "
    "ones."
)


@dataclass(frozen=True)
class Column:
    """A column of formatted means.

    Attributes:
        heading: Its lines, such as a title and a unit.
        cells: The texts, with `**` around what is bold.
        n_sequences: The number of sequences behind each cell; 0 if it has no number.
    """

    heading: tuple[str, ...]
    cells: Sequence[str]
    n_sequences: Sequence[int]


def format_means(summary: pd.DataFrame, metric: Metric, column: str) -> Column:
    """Format a column of means, such as "mpjpe_mm_pooled", in the result of `build_summary`.

    The best of several means is bold, unless one of them is partial. The true flow does not
    compete.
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
    """List the cells by their headings, with the numbers of sequences unless all are the same.

    A heading gets the largest number of its column, and a cell gets its own if that is smaller.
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
    """List the numbers of sequences of all cells that have a mean."""
    return {n for column in columns for n in column.n_sequences if n}


def name_sequences(columns: Sequence[Column]) -> str:
    """Write "3 sequences" for a caption, or "n sequences" if the columns state their own number."""
    counts = list_counts(columns)
    return "n sequences" if len(counts) > 1 else format_count(max(counts, default=0), "sequence")


def explain_partial(columns: Iterable[Column], sentence: str) -> list[str]:
    """Return the sentence for a caption if a cell is marked as partial, and else nothing."""
    return [sentence] * any(PARTIAL in cell for column in columns for cell in column.cells)


def _state_fewer(n: int, most: int) -> str:
    """Write " (n = 2)" for a mean that is over fewer sequences than its heading says."""
    return f" (n = {n})" if 0 < n < most else ""


def mark_mean(mean: pd.Series, most: int) -> str:
    """Write what a figure adds to a row of `average_sequences`, such as "† (n = 2)"."""
    return PARTIAL * bool(mean["partial"]) + _state_fewer(int(mean["n_sequences"]), most)
