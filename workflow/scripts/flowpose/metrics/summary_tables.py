"""Tables for papers, of means with 95 % intervals: by variant of the method, and by action."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain, product
from typing import Any

import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.special import stdtrit
from tabulate import LATEX_ESCAPE_RULES

from flowpose import __version__
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.metrics.metric import Metric, pooled_mean
from flowpose.metrics.sequence import (
    METRICS,
    METRICS_BY_NAME,
    MetricFiles,
    read_sequence_metrics,
    select_table_metrics,
)
from flowpose.storage.atomic import write_text
from flowpose.storage.tables import format_markdown_table, write_csv

# The main metrics in the table of variants, if there is ground truth.
_WITH_TRUTH = (
    "mpjpe_mm",
    "pa_mpjpe_mm",
    "path_mm",
    "accel_mm",
    "pck_150_percent",
    "motion_px",
    "epe_px",
    "epe_reference",
    "epe_person_px",
    "epe_border_px",
    "epe_background_px",
    "network_epe_person_px",
)
# Its main metrics if none of those has a value.
WITHOUT_TRUTH = (
    "pose_detections_px",
    "bone_sd_mm",
    "pose_accel_m_s2",
    "pose_flow_px",
    "photometric_error",
)
# Suffixes of a metric's columns: for the mean or difference, and for the bounds of its interval.
_MEAN_SUFFIXES = ("", "_low", "_high")
_DIFFERENCE_SUFFIXES = ("_difference", "_difference_low", "_difference_high")
# The two columns that follow those of the actions.
_OVER_FRAMES = "mean over frames"
_OVER_ACTIONS = "mean over actions"
_CONFIDENCE_LEVEL = 0.95
# With two sequences, the interval would be 13 times as wide as the difference between them.
_MIN_SEQUENCES = 3
# LaTeX tables with more columns are scaled to the width of the page.
_MAX_UNSCALED_COLUMNS = 5
_LATEX_SYMBOLS = {"±": r"$\pm$", "²": "$^2$", "³": "$^3$", "–": "--"}
_LATEX_ESCAPES = str.maketrans(LATEX_ESCAPE_RULES | _LATEX_SYMBOLS)


@dataclass(frozen=True)
class _Markup:
    """How Markdown or LaTeX writes the numbers in a cell.

    Attributes:
        half_width: The template for ± half the width of an interval.
        bounds: The template for the two bounds of an interval.
    """

    half_width: str
    bounds: str
    bold: str
    minus: str

    def format_means(self, rows: Float[np.ndarray, "n 3"], metric: Metric) -> list[str]:
        """Format rows of (mean, low, high) as cells, with the best mean in bold."""
        rounded = pd.Series([mean for mean, _, _ in rows]).round(metric.digits)
        best = rounded.min() if metric.better == "lower" else rounded.max()
        cells = []
        for (mean, low, high), is_best in zip(rows, rounded == best, strict=True):
            text = self._format_number(mean, metric)
            if is_best:
                text = self.bold.format(text)
            if not np.isnan(low):
                text += self.half_width.format(self._format_number((high - low) / 2, metric))
            cells.append(text)
        return cells

    def format_differences(self, rows: Float[np.ndarray, "n 3"], metric: Metric) -> list[str]:
        """Format rows of (difference, low, high) as cells, in bold if the interval excludes 0."""
        cells = []
        for difference, low, high in rows:
            text = self._format_number(difference, metric, "+")
            if low > 0 or high < 0:
                text = self.bold.format(text)
            if not np.isnan(low):
                bounds = (self._format_number(bound, metric, "+") for bound in (low, high))
                text += self.bounds.format(*bounds)
            cells.append(text)
        return cells

    def _format_number(self, value: float, metric: Metric, sign: str = "") -> str:
        """Round a value to the digits of its metric. NaN becomes an empty text."""
        text = f"{value:{sign}z.{metric.digits}f}"
        return "" if np.isnan(value) else text.replace("-", self.minus)


_MARKDOWN = _Markup(half_width=" ± {}", bounds=" [{}, {}]", bold="**{}**", minus="−")
_LATEX = _Markup(
    half_width=r" {{\scriptsize $\pm$ {}}}",
    bounds=r" {{\scriptsize [{}, {}]}}",
    bold=r"\textbf{{{}}}",
    minus="$-$",
)


@dataclass(frozen=True)
class Variant:
    """A variant of the method: one row of an ablation table.

    Attributes:
        compared_with: The name of the variant that is its baseline, or None.
        cycle: The number of the cycle whose pose and flow are evaluated.
        files: The files of each sequence. Their `flows` have only the file of this cycle.
    """

    name: str
    method: str
    compared_with: str | None
    cycle: int
    files: Mapping[str, MetricFiles]


def list_cycles(method: str, files: Mapping[str, MetricFiles]) -> list[Variant]:
    """Make each cycle a row for `build_ablation_table`, to compare it with cycle 0."""
    return [
        Variant(
            name=f"cycle {k}",
            method=method,
            compared_with="cycle 0" if k else None,
            cycle=k,
            files={name: MetricFiles(item.poses, [item.flows[k]]) for name, item in files.items()},
        )
        for k in range(len(next(iter(files.values())).flows))
    ]


def list_variants(
    rows: Sequence[Mapping[str, Any]],
    sequences: Sequence[str],
    poses: Sequence[File],
    flows: Sequence[File],
) -> list[Variant]:
    """Group the flat lists of a rule's input files by row and sequence.

    Args:
        rows: The `name`, `method`, `compared_with` and `cycle` of each row.
        poses: The pose_scores.h5 of all sequences of a row, then those of the next one.
        flows: The flow_scores_k.h5 in the same order.

    Returns:
        The rows for `build_ablation_table`.
    """
    files = iter([MetricFiles(pose, [flow]) for pose, flow in zip(poses, flows, strict=True)])
    return [Variant(**row, files={name: next(files) for name in sequences}) for row in rows]


def build_ablation_table(variants: Sequence[Variant]) -> pd.DataFrame:
    """Tabulate the mean of each variant, and its paired difference from its baseline.

    Args:
        variants: The rows. All have the same sequences.

    Returns:
        A row for each variant. Each metric has the columns `<name>` and `<name>_difference`, and
        for both the bounds of the confidence interval over the sequences: `_low` and `_high`.

    Raises:
        InputError: No metric has a value.
    """
    means = {variant.name: _read_sequence_means(variant) for variant in variants}
    available = pd.concat(means).notna().any()
    shown = [metric.name for metric in METRICS if available[metric.name]]
    problem = f"no metric has a value for any variant of {', '.join(variants[0].files)}"
    check(shown, "scores", problem, "add 2D keypoints or ground truth for the frames that are used")
    rows = []
    for variant in variants:
        variant_means = means[variant.name]
        row: dict[str, object] = {
            "method": variant.method,
            "variant": variant.name,
            "compared_with": variant.compared_with,
            "n_sequences": len(variant_means),
            "n_frames": int(variant_means["n_frames"].sum()),
        }
        samples = {_MEAN_SUFFIXES: variant_means}
        if variant.compared_with:
            samples[_DIFFERENCE_SUFFIXES] = variant_means - means[variant.compared_with]
        for name, (suffixes, sample) in product(shown, samples.items()):
            values = sample[name].dropna().to_numpy()
            if len(values):
                for suffix, value in zip(suffixes, _mean_with_interval(values), strict=True):
                    row[name + suffix] = value
        rows.append(row)
    return pd.DataFrame(rows)


def write_ablation_table(
    table: pd.DataFrame,
    dataset: str,
    paths: Sequence[File],
    title: str = "Ablation",
    note: str = "",
) -> None:
    """Write the table of variants. The CSV and the Markdown file have all metrics.

    LaTeX gets the means of the main metrics and their differences, as two tables. The Markdown
    begins with the same.

    Args:
        table: The result of `build_ablation_table`.
        paths: The CSV, the Markdown and the LaTeX file to write.
        title: The first word of the heading and of the LaTeX labels.
        note: What a reader has to know about the means. It is added to their caption.
    """
    csv, markdown, latex = paths
    write_csv(table, csv)
    n_sequences, n_frames = table[["n_sequences", "n_frames"]].iloc[0]
    noun = "sequences" if n_sequences > 1 else "sequence"
    source = f"{dataset}, flowpose {__version__}, {n_sequences} {noun}, {n_frames} frames"
    means_caption = (
        f"{source}: mean over sequences ± half the width of its 95 % interval. "
        f"The best value is bold. {note}"
    ).strip()
    main = [name for name in _WITH_TRUTH if name in table]
    if not main:
        main = [name for name in WITHOUT_TRUTH if name in table]
        means_caption += " Without ground truth, the metrics say only how plausible the poses are."
    others = [metric.name for metric in METRICS if metric.name not in main]
    differences_caption = (
        f"{source}: difference to the variant in the third column on the same sequences, and its "
        "95 % interval. It is bold if the interval does not contain 0."
    )
    table = table.rename(columns={"compared_with": "compared with"})
    paragraphs = [f"# {title} of {dataset}"]
    further_tables, latex_tables = ["## Further metrics"], []
    labels = ["method", "variant"]
    for kind, suffixes, text_columns, caption in (
        ("means", _MEAN_SUFFIXES, labels, means_caption),
        ("differences", _DIFFERENCE_SUFFIXES, [*labels, "compared with"], differences_caption),
    ):
        format_cells = partial(_format_variant_cells, table, text_columns, suffixes)
        n_texts, label = len(text_columns), f"tab:{title.lower()}-{kind}"
        paragraphs += [format_markdown_table(format_cells(main, _MARKDOWN), n_texts), caption]
        further_tables.append(format_markdown_table(format_cells(others, _MARKDOWN), n_texts))
        cells = format_cells(main, _LATEX)
        latex_tables.append(_format_latex_table(cells, text_columns, caption, label))
    write_text(markdown, "\n\n".join(paragraphs + further_tables) + "\n")
    write_text(latex, "\n".join(latex_tables))


def build_action_table(
    method: str, files: Mapping[str, MetricFiles], actions: Mapping[str, str], order: Sequence[str]
) -> pd.DataFrame:
    """Tabulate each metric by action, as papers on Human3.6M do.

    Args:
        actions: The action of each sequence.
        order: All actions, in the order of the columns.

    Returns:
        Two rows for each metric: before and after the method. The column of an action is the mean
        over all its frames. "mean over frames" is what METRO and the authors' code report. `low`
        and `high` are the bounds of the confidence interval of "mean over actions".
    """
    cycles = {name: read_sequence_metrics(files[name]).by_cycle() for name in files}
    sequences_by_column = {}
    for action in order:
        if sequences := [name for name in cycles if actions[name] == action]:
            sequences_by_column[action] = sequences
    sequences_by_column[_OVER_FRAMES] = list(cycles)
    available = {
        name: [cycle[name].valid.any() for cycle in chain(*cycles.values())]
        for name in METRICS_BY_NAME
    }
    rows = []
    for metric in select_table_metrics(available):
        for when, k in (("before", 0), ("after", -1)):
            means = {}
            for column, sequences in sequences_by_column.items():
                means[column] = pooled_mean(cycles[name][k][metric.name] for name in sequences)
            action_means = [mean for column, mean in means.items() if column != _OVER_FRAMES]
            means[_OVER_ACTIONS], low, high = _mean_with_interval(np.array(action_means))
            labels = {"method": method, "metric": metric.name, "when": when}
            rows.append(labels | means | {"low": low, "high": high})
    return pd.DataFrame(rows)


def write_action_table(table: pd.DataFrame, dataset: str, paths: Sequence[File]) -> None:
    """Write the result of `build_action_table` as CSV, Markdown and LaTeX."""
    csv, markdown, latex = paths
    write_csv(table, csv)
    caption = (
        f"{dataset}, flowpose {__version__}: means by action before and after the method. The mean "
        "over actions has ± half the width of its 95 % interval. The better value is bold."
    )
    text_columns = ["method", "metric", "when"]
    rows = format_markdown_table(_format_action_cells(table, _MARKDOWN), len(text_columns))
    write_text(markdown, f"{rows}\n\n{caption}\n")
    cells = _format_action_cells(table, _LATEX)
    write_text(latex, _format_latex_table(cells, text_columns, caption, "tab:by-action"))


def _mean_with_interval(means: Float[np.ndarray, "sequence"]) -> tuple[float, float, float]:
    """The mean and its confidence interval (Student's t), which is NaN for too few samples."""
    # The samples are sequences or actions, because the frames of a sequence are not independent.
    mean = float(means.mean())
    n = len(means)
    if n < _MIN_SEQUENCES:
        return mean, np.nan, np.nan
    t_quantile = stdtrit(n - 1, (1 + _CONFIDENCE_LEVEL) / 2)
    half_width = float(t_quantile * means.std(ddof=1) / np.sqrt(n))
    return mean, mean - half_width, mean + half_width


def _read_sequence_means(variant: Variant) -> pd.DataFrame:
    """Read a row for each sequence, with `n_frames` and the mean of each metric."""
    rows = []
    for files in variant.files.values():
        metrics = read_sequence_metrics(files)
        cycle = {**metrics.poses[metrics.pose_index(variant.cycle)], **metrics.flows[0]}
        means = {metric.name: cycle[metric.name].mean() for metric in METRICS}
        rows.append({"n_frames": len(metrics.scored), **means})
    return pd.DataFrame(rows, index=list(variant.files))


def _format_variant_cells(
    table: pd.DataFrame,
    text_columns: list[str],
    suffixes: tuple[str, ...],
    names: Sequence[str],
    markup: _Markup,
) -> pd.DataFrame:
    """Format the means or the differences of an ablation table, whichever `suffixes` selects."""
    cells = table[text_columns].dropna()
    format_rows = markup.format_means if suffixes == _MEAN_SUFFIXES else markup.format_differences
    for metric in map(METRICS_BY_NAME.__getitem__, names):
        columns = [metric.name + suffix for suffix in suffixes]
        if columns[0] in table:
            cells[metric.heading] = format_rows(table.loc[cells.index, columns].to_numpy(), metric)
    return cells


def _format_action_cells(table: pd.DataFrame, markup: _Markup) -> pd.DataFrame:
    """Format the table by action. Only the mean over actions gets its interval."""
    cells = table.drop(columns=["low", "high"]).astype(object)
    for name, rows in table.groupby("metric", sort=False):
        metric = METRICS_BY_NAME[name]
        cells.loc[rows.index, "metric"] = metric.heading
        for column in cells.columns.drop(["method", "metric", "when"]):
            numbers = rows[[column, "low", "high"]]
            if column != _OVER_ACTIONS:
                numbers = numbers.assign(low=np.nan, high=np.nan)
            cells.loc[rows.index, column] = markup.format_means(numbers.to_numpy(), metric)
    return cells


def _format_latex_table(
    cells: pd.DataFrame, text_columns: Sequence[str], caption: str, label: str
) -> str:
    """Format a `table*` for booktabs and graphicx. Caption and text columns are escaped."""
    cells = cells.assign(
        **{name: [text.translate(_LATEX_ESCAPES) for text in cells[name]] for name in text_columns}
    )
    cells.columns = cells.columns.str.translate(_LATEX_ESCAPES)
    alignment = "l" * len(text_columns) + "r" * (cells.shape[1] - len(text_columns))
    tabular = cells.to_latex(index=False, column_format=alignment).strip()
    if cells.shape[1] > _MAX_UNSCALED_COLUMNS:
        tabular = r"\resizebox{\textwidth}{!}{%" + f"\n{tabular}}}"
    lines = [
        r"\begin{table*}[t]",
        r"\centering",
        rf"\caption{{{caption.translate(_LATEX_ESCAPES)}}}",
        rf"\label{{{label}}}",
        r"\footnotesize\setlength{\tabcolsep}{3pt}",
        tabular,
        r"\end{table*}",
    ]
    return "\n".join(lines) + "\n"
