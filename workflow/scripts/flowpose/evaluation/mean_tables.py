"""Tables for papers, of means with 95 % intervals: by variant of the method, and by action."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.special import stdtrit

from flowpose import __version__
from flowpose.errors import check
from flowpose.evaluation.metric import Scores
from flowpose.evaluation.paper_table import (
    LATEX,
    MARKDOWN,
    TextStyle,
    latex_table,
    markdown_table,
    write_csv,
    write_text,
)
from flowpose.evaluation.sequence_scores import (
    BY_NAME,
    ScoreFiles,
    read_sequence_scores,
    table_metrics,
)

# The metrics in the table of variants. It has those without ground truth only if no other is known.
_WITH_TRUTH = (
    *("mpjpe_mm", "pa_mpjpe_mm", "accel_mm", "pck_150_percent", "motion_px", "epe_px"),
    *("epe_person_px", "epe_border_px", "epe_background_px"),
)
WITHOUT_TRUTH = ("pose_detections_px", "bone_sd_mm", "pose_accel_m_s2", "pose_flow_px")
MAIN_METRICS = tuple(BY_NAME[name] for name in (*_WITH_TRUTH, *WITHOUT_TRUTH))
# Suffixes of a metric's columns: for the mean or difference, and for the bounds of its interval.
MEAN = ("", "_low", "_high")
DIFFERENCE = ("_difference", "_difference_low", "_difference_high")
_OVER_FRAMES, _OVER_ACTIONS = "mean over frames", "mean over actions"
_LEVEL = 0.95
# With two sequences, the interval would be 13 times as wide as the difference between them.
_FEWEST_SEQUENCES = 3


def interval(means: Float[np.ndarray, "sequence"]) -> tuple[float, float, float]:
    """Mean over sequences and the bounds of its interval (Student's t), or NaN if they are too few.

    The sample is the mean of each sequence, not its frames: these show the same person in the same
    motion, so they are not independent.
    """
    mean, n = float(means.mean()), len(means)
    if n < _FEWEST_SEQUENCES:
        return mean, np.nan, np.nan
    half = float(stdtrit(n - 1, (1 + _LEVEL) / 2) * means.std(ddof=1) / np.sqrt(n))
    return mean, mean - half, mean + half


@dataclass(frozen=True)
class VariantScores:
    """A variant of the method, which is a row of the table."""

    name: str
    # Name of the variant that the differences refer to. None: no differences.
    compared_with: str | None
    cycle: int  # number of the cycle whose pose and flow are evaluated
    # The files of each sequence. `flows` has only the file of this cycle.
    files: Mapping[str, ScoreFiles]


def collect_ablation(variants: Sequence[VariantScores]) -> pd.DataFrame:
    """A row for each variant, with the columns `MEAN` and `DIFFERENCE` of each metric.

    All variants have the same sequences. Differences are paired, so it does not matter that some
    sequences are harder than others.

    Raises:
        InputError: no metric is known for any sequence.
    """
    means = {variant.name: _sequence_means(variant) for variant in variants}
    known = pd.concat(means).notna().any()
    shown = [name for name in _WITH_TRUTH if known[name]]
    shown = shown or [name for name in WITHOUT_TRUTH if known[name]]
    check(
        shown,
        "scores",
        f"no metric has a value for any variant of {', '.join(variants[0].files)}",
        "add 2D keypoints or ground truth for the frames that are used",
    )
    rows = []
    for variant in variants:
        own = means[variant.name]
        row: dict[str, object] = {
            "variant": variant.name,
            "compared_with": variant.compared_with,
            "n_sequences": len(own),
            "n_frames": int(own["n_frames"].sum()),
        }
        for name in shown:
            row |= _columns(name, MEAN, own[name])
            if variant.compared_with:
                row |= _columns(name, DIFFERENCE, own[name] - means[variant.compared_with][name])
        rows.append(row)
    return pd.DataFrame(rows)


def _sequence_means(variant: VariantScores) -> pd.DataFrame:
    """A row for each sequence, with `n_frames` and the mean of each metric."""
    rows = []
    for files in variant.files.values():
        scores = read_sequence_scores(files)
        cycle = {**scores.poses[scores.pose_of(variant.cycle)], **scores.flows[0]}
        means = {metric.name: cycle[metric.name].mean() for metric in MAIN_METRICS}
        rows.append({"n_frames": len(scores.scored), **means})
    return pd.DataFrame(rows, index=list(variant.files))


def _columns(name: str, suffixes: Sequence[str], means: pd.Series) -> dict[str, float]:
    """The columns with the mean over sequences and its interval. There are none if all are NaN."""
    if means.isna().all():
        return {}
    numbers = interval(means.dropna().to_numpy())
    return {name + suffix: number for suffix, number in zip(suffixes, numbers, strict=True)}


def write_ablation(
    table: pd.DataFrame, dataset: str, paths: Sequence[Path | str], title: str = "Ablation"
) -> None:
    """Write the table of variants as CSV, and as two tables in Markdown and in LaTeX."""
    csv, markdown, latex = paths
    write_csv(table, csv)
    of_means, of_differences = _about(table, dataset)
    paragraphs, environments = [f"# {title} of {dataset}"], []
    for kind, cells, names, caption in (
        ("means", _mean_cells, ["variant"], of_means),
        ("differences", _difference_cells, ["variant", "compared with"], of_differences),
    ):
        paragraphs += [markdown_table(cells(table, MARKDOWN), len(names)), caption]
        label = f"tab:{title.lower()}-{kind}"
        environments.append(latex_table(cells(table, LATEX), names, caption, label))
    write_text("\n\n".join(paragraphs) + "\n", markdown)
    write_text("\n".join(environments), latex)


def _mean_cells(table: pd.DataFrame, style: TextStyle) -> pd.DataFrame:
    cells = table[["variant"]].copy()
    for metric in MAIN_METRICS:
        if metric.name in table:
            numbers = table[[metric.name + end for end in MEAN]]
            cells[metric.heading] = style.means(numbers.to_numpy().tolist(), metric)
    return cells


def _difference_cells(table: pd.DataFrame, style: TextStyle) -> pd.DataFrame:
    table = table.dropna(subset="compared_with")
    cells = pd.DataFrame({"variant": table["variant"], "compared with": table["compared_with"]})
    for metric in MAIN_METRICS:
        columns = [metric.name + end for end in DIFFERENCE]
        if columns[0] in table:
            rows = table[columns].to_numpy().tolist()
            cells[metric.heading] = [style.difference(row, metric) for row in rows]
    return cells


def _about(table: pd.DataFrame, dataset: str) -> tuple[str, str]:
    """The captions of both tables."""
    n, frames = table[["n_sequences", "n_frames"]].iloc[0]
    sequences = "sequence" if n == 1 else "sequences"
    data = f"{dataset}, flowpose {__version__}, {n} {sequences}, {frames} frames"
    means = (
        f"{data}: mean over sequences ± half the width of its 95 % interval. The best value of "
        "each metric is bold."
    )
    differences = (
        f"{data}: difference to the variant in the second column on the same frames, and its 95 % "
        "interval. It is bold if the interval does not contain 0."
    )
    if not any(name in table for name in _WITH_TRUTH):
        means += (
            " Without ground truth, the metrics say how plausible the poses are, not how accurate."
        )
    return means, differences


def collect_by_action(
    scores: Mapping[str, ScoreFiles], actions: Mapping[str, str], order: Sequence[str]
) -> pd.DataFrame:
    """The usual table for Human3.6M: each metric by action, in the first cycle and in the last.

    The mean of an action is over all frames of its sequences. There are two means over everything:
    over all frames, as METRO and the authors' code compute it, and over the means of the actions.
    `low` and `high` are the bounds of the latter's interval.

    Args:
        actions: the action of each sequence.
        order: all actions, in the order of their columns.
    """
    cycles = {name: read_sequence_scores(files).cycles() for name, files in scores.items()}
    present = {actions[name] for name in cycles}
    known = {
        name: [of[name].valid.any() for scored in cycles.values() for of in scored]
        for name in BY_NAME
    }
    rows = []
    for metric in table_metrics(known):
        for when, cycle in (("before", 0), ("after", -1)):
            of = {name: scored[cycle][metric.name] for name, scored in cycles.items()}
            means = {
                action: _pooled([of[name] for name in of if actions[name] == action])
                for action in order
                if action in present
            }
            mean, low, high = interval(np.array(list(means.values())))
            means |= {_OVER_FRAMES: _pooled(list(of.values())), _OVER_ACTIONS: mean}
            rows.append({"metric": metric.name, "when": when, **means, "low": low, "high": high})
    return pd.DataFrame(rows)


def _pooled(scores: Sequence[Scores]) -> float:
    """The mean of all valid values of several sequences; NaN if there are none."""
    values = np.concatenate([score.values[score.valid] for score in scores])
    return float(values.mean()) if len(values) else float("nan")


def write_by_action(table: pd.DataFrame, dataset: str, paths: Sequence[Path | str]) -> None:
    """Write the table by action as CSV, Markdown and LaTeX."""
    csv, markdown, latex = paths
    write_csv(table, csv)
    caption = (
        f"{dataset}, flowpose {__version__}: means by action before and after the method. The mean "
        "over actions has ± half the width of its 95 % interval. The better value is bold."
    )
    names = ["metric", "when"]
    rows = markdown_table(_action_cells(table, MARKDOWN), len(names))
    write_text(f"{rows}\n\n{caption}\n", markdown)
    write_text(latex_table(_action_cells(table, LATEX), names, caption, "tab:by-action"), latex)


def _action_cells(table: pd.DataFrame, style: TextStyle) -> pd.DataFrame:
    cells = table.drop(columns=["low", "high"]).astype(object)
    for name, rows in table.groupby("metric", sort=False):
        cells.loc[rows.index, "metric"] = BY_NAME[name].heading
        for column in cells.columns.drop(["metric", "when"]):
            numbers = rows[[column, "low", "high"]]
            if column != _OVER_ACTIONS:
                numbers = numbers.assign(low=np.nan, high=np.nan)
            cells.loc[rows.index, column] = style.means(list(numbers.to_numpy()), BY_NAME[name])
    return cells
