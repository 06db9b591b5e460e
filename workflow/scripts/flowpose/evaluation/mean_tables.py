"""Confidence intervals of means over sequences."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.special import stdtrit

from flowpose.errors import check
from flowpose.evaluation.metric import Metric, Scores
from flowpose.evaluation.paper_table import (
    LATEX,
    MARKDOWN,
    TextStyle,
    are_best,
    caption_start,
    difference_cell,
    latex_table,
    markdown_table,
    mean_cell,
)
from flowpose.evaluation.sequence_scores import (
    METRICS,
    ScoreFiles,
    read_sequence_scores,
    table_metrics,
)
from flowpose.evaluation.sequence_table import write_csv
from flowpose.storage.whole_files import replacing

_LEVEL = 0.95
# With two sequences, the interval would be 13 times as wide as the difference between them.
FEWEST_SEQUENCES = 3


@dataclass(frozen=True)
class Interval:
    """A mean and the bounds of its 95 % interval, which are NaN if there are too few sequences."""

    mean: float
    low: float
    high: float


def interval(means: Float[np.ndarray, "sequence"]) -> Interval:
    """Mean over sequences and its 95 % confidence interval, from Student's t distribution.

    The sample is the mean of each sequence, not its frames: these show the same person in the same
    motion, so they are not independent.

    To compare two variants of the method, pass the difference of their means for each sequence.
    This is a paired comparison: it does not matter that some sequences are harder than others.

    Args:
        means: the mean of each sequence. NaN is ignored.

    Raises:
        InputError: all means are NaN.
    """
    known = means[np.isfinite(means)]
    check(len(known) > 0, "interval", "no value is known")
    mean, n = float(known.mean()), len(known)
    if n < FEWEST_SEQUENCES:
        return Interval(mean, np.nan, np.nan)
    half = float(stdtrit(n - 1, (1 + _LEVEL) / 2) * known.std(ddof=1) / np.sqrt(n))
    return Interval(mean, mean - half, mean + half)


# The metrics in this table. Those in the last line need no ground truth.
_MAIN = (
    *("mpjpe_mm", "pa_mpjpe_mm", "accel_mm", "pck_150_percent", "motion_px", "epe_px"),
    *("epe_person_px", "epe_border_px", "epe_background_px"),
    *("pose_detections_px", "bone_sd_mm", "pose_accel_m_s2", "pose_flow_px"),
)
MAIN_METRICS: tuple[Metric, ...] = tuple(metric for metric in METRICS if metric.name in _MAIN)
# Suffixes of a metric's columns: for the mean or difference, and for the bounds of its interval.
MEAN = ("", "_low", "_high")
DIFFERENCE = ("_difference", "_difference_low", "_difference_high")


@dataclass(frozen=True)
class VariantScores:
    """A variant of the method, which is a row of the table.

    Attributes:
        name: of the variant.
        compared_with: name of the variant that the differences refer to. None: no differences.
        cycle: number of the cycle whose pose and flow are evaluated.
        files: the files of each sequence. `flows` has only the file of this cycle.
    """

    name: str
    compared_with: str | None
    cycle: int
    files: Mapping[str, ScoreFiles]


def collect_ablation(variants: Sequence[VariantScores]) -> pd.DataFrame:
    """Compute means over sequences and differences between variants, with 95 % intervals.

    Args:
        variants: all of the same sequences.

    Returns:
        A row for each variant. The columns of a metric are its name with the suffixes `MEAN`, for
        the mean of the variant, and `DIFFERENCE`, for the difference to the variant that it is
        compared with. `flowpose.evaluation.mean_tables.interval` defines the intervals. Metrics
        without ground truth are included only if no other metric is known.

    Raises:
        InputError: no metric is known for any sequence.
    """
    sequences = list(variants[0].files)
    values = {variant.name: _values(variant, sequences) for variant in variants}
    metrics = _shown(list(values.values()))
    check(
        bool(metrics),
        "scores",
        f"no metric has a value for any variant of {', '.join(sequences)}",
        "add 2D keypoints or ground truth for the frames that are used",
    )
    rows = []
    for variant in variants:
        own = values[variant.name]
        other = values[variant.compared_with] if variant.compared_with else None
        row: dict[str, object] = {
            "variant": variant.name,
            "compared_with": variant.compared_with,
            "n_sequences": len(sequences),
            "n_frames": int(own["n_frames"].sum()),
        }
        for metric in metrics:
            row |= _interval(metric.name, MEAN, own[metric.name])
            if other is not None:
                differences = own[metric.name] - other[metric.name]
                row |= _interval(metric.name, DIFFERENCE, differences)
        rows.append(row)
    return pd.DataFrame(rows)


def _shown(values: Sequence[Mapping[str, Float[np.ndarray, "_"]]]) -> list[Metric]:
    """The metrics that the table shows, given the values of all variants."""
    known = [m for m in MAIN_METRICS if any(np.isfinite(of[m.name]).any() for of in values)]
    return [metric for metric in known if not metric.instead_of] or known


def _values(
    variant: VariantScores, sequences: Sequence[str]
) -> dict[str, Float[np.ndarray, "sequence"]]:
    """The mean of each metric for each sequence, and `n_frames`, the number of frames."""
    found = []
    for sequence in sequences:
        scores = read_sequence_scores(variant.files[sequence])
        (flow,) = scores.flows
        of = {**scores.poses[scores.pose_of(variant.cycle)], **flow}
        means = {metric.name: of[metric.name].mean() for metric in MAIN_METRICS}
        found.append({"n_frames": float(len(scores.scored)), **means})
    return {name: np.array([of[name] for of in found]) for name in found[0]}


def _interval(
    name: str, suffixes: Sequence[str], means: Float[np.ndarray, "sequence"]
) -> dict[str, float]:
    """The columns with the mean over sequences and its interval. There are none if all are NaN."""
    if not np.isfinite(means).any():
        return {}
    found = interval(means)
    columns = [f"{name}{suffix}" for suffix in suffixes]
    return dict(zip(columns, (found.mean, found.low, found.high), strict=True))


_HEADS = {"variant": "variant", "compared_with": "compared with"}


def write_ablation(
    table: pd.DataFrame,
    dataset: str,
    csv: Path | str,
    markdown: Path | str,
    latex: Path | str,
    *,
    title: str = "Ablation",
) -> None:
    """Write the table of an ablation as CSV, Markdown and LaTeX.

    Markdown and LaTeX have two tables, one of means and one of differences. The best mean of each
    metric is bold, and so are differences whose interval does not contain 0.

    Args:
        table: see `collect_ablation`.
        dataset: name of the data set.
        title: heading in Markdown; also part of the labels in LaTeX.
    """
    write_csv(table, csv)
    about = _about(table, dataset)
    with replacing(markdown) as temporary:
        parts = [f"# {title} of {dataset}"]
        for text, cells in zip(about, _tables(table, MARKDOWN), strict=True):
            parts += [markdown_table(cells, len(_names(cells))), text]
        temporary.write_text("\n\n".join(parts) + "\n")
    with replacing(latex) as temporary:
        temporary.write_text(
            "\n".join(
                latex_table(cells, _names(cells), text, f"tab:{title.lower()}-{kind}")
                for kind, text, cells in zip(
                    ("means", "differences"), about, _tables(table, LATEX), strict=True
                )
            )
        )


def _tables(table: pd.DataFrame, style: TextStyle) -> tuple[pd.DataFrame, pd.DataFrame]:
    """The tables of means and of differences as text, with a column for each metric."""
    means, differences = table[["variant"]].copy(), table[["variant", "compared_with"]].copy()
    differences = differences.dropna()
    for metric in MAIN_METRICS:
        if metric.name not in table:
            continue
        numbers = table[[f"{metric.name}{end}" for end in MEAN]].to_numpy().tolist()
        means[metric.heading] = [
            mean_cell(row, metric, style, bold=best)
            for row, best in zip(numbers, are_best(table[metric.name], metric), strict=True)
        ]
        columns = [f"{metric.name}{end}" for end in DIFFERENCE]
        if columns[0] in table:
            differences[metric.heading] = [
                difference_cell(row, metric, style)
                for row in table.loc[differences.index, columns].to_numpy().tolist()
            ]
    return means.rename(columns=_HEADS), differences.rename(columns=_HEADS)


def _names(cells: pd.DataFrame) -> list[str]:
    """The columns that contain names of variants."""
    return [name for name in _HEADS.values() if name in cells]


def _about(table: pd.DataFrame, dataset: str) -> tuple[str, str]:
    """The captions of both tables."""
    n, frames = table[["n_sequences", "n_frames"]].iloc[0]
    sequences = "sequence" if n == 1 else "sequences"
    data = f"{caption_start(dataset)}, {n} {sequences}, {frames} frames"
    means = (
        f"{data}: mean over sequences ± half the width of its 95 % interval. The best value of "
        "each metric is bold."
    )
    differences = (
        f"{data}: difference to the variant in the second column on the same frames, and its 95 % "
        "interval. It is bold if the interval does not contain 0."
    )
    if not any(metric.name in table for metric in MAIN_METRICS if not metric.instead_of):
        means += (
            " Without ground truth, the metrics say how plausible the poses are, not how accurate."
        )
    return means, differences


MEANS = _OVER_FRAMES, _OVER_ACTIONS = "mean over frames", "mean over actions"
# Columns with the 95 % interval of the mean over actions.
BOUNDS = ("low", "high")


def collect_by_action(
    scores: Mapping[str, ScoreFiles], actions: Mapping[str, str], order: Sequence[str]
) -> pd.DataFrame:
    """Compute the mean of each metric for each action, in the first cycle and in the last.

    The mean of an action is over all frames of its sequences. There are two means over everything:
    over all frames, as METRO and the authors' code compute it, and over the means of the actions.

    Args:
        scores: the files of each sequence.
        actions: the action of each sequence.
        order: all actions, in the order of their columns.

    Returns:
        Two rows for each metric: `when` is "before" for the first cycle and "after" for the last.
        There is a column for each action that has sequences, and for each of `MEANS`. The columns
        `BOUNDS` have the 95 % interval of the mean over actions, or NaN if it is not known.
    """
    cycles = {name: read_sequence_scores(files).cycles() for name, files in scores.items()}
    present = {actions[name] for name in cycles}
    columns = [action for action in order if action in present]
    known = {
        metric.name: [of[metric.name].valid.any() for scored in cycles.values() for of in scored]
        for metric in METRICS
    }
    rows = []
    for metric in table_metrics(known):
        for when, cycle in (("before", 0), ("after", -1)):
            of = {name: scored[cycle][metric.name] for name, scored in cycles.items()}
            means = {
                column: _pooled([of[name] for name in of if actions[name] == column])
                for column in columns
            }
            over = np.array(list(means.values()))
            bounds = [np.nan, np.nan]
            if np.isfinite(over).all():
                found = interval(over)
                bounds = [found.low, found.high]
            means |= {
                _OVER_FRAMES: _pooled(list(of.values())),
                _OVER_ACTIONS: float(over.mean()),
            }
            rows.append(
                {"metric": metric.name, "when": when, **means}
                | dict(zip(BOUNDS, bounds, strict=True))
            )
    return pd.DataFrame(rows)


def _pooled(scores: Sequence[Scores]) -> float:
    """The mean of all valid values of several sequences; NaN if there are none."""
    values = np.concatenate([score.values[score.valid] for score in scores])
    return float(values.mean()) if len(values) else float("nan")


def write_by_action(
    table: pd.DataFrame,
    dataset: str,
    csv: Path | str,
    markdown: Path | str,
    latex: Path | str,
) -> None:
    """Write the table by action (see `collect_by_action`) as CSV, Markdown and LaTeX."""
    write_csv(table, csv)
    caption = (
        f"{caption_start(dataset)}: means by action before and after the method. The mean over "
        "actions has ± half the width of its 95 % interval. The better value is bold."
    )
    names = ["metric", "when"]
    with replacing(markdown) as temporary:
        rows = markdown_table(_cells(table, MARKDOWN), len(names))
        temporary.write_text(f"{rows}\n\n{caption}\n")
    with replacing(latex) as temporary:
        temporary.write_text(latex_table(_cells(table, LATEX), names, caption, "tab:by-action"))


def _cells(table: pd.DataFrame, style: TextStyle) -> pd.DataFrame:
    """The table as text, with the better value of before and after in bold."""
    metrics = {metric.name: metric for metric in METRICS}
    means = table.drop(columns=["metric", "when", *BOUNDS])
    cells = table[["metric", "when"]].join(means.astype(object))
    for name, rows in table.groupby("metric", sort=False):
        metric = metrics[name]
        cells.loc[rows.index, "metric"] = metric.heading
        for column in means:
            bounds = rows[list(BOUNDS)].to_numpy() if column == _OVER_ACTIONS else None
            for k, best in enumerate(are_best(rows[column], metric)):
                ends = (np.nan, np.nan) if bounds is None else bounds[k]
                index = rows.index[k]
                numbers = (rows.loc[index, column], *ends)
                cells.loc[index, column] = mean_cell(numbers, metric, style, bold=best)
    return cells
