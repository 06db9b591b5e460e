"""Tables for papers, of means with 95 % intervals: by variant of the method, and by action."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain, product

import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.special import stdtrit
from tabulate import LATEX_ESCAPE_RULES

from flowpose import __version__
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.io.atomic import write_text
from flowpose.io.tables import format_markdown_table, write_csv
from flowpose.metrics.metric import Metric, MetricValues
from flowpose.metrics.sequence import (
    METRICS_BY_NAME,
    MetricFiles,
    read_sequence_metrics,
    select_table_metrics,
)

# The metrics in the table of variants. It has those without ground truth only if no other is known.
_WITH_TRUTH = (
    *("mpjpe_mm", "pa_mpjpe_mm", "accel_mm", "pck_150_percent", "motion_px", "epe_px"),
    *("epe_person_px", "epe_border_px", "epe_background_px", "network_epe_person_px"),
)
WITHOUT_TRUTH = (
    *("pose_detections_px", "bone_sd_mm", "pose_accel_m_s2", "pose_flow_px", "photometric_error"),
)
MAIN_METRICS = tuple(METRICS_BY_NAME[name] for name in (*_WITH_TRUTH, *WITHOUT_TRUTH))
# Suffixes of a metric's columns: for the mean or difference, and for the bounds of its interval.
MEAN = ("", "_low", "_high")
DIFFERENCE = ("_difference", "_difference_low", "_difference_high")
_OVER_FRAMES, _OVER_ACTIONS = "mean over frames", "mean over actions"
_LEVEL = 0.95
# With two sequences, the interval would be 13 times as wide as the difference between them.
_FEWEST_SEQUENCES = 3
# LaTeX tables with more columns are scaled to the width of the page.
_MOST_COLUMNS = 5
_ESCAPES = str.maketrans(LATEX_ESCAPE_RULES | {"±": r"$\pm$", "²": "$^2$", "³": "$^3$"})


@dataclass(frozen=True)
class TextStyle:
    """Formats of ± half the width of an interval, its bounds and bold text; and the minus sign."""

    half_width: str
    bounds: str
    bold: str
    minus: str

    def means(self, rows: Float[np.ndarray, "n 3"], metric: Metric) -> list[str]:
        """Cells for rows of a mean and its bounds. The best are bold, and NaN is left out."""
        rounded = pd.Series([mean for mean, _, _ in rows]).round(metric.digits)
        best = rounded.min() if metric.better == "lower" else rounded.max()
        cells = []
        for (mean, low, high), is_best in zip(rows, rounded == best, strict=True):
            text = self._number(mean, metric)
            text = self.bold.format(text) if is_best else text
            if not np.isnan(low):
                text += self.half_width.format(self._number((high - low) / 2, metric))
            cells.append(text)
        return cells

    def differences(self, rows: Float[np.ndarray, "n 3"], metric: Metric) -> list[str]:
        """The same for differences. They are bold if their interval excludes 0."""
        cells = []
        for difference, low, high in rows:
            text, *bounds = (self._number(value, metric, "+") for value in (difference, low, high))
            text = self.bold.format(text) if low > 0 or high < 0 else text
            cells.append(text if np.isnan(low) else text + self.bounds.format(*bounds))
        return cells

    def _number(self, value: float, metric: Metric, sign: str = "") -> str:
        text = f"{value:{sign}z.{metric.digits}f}"
        return "" if np.isnan(value) else text.replace("-", self.minus)


MARKDOWN = TextStyle(" ± {}", " [{}, {}]", "**{}**", "−")
LATEX = TextStyle(
    r" {{\scriptsize $\pm$ {}}}", r" {{\scriptsize [{}, {}]}}", r"\textbf{{{}}}", "$-$"
)


def latex_table(cells: pd.DataFrame, names: Sequence[str], caption: str, label: str) -> str:
    """A `table*` for booktabs and graphicx. The caption and the columns `names` are escaped."""
    cells = cells.assign(**{name: [of.translate(_ESCAPES) for of in cells[name]] for name in names})
    align = "l" * len(names) + "r" * (cells.shape[1] - len(names))
    cells.columns = cells.columns.str.translate(_ESCAPES)
    rows = cells.to_latex(index=False, column_format=align).strip()
    if cells.shape[1] > _MOST_COLUMNS:
        rows = r"\resizebox{\textwidth}{!}{%" + f"\n{rows}}}"
    lines = [r"\begin{table*}[t]", r"\centering", rf"\caption{{{caption.translate(_ESCAPES)}}}"]
    lines += [rf"\label{{{label}}}", r"\footnotesize\setlength{\tabcolsep}{3pt}", rows]
    return "\n".join([*lines, r"\end{table*}", ""])


def interval(means: Float[np.ndarray, "sequence"]) -> tuple[float, float, float]:
    """Mean over sequences and the bounds of its interval (Student's t), or NaN if they are too few.

    The frames of a sequence are not independent, so they are not the sample.
    """
    mean, n = float(means.mean()), len(means)
    if n < _FEWEST_SEQUENCES:
        return mean, np.nan, np.nan
    half = float(stdtrit(n - 1, (1 + _LEVEL) / 2) * means.std(ddof=1) / np.sqrt(n))
    return mean, mean - half, mean + half


@dataclass(frozen=True)
class Variant:
    """A variant of the method, which is a row of the table."""

    name: str
    compared_with: str | None  # the variant that the differences refer to
    cycle: int  # number of the cycle whose pose and flow are evaluated
    # The files of each sequence. `flows` has only the file of this cycle.
    files: Mapping[str, MetricFiles]


def collect_ablation(variants: Sequence[Variant]) -> pd.DataFrame:
    """A row for each variant, with the columns `MEAN` and `DIFFERENCE` of each metric.

    Differences are paired by sequence. Raises an InputError if no metric is known at all.
    """
    means = {variant.name: _sequence_means(variant) for variant in variants}
    known = pd.concat(means).notna().any()
    shown = [name for name in _WITH_TRUTH if known[name]]
    shown = shown or [name for name in WITHOUT_TRUTH if known[name]]
    problem = f"no metric has a value for any variant of {', '.join(variants[0].files)}"
    check(shown, "scores", problem, "add 2D keypoints or ground truth for the frames that are used")
    rows = []
    for variant in variants:
        own, other = means[variant.name], variant.compared_with
        row: dict[str, object] = {"variant": variant.name, "compared_with": other}
        row |= {"n_sequences": len(own), "n_frames": int(own["n_frames"].sum())}
        samples = {MEAN: own} | ({DIFFERENCE: own - means[other]} if other else {})
        for name, (ends, sample) in product(shown, samples.items()):
            if len(values := sample[name].dropna().to_numpy()):
                row |= {name + end: of for end, of in zip(ends, interval(values), strict=True)}
        rows.append(row)
    return pd.DataFrame(rows)


def _sequence_means(variant: Variant) -> pd.DataFrame:
    """A row for each sequence, with `n_frames` and the mean of each metric."""
    rows = []
    for files in variant.files.values():
        scores = read_sequence_metrics(files)
        cycle = {**scores.poses[scores.pose_of(variant.cycle)], **scores.flows[0]}
        means = {metric.name: cycle[metric.name].mean() for metric in MAIN_METRICS}
        rows.append({"n_frames": len(scores.scored), **means})
    return pd.DataFrame(rows, index=list(variant.files))


def write_ablation(
    table: pd.DataFrame, dataset: str, paths: Sequence[File], title: str = "Ablation"
) -> None:
    """Write the table of variants as CSV, and as two tables in Markdown and in LaTeX."""
    csv, markdown, latex = paths
    write_csv(table, csv)
    n, frames = table[["n_sequences", "n_frames"]].iloc[0]
    data = f"{dataset}, flowpose {__version__}, {n} sequence{'s' * int(n > 1)}, {frames} frames"
    of_means = "mean over sequences ± half the width of its 95 % interval. The best value is bold."
    if not any(name in table for name in _WITH_TRUTH):
        of_means += " Without ground truth, the metrics say only how plausible the poses are."
    of_differences = (
        "difference to the variant in the second column on the same frames, and its 95 % interval. "
        "It is bold if the interval does not contain 0."
    )
    table = table.rename(columns={"compared_with": "compared with"})
    paragraphs, environments = [f"# {title} of {dataset}"], []
    for kind, ends, names, caption in (
        ("means", MEAN, ["variant"], f"{data}: {of_means}"),
        ("differences", DIFFERENCE, ["variant", "compared with"], f"{data}: {of_differences}"),
    ):
        cells, label = partial(_cells, table, names, ends), f"tab:{title.lower()}-{kind}"
        paragraphs += [format_markdown_table(cells(MARKDOWN), len(names)), caption]
        environments.append(latex_table(cells(LATEX), names, caption, label))
    write_text(markdown, "\n\n".join(paragraphs) + "\n")
    write_text(latex, "\n".join(environments))


def _cells(table: pd.DataFrame, names: list[str], ends: tuple, style: TextStyle) -> pd.DataFrame:
    """The columns `names`, and the `MEAN` or the `DIFFERENCE` of each metric as text."""
    cells, written = table[names].dropna(), style.means if ends == MEAN else style.differences
    for metric in MAIN_METRICS:
        if metric.name + ends[0] in table:
            numbers = table.loc[cells.index, [metric.name + end for end in ends]]
            cells[metric.heading] = written(numbers.to_numpy(), metric)
    return cells


def collect_by_action(
    scores: Mapping[str, MetricFiles], actions: Mapping[str, str], order: Sequence[str]
) -> pd.DataFrame:
    """The usual table for Human3.6M: each metric by the sequences' `actions`, before and after.

    An action's mean is over all of its frames. METRO and the authors' code report the mean over all
    frames. `low` and `high` are the bounds of the interval of the mean over the actions.
    """
    cycles = {name: read_sequence_metrics(files).cycles() for name, files in scores.items()}
    names = {action: [name for name in cycles if actions[name] == action] for action in order}
    groups = {action: of for action, of in names.items() if of} | {_OVER_FRAMES: list(cycles)}
    known = {name: [of[name].valid.any() for of in chain(*cycles.values())] for name in METRICS_BY_NAME}
    rows = []
    for metric, (when, k) in product(select_table_metrics(known), [("before", 0), ("after", -1)]):
        means = {}
        for column, group in groups.items():
            values = np.concatenate([cycles[of][k][metric.name].values for of in group], axis=None)
            means[column] = MetricValues(values).mean()
        means[_OVER_ACTIONS], low, high = interval(np.array(list(means.values())[:-1]))
        rows.append({"metric": metric.name, "when": when, **means, "low": low, "high": high})
    return pd.DataFrame(rows)


def write_by_action(table: pd.DataFrame, dataset: str, paths: Sequence[File]) -> None:
    """Write the table by action as CSV, Markdown and LaTeX."""
    csv, markdown, latex = paths
    write_csv(table, csv)
    caption = (
        f"{dataset}, flowpose {__version__}: means by action before and after the method. The mean "
        "over actions has ± half the width of its 95 % interval. The better value is bold."
    )
    names = ["metric", "when"]
    rows = format_markdown_table(_action_cells(table, MARKDOWN), len(names))
    write_text(markdown, f"{rows}\n\n{caption}\n")
    write_text(latex, latex_table(_action_cells(table, LATEX), names, caption, "tab:by-action"))


def _action_cells(table: pd.DataFrame, style: TextStyle) -> pd.DataFrame:
    cells = table.drop(columns=["low", "high"]).astype(object)
    for name, rows in table.groupby("metric", sort=False):
        cells.loc[rows.index, "metric"] = METRICS_BY_NAME[name].heading
        for column in cells.columns.drop(["metric", "when"]):
            numbers = rows[[column, "low", "high"]]
            if column != _OVER_ACTIONS:
                numbers = numbers.assign(low=np.nan, high=np.nan)
            cells.loc[rows.index, column] = style.means(numbers.to_numpy(), METRICS_BY_NAME[name])
    return cells
