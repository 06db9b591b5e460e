"""Tables for papers, of means with 95 % intervals: by variant of the method, and by action."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, islice, product
from typing import Any

import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.special import stdtrit

from flowpose import __version__
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.metrics.latex import format_latex_table
from flowpose.metrics.main_errors import (
    ABOUT_NO_TRUTH,
    FIRST_ESTIMATE,
    WITHOUT_FLOW,
    WITHOUT_TRUTH,
    rank_method,
    select_main_metrics,
)
from flowpose.metrics.metric import Metric, pooled_mean
from flowpose.metrics.sequence import (
    METRICS,
    METRICS_BY_NAME,
    TRUE_FLOW,
    MetricFiles,
    read_sequence_metrics,
    select_table_metrics,
)
from flowpose.storage.atomic import write_text
from flowpose.storage.tables import format_markdown_table, write_csv

# Suffixes of a metric's columns: for the mean or difference, and for the bounds of its interval.
_MEAN_SUFFIXES = ("", "_low", "_high")
_DIFFERENCE_SUFFIXES = ("_difference", "_difference_low", "_difference_high")
# The two columns that follow those of the actions.
_OVER_FRAMES = "mean over frames"
_OVER_ACTIONS = "mean over actions"
_CONFIDENCE_LEVEL = 0.95
# With two sequences, the interval would be 13 times as wide as the difference between them.
_MIN_SEQUENCES = 3
# These columns of a table of variants are only for `write_ablation_table`.
_FOR_DISPLAY = ["label", "baseline", "is_control", "conditions"]


@dataclass(frozen=True)
class Variant:
    """A variant of the method: one row of an ablation table.

    Attributes:
        compared_with: The name of the variant that is its baseline, or None.
        cycle: The number of the cycle whose pose and flow are evaluated.
        files: The files of each sequence. Their `flows` begin with cycle 0 and end with this cycle.
            A control without flow has none.
        label: What Markdown and LaTeX call it, beside its method, network and estimator. None marks
            a first estimate.
        network: The name of its flow network.
        estimator: The name of its pose estimator.
    """

    name: str
    method: str
    compared_with: str | None
    cycle: int
    files: Mapping[str, MetricFiles]
    label: str | None = ""
    network: str = ""
    estimator: str = ""


def list_cycles(method: str, files: Mapping[str, MetricFiles], **names: str) -> list[Variant]:
    """Make each cycle a row for `build_ablation_table`, to compare it with cycle 0.

    `names` are the `network` and the `estimator`.
    """
    last = len(next(iter(files.values())).flows) - 1
    labels = [None, *(f"cycle {k}" if last > 1 else "" for k in range(1, last + 1))]
    return [
        Variant(
            name=f"cycle {k}",
            method=method,
            compared_with="cycle 0" if k else None,
            cycle=k,
            files={
                name: MetricFiles(item.poses, item.flows[: k + 1]) for name, item in files.items()
            },
            label=label,
            **names,
        )
        for k, label in enumerate(labels)
    ]


def list_variants(
    rows: Sequence[Mapping[str, Any]],
    sequences: Sequence[str],
    poses: Sequence[File],
    flows: Sequence[File],
) -> list[Variant]:
    """Group the flat lists of a rule's input files by row and sequence.

    Args:
        rows: The fields of each `Variant`, with `has_flow` in place of `files`.
        poses: The pose_scores.h5 of all sequences of a row, then those of the next one.
        flows: The flow_scores_k.h5 before and after, in the same order, if a row has a flow.

    Returns:
        The rows for `build_ablation_table`.
    """
    pose_files, flow_files, variants = iter(poses), iter(flows), []
    for row in map(dict, rows):
        n_flows = 2 if row.pop("has_flow") else 0
        files = {
            name: MetricFiles(next(pose_files), list(islice(flow_files, n_flows)))
            for name in sequences
        }
        variants.append(Variant(**row, files=files))
    return variants


def build_ablation_table(variants: Sequence[Variant]) -> pd.DataFrame:
    """Tabulate the mean of each variant, and its paired difference from its baseline.

    Args:
        variants: The rows. A row has the same sequences as its baseline.

    Returns:
        A row for each variant. Each metric has the columns `<name>` and `<name>_difference`, and
        for both the bounds of the confidence interval over the sequences: `_low` and `_high`.
        `<name>_before` is the mean of the variant's own first estimate. `<name>_pooled` is the mean
        over all frames, in which a longer sequence counts more.

    Raises:
        InputError: No metric has a value.
    """
    means = {variant.name: _read_sequence_means(variant) for variant in variants}
    available = pd.concat(means).notna().any()
    shown = [metric.name for metric in METRICS if available[metric.name]]
    problem = f"no metric has a value for any variant of {', '.join(variants[0].files)}"
    check(shown, "scores", problem, "add 2D keypoints or ground truth for the frames that are used")
    baselines = _name_baselines(variants)
    rows = []
    for variant in variants:
        own = means[variant.name]
        row: dict[str, object] = {
            "method": variant.method,
            "variant": variant.name,
            "network": variant.network,
            "estimator": variant.estimator,
            "compared_with": variant.compared_with,
            "cycle": variant.cycle,
            "n_sequences": len(own),
            "n_frames": int(own["n_frames"].sum()),
            "label": variant.label,
            "baseline": baselines.get(variant.compared_with or ""),
            "is_control": variant.label == WITHOUT_FLOW and own["width_px"].isna().all(),
            "conditions": _describe_conditions(own),
        }
        samples = {_MEAN_SUFFIXES: own}
        if variant.compared_with:
            samples[_DIFFERENCE_SUFFIXES] = own - means[variant.compared_with]
        for name, (suffixes, sample) in product(shown, samples.items()):
            row[f"{name}_before"] = own[f"{name}_before"].mean()
            row[f"{name}_pooled"] = _pool(own[name], own[f"{name}_count"])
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
    metrics: Sequence[str] | None = None,
) -> None:
    """Write the table of variants. The CSV and the Markdown file have all metrics.

    LaTeX gets two tables of the main metrics: their means, and their differences.
    The Markdown begins with the same.

    Args:
        table: The result of `build_ablation_table`.
        paths: The CSV, the Markdown and the LaTeX file to write.
        title: The first word of the heading. The LaTeX labels have it, too.
        note: What a reader has to know about the means. It is added to their caption.
        metrics: The names of the main metrics. None chooses them.
    """
    csv, markdown, latex = paths
    write_csv(table.drop(columns=_FOR_DISPLAY), csv)
    main = select_main_metrics(list(table), metrics)
    others = [metric for metric in METRICS if metric.name in table and metric not in main]
    captions = _write_captions(table, dataset, main, note)
    table = _order_rows(table)
    paragraphs, further_tables = [f"# {title} of {dataset}"], ["## Further metrics"]
    latex_tables = [f"% Written by flowpose {__version__}. It needs the package booktabs."]
    for kind, rows, format_cells in (
        ("means", table, _format_variants),
        ("differences", _reverse_controls(table[table["baseline"].notna()]), _format_differences),
    ):
        if rows.empty:
            continue
        texts, cells = _select_texts(rows, kind), format_cells(rows, main)
        paragraphs += [_format_markdown(texts, cells), captions[kind]]
        if others:
            further_tables.append(_format_markdown(texts, format_cells(rows, others)))
        label = _make_label(dataset, title, kind)
        latex_tables.append(format_latex_table(texts, cells, captions[kind], label))
    footer = [f"Written by flowpose {__version__}."]
    write_text(markdown, "\n\n".join(paragraphs + further_tables + footer) + "\n")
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


def write_action_table(
    table: pd.DataFrame, dataset: str, paths: Sequence[File], metrics: Sequence[str] | None = None
) -> None:
    """Write the result of `build_action_table` as CSV and Markdown, and its main metrics as LaTeX.

    `metrics` are the names of these. None chooses them.
    """
    csv, markdown, latex = paths
    write_csv(table, csv)
    caption = (
        f"Means on {dataset} by action, before and after the method. The better value is bold."
    )
    if table["low"].notna().any():
        caption += " The mean over actions has ± half the width of its 95 % interval."
    cells, labels = _format_action_cells(table), ["method", "metric", "when"]
    write_text(markdown, f"{format_markdown_table(cells, len(labels))}\n\n{caption}\n")
    main = [metric.name for metric in select_main_metrics(list(table["metric"]), metrics)]
    cells = cells[table["metric"].isin(main)]
    numbers = cells.drop(columns=labels)
    numbers.columns = pd.MultiIndex.from_arrays([numbers.columns])
    label = _make_label(dataset, "by action")
    write_text(latex, format_latex_table(cells[labels], numbers, caption, label))


def _make_label(*words: str) -> str:
    """Name a table for LaTeX, such as `tab:demo-summary-means`."""
    return "tab:" + "-".join(words).lower().replace(" ", "-")


def _pool(means: pd.Series, counts: pd.Series) -> float:
    """Average the means of sequences, each weighted by its number of values."""
    return float((means * counts).sum() / counts.sum()) if counts.any() else np.nan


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
    """Read a row for each sequence, with its size and the means before and after."""
    rows = []
    for files in variant.files.values():
        metrics = read_sequence_metrics(files)
        row = {"n_frames": len(metrics.scored), "width_px": metrics.width_px}
        has_error = np.atleast_2d(metrics.poses[0]["mpjpe_mm"].valid).any(0)
        row |= {"rate_hz": metrics.rate_hz, "n_joints": has_error.sum() or np.nan}
        before = {**metrics.poses[0], **metrics.flows[0]}
        after = {**metrics.poses[metrics.pose_index(variant.cycle)], **metrics.flows[-1]}
        for name in METRICS_BY_NAME:
            row |= {f"{name}_before": before[name].mean(), name: after[name].mean()}
            row[f"{name}_count"] = after[name].valid.sum()
        rows.append(row)
    return pd.DataFrame(rows, index=list(variant.files))


def _describe_conditions(sequences: pd.DataFrame) -> str:
    """Say what the errors depend on: the joints, the frame rate and the size of the frames."""
    sentences = {
        "n_joints": "3D errors are over {} joints.",
        "rate_hz": "The frame rate is {} Hz.",
        "width_px": "The frames are {} px wide.",
    }
    ranges = (
        (text, dict.fromkeys(f"{value:.0f}" for value in sequences[name].agg(["min", "max"])))
        for name, text in sentences.items()
        if sequences[name].notna().any()
    )
    return " ".join(text.format(" to ".join(ends)) for text, ends in ranges)


def _name_baselines(variants: Sequence[Variant]) -> dict[str, str]:
    """Say what each variant is called in the column "compared with"."""
    shown = [item for item in variants if item.label is not None]
    names = {item.name: FIRST_ESTIMATE for item in variants}
    names |= {item.name: item.label or item.name for item in shown}
    return names | {item.name: item.label or item.method for item in shown[:1]}


def _write_captions(
    table: pd.DataFrame, dataset: str, main: Sequence[Metric], note: str
) -> dict[str, str]:
    """Write the captions of the "means" and of the "differences"."""
    n_sequences, n_frames = table[["n_sequences", "n_frames"]].iloc[0]
    source = f"{dataset} ({n_sequences} sequence{'s' * int(n_sequences > 1)}, {n_frames} frames)"
    means = [f"Means on {source}."]
    differences = [f"Mean differences on {source}."]
    if n_sequences >= _MIN_SEQUENCES:
        means.append("± is half the width of the 95 % interval over the sequences.")
        differences.append("A gain is bold if its 95 % interval does not contain 0.")
    if len(table) > 1:
        means.append("The best result is bold.")
    means.append(table["conditions"].iloc[0])
    differences.append(table["conditions"].iloc[0])
    if all(metric.name in WITHOUT_TRUTH for metric in main):
        means.append(ABOUT_NO_TRUTH)
    return {"means": " ".join([*means, note]).strip(), "differences": " ".join(differences)}


def _order_rows(table: pd.DataFrame) -> pd.DataFrame:
    """Put the baselines first. Methods that start from the same estimate share its row."""
    is_first = table["label"].isna()
    table = table.assign(method=table["method"].mask(is_first, FIRST_ESTIMATE))
    table = table[~(is_first & table.duplicated(["method", "variant"]))].fillna({"label": ""})
    return table.sort_values("method", key=lambda names: names.map(rank_method), kind="stable")


def _reverse_controls(table: pd.DataFrame) -> pd.DataFrame:
    """Compare each method with its control, so that the flow's gain has the sign of all gains."""
    table, is_control = table.copy(), table["is_control"]
    table.loc[is_control, ["label", "baseline"]] = "with flow", WITHOUT_FLOW
    for name in METRICS_BY_NAME:
        mean, low, high = columns = [name + suffix for suffix in _DIFFERENCE_SUFFIXES]
        if mean in table:
            table.loc[is_control, columns] = -table.loc[is_control, [mean, high, low]].to_numpy()
    return table


