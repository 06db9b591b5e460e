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

# The main metrics, unless the key `metrics` has others. Those without values are left out.
_WITH_TRUTH = (
    "mpjpe_mm",
    "pa_mpjpe_mm",
    "accel_mm",
    "epe_px",
    "epe_person_px",
    "epe_background_px",
    "network_epe_person_px",
)
# The main metrics if none of those has a value.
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
# These columns of a table of variants are only for `write_ablation_table`.
_FOR_DISPLAY = ["label", "baseline", "min_width_px", "max_width_px"]


@dataclass(frozen=True)
class Variant:
    """A variant of the method: one row of an ablation table.

    Attributes:
        compared_with: The name of the variant that is its baseline, or None.
        cycle: The number of the cycle whose pose and flow are evaluated.
        files: The files of each sequence. Their `flows` begin with cycle 0 and end with this cycle.
            A control without flow has none.
        label: What Markdown and LaTeX call it, beside its method, network and estimator. None marks
            a first estimate, which they show in the columns "before" of other rows.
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
        for k, label in enumerate(labels if last else [""])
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
        variants: The rows. All have the same sequences.

    Returns:
        A row for each variant. Each metric has the columns `<name>` and `<name>_difference`, and
        for both the bounds of the confidence interval over the sequences: `_low` and `_high`.
        `<name>_before` is the mean of the variant's own first estimate.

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
            "min_width_px": own["width_px"].min(),
            "max_width_px": own["width_px"].max(),
        }
        samples = {_MEAN_SUFFIXES: own}
        if variant.compared_with:
            samples[_DIFFERENCE_SUFFIXES] = own - means[variant.compared_with]
        for name, (suffixes, sample) in product(shown, samples.items()):
            row[f"{name}_before"] = own[f"{name}_before"].mean()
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

    LaTeX gets two tables of the main metrics: their means before and after, and their differences.
    The Markdown begins with the same.

    Args:
        table: The result of `build_ablation_table`.
        paths: The CSV, the Markdown and the LaTeX file to write.
        title: The first word of the heading and of the LaTeX labels.
        note: What a reader has to know about the means. It is added to their caption.
        metrics: The names of the main metrics. None chooses them.
    """
    csv, markdown, latex = paths
    write_csv(table.drop(columns=_FOR_DISPLAY), csv)
    main = _select_main(list(table), metrics)
    others = [metric for metric in METRICS if metric.name in table and metric not in main]
    table = table[table["label"].notna()]
    captions = _write_captions(table, dataset, main, note)
    paragraphs, further_tables = [f"# {title} of {dataset}"], ["## Further metrics"]
    latex_tables = [f"% Written by flowpose {__version__}. It needs the package booktabs."]
    for kind, rows, format_cells in (
        ("means", table, _format_before_and_after),
        ("differences", table[table["baseline"].notna()], _format_differences),
    ):
        if rows.empty:
            continue
        texts, cells = _select_texts(rows, kind), format_cells(rows, main)
        paragraphs += [_format_markdown(texts, cells), captions[kind]]
        if others:
            further_tables.append(_format_markdown(texts, format_cells(rows, others)))
        label = f"tab:{title.lower()}-{kind}"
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
    main = [metric.name for metric in _select_main(list(table["metric"]), metrics)]
    cells = cells[table["metric"].isin(main)]
    numbers = cells.drop(columns=labels)
    numbers.columns = pd.MultiIndex.from_arrays([numbers.columns])
    write_text(latex, format_latex_table(cells[labels], numbers, caption, "tab:by-action"))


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
        before = {**metrics.poses[0], **metrics.flows[0]}
        after = {**metrics.poses[metrics.pose_index(variant.cycle)], **metrics.flows[-1]}
        for name in METRICS_BY_NAME:
            row |= {f"{name}_before": before[name].mean(), name: after[name].mean()}
        rows.append(row)
    return pd.DataFrame(rows, index=list(variant.files))


def _name_baselines(variants: Sequence[Variant]) -> dict[str, str]:
    """Say what each variant is called in the column "compared with"."""
    shown = [item for item in variants if item.label is not None]
    names = {item.name: "first estimate" for item in variants}
    names |= {item.name: item.label or item.name for item in shown}
    return names | {item.name: item.label or item.method for item in shown[:1]}


def _select_main(available: Sequence[str], chosen: Sequence[str] | None) -> list[Metric]:
    """Select the first of these that has any values: the user's metrics, or ours."""
    for names in (chosen or (), _WITH_TRUTH, WITHOUT_TRUTH, METRICS_BY_NAME):
        if main := [METRICS_BY_NAME[name] for name in names if name in available]:
            break
    return main