def _select_texts(table: pd.DataFrame, kind: str) -> pd.DataFrame:
    """Select the columns that name each row, unless they are empty."""
    names = ["method", "label", "network", "estimator"]
    if kind == "differences":
        # These cells are wide. The table of means has what is the same in all rows.
        names = [name for name in names if len(set(table[name]) - {""}) > 1 or name == "label"]
        names.append("baseline")
    texts = table[[name for name in names if table[name].any()]]
    return texts.rename(columns={"label": "variant", "baseline": "compared with"})


def _format_variants(table: pd.DataFrame, metrics: Sequence[Metric]) -> pd.DataFrame:
    """Format the means. The best is bold, unless it is worse than its own first estimate."""
    cells = {}
    for metric in metrics:
        means = table[[metric.name + suffix for suffix in _MEAN_SUFFIXES]]
        before, after = (table[metric.name + end].round(metric.digits) for end in ("_before", ""))
        is_loss = after > before if metric.better == "lower" else after < before
        is_best = _find_best(after.mask(table["method"] == TRUE_FLOW), metric)
        cells[metric.title, f"({metric.unit})"] = _format_means(means, metric, is_best & ~is_loss)
    return pd.DataFrame(cells, index=table.index)


def _format_differences(table: pd.DataFrame, metrics: Sequence[Metric]) -> pd.DataFrame:
    """Format the differences. A gain is bold if its rounded interval excludes 0."""
    cells = {}
    for metric in metrics:
        column = []
        rows = table.reindex(columns=[metric.name + suffix for suffix in _DIFFERENCE_SUFFIXES])
        for values in rows.to_numpy():
            text, *bounds = (metric.format(value, "+") for value in values)
            _, low, high = values.round(metric.digits)
            is_gain = high < 0 if metric.better == "lower" else low > 0
            text = f"**{text}**" if is_gain else text
            text += "" if np.isnan(low) else " [{}, {}]".format(*bounds)
            # Both rows have the same result, such as the flow if only the pose is changed.
            is_same = values[0] == 0 and not np.nan_to_num(values).any()
            column.append("0" if is_same else text)
        cells[metric.title, f"({metric.unit})"] = column
    return pd.DataFrame(cells, index=table.index)