def _write_captions(
    table: pd.DataFrame, dataset: str, main: Sequence[Metric], note: str
) -> dict[str, str]:
    """Write the captions of the "means" and of the "differences"."""
    n_sequences, n_frames = table[["n_sequences", "n_frames"]].iloc[0]
    source = f"{dataset} ({n_sequences} sequence{'s' * int(n_sequences > 1)}, {n_frames} frames)"
    when = ", before and after the method" if table["cycle"].any() else ""
    means = [f"Means on {source}{when}."]
    differences = [f"Mean differences on {source}."]
    if n_sequences >= _MIN_SEQUENCES:
        means.append("± is half the width of the 95 % interval over the sequences.")
        differences.append("A difference is bold if its 95 % interval does not contain 0.")
    if len(table) > 1:
        means.append("The best result is bold.")
    if any(metric.unit == "px" for metric in main):
        widths = dict.fromkeys([table["min_width_px"].min(), table["max_width_px"].max()])
        size = f"The frames are {' to '.join(f'{px:.0f}' for px in widths)} px wide."
        means.append(size)
        differences.append(size)
    if all(metric.name in WITHOUT_TRUTH for metric in main):
        means.append("Without ground truth, the metrics say only how plausible the poses are.")
    return {"means": " ".join([*means, note]).strip(), "differences": " ".join(differences)}


def _select_texts(table: pd.DataFrame, kind: str) -> pd.DataFrame:
    """Select the columns that name each row, unless they are empty."""
    names = ["method", "label", "network", "estimator"]
    if kind == "differences":
        # These cells are wide. The table of means has what is the same in all rows.
        names = [name for name in names if len(set(table[name]) - {""}) > 1 or name == "label"]
        names.append("baseline")
    texts = table[[name for name in names if table[name].any()]]
    return texts.rename(columns={"label": "variant", "baseline": "compared with"})


def _format_before_and_after(table: pd.DataFrame, metrics: Sequence[Metric]) -> pd.DataFrame:
    """Format the means. A row of cycle 0 has only the mean before."""
    cells: dict[tuple[str, ...], list[str]] = {}
    for metric in metrics:
        heading: tuple[str, ...] = metric.title, f"({metric.unit})"
        means = table[[metric.name + suffix for suffix in _MEAN_SUFFIXES]]
        if table["cycle"].any():
            before = table[f"{metric.name}_before"]
            cells[*heading, "before"] = [_format_number(value, metric) for value in before]
            means.loc[table["cycle"] == 0] = np.nan
            heading += ("after",)
        cells[heading] = _format_means(means.to_numpy(), metric)
    return pd.DataFrame(cells, index=table.index)


def _format_differences(table: pd.DataFrame, metrics: Sequence[Metric]) -> pd.DataFrame:
    """Format the differences, in bold if their rounded interval excludes 0."""
    cells = {}
    for metric in metrics:
        column = []
        rows = table.reindex(columns=[metric.name + suffix for suffix in _DIFFERENCE_SUFFIXES])
        for values in rows.to_numpy():
            text, *bounds = (_format_number(value, metric, "+") for value in values)
            _, low, high = values.round(metric.digits)
            text = f"**{text}**" if low > 0 or high < 0 else text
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
            cells.loc[rows.index, column] = _format_means(numbers.to_numpy(), metric)
    return cells


def _format_means(rows: Float[np.ndarray, "n 3"], metric: Metric) -> list[str]:
    """Format rows of (mean, low, high) as cells. Of several means, the best is bold."""
    rounded = pd.Series(rows[:, 0]).round(metric.digits)
    best = rounded.min() if metric.better == "lower" else rounded.max()
    cells = []
    for (mean, low, high), is_best in zip(rows, rounded == best, strict=True):
        text = _format_number(mean, metric)
        text = f"**{text}**" if is_best and len(rows) > 1 else text
        cells.append(text + ("" if np.isnan(low) else f" ± {(high - low) / 2:.{metric.digits}f}"))
    return cells


def _format_number(value: float, metric: Metric, sign: str = "") -> str:
    """Round a value to the digits of its metric. NaN becomes an empty text."""
    return "" if np.isnan(value) else f"{value:{sign}z.{metric.digits}f}".replace("-", "−")


def _format_markdown(texts: pd.DataFrame, numbers: pd.DataFrame) -> str:
    """Join the columns, with each heading in one line."""
    numbers = numbers.set_axis([" ".join(lines) for lines in numbers.columns], axis="columns")
    return format_markdown_table(texts.join(numbers), texts.shape[1])