def _format_action_cells(table: pd.DataFrame) -> pd.DataFrame:
    """Format the table by action. Only the mean over actions gets its interval."""
    cells = table.drop(columns=["low", "high"]).astype(object)
    for name, rows in table.groupby("metric", sort=False):
        metric = METRICS_BY_NAME[name]
        cells.loc[rows.index, "metric"] = metric.heading
        for column in cells.columns.drop(["method", "metric", "when"]):
            numbers = rows[[column, "low", "high"]]
            if column != _OVER_ACTIONS:
                numbers = numbers.assign(low=np.nan, high=np.nan)
            is_best = _find_best(rows[column], metric)
            cells.loc[rows.index, column] = _format_means(numbers, metric, is_best)
    return cells


def _find_best(means: pd.Series, metric: Metric) -> pd.Series:
    """Mark the best of several means, as they are printed."""
    rounded = means.round(metric.digits)
    best = rounded.min() if metric.better == "lower" else rounded.max()
    return (rounded == best) & (rounded.count() > 1)


def _format_means(rows: pd.DataFrame, metric: Metric, is_bold: pd.Series) -> list[str]:
    """Format rows of (mean, low, high) as cells."""
    cells = []
    for (mean, low, high), bold in zip(rows.to_numpy(), is_bold, strict=True):
        text = metric.format(mean)
        text = f"**{text}**" if bold else text
        cells.append(text + ("" if np.isnan(low) else f" ± {(high - low) / 2:.{metric.digits}f}"))
    return cells


def _format_markdown(texts: pd.DataFrame, numbers: pd.DataFrame) -> str:
    """Join the columns, with each heading in one line."""
    numbers = numbers.set_axis([" ".join(lines) for lines in numbers.columns], axis="columns")
    return format_markdown_table(texts.join(numbers), texts.shape[1])
