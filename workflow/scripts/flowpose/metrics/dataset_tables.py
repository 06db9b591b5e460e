"""The tables of a data set, and that of all data sets."""

import logging
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd

from flowpose.arrays import File
from flowpose.datasets.h36m_names import ACTIVITIES, get_activity
from flowpose.errors import InputError
from flowpose.metrics.main_errors import (
    WITHOUT_FLOW,
    format_authors_numbers,
    format_main_errors,
    select_main_metrics,
)
from flowpose.metrics.sequence import FILTER, TRUE_FLOW, MetricFiles, group_metric_files
from flowpose.metrics.sequence_table import build_table, join_methods, join_tables
from flowpose.metrics.summary_tables import (
    Variant,
    build_ablation_table,
    build_action_table,
    list_cycles,
    list_variants,
    write_ablation_table,
    write_action_table,
)
from flowpose.storage.atomic import write_text
from flowpose.storage.tables import mark_incomplete, read_missing, write_csv

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class TableContents:
    """What the tables of a data set show, apart from the scores.

    Attributes:
        methods: The number of cycles of each method, by the name that `name_method` gives it.
        sequences: The names of the sequences that have scores.
        missing: Why each sequence that should have scores has none. Each table names them first.
        left_out: Why other sequences do not belong to the experiment.
        recordings: The subject and the action of the sequences that have them.
        published: If the paper's experiment is reproduced, its numbers as far as they are known;
            see `format_authors_numbers`. Otherwise, it is empty.
        note: What a reader has to know about the errors.
        names: The names of each method's `network` and `estimator`.
        controls: The methods that have a control without flow.
        with_true_flow: The sequences that have a true flow.
        metrics: The main metrics. None chooses them.
    """

    dataset: str
    methods: Mapping[str, int]
    sequences: Sequence[str]
    missing: Mapping[str, str] = field(default_factory=dict)
    left_out: Mapping[str, str] = field(default_factory=dict)
    recordings: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    published: Mapping[str, Sequence[float] | None] = field(default_factory=dict)
    note: str = ""
    names: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    controls: Sequence[str] = ()
    with_true_flow: Sequence[str] = ()
    metrics: Sequence[str] | None = None


def make_tables(
    contents: TableContents,
    poses: Sequence[File],
    flows: Sequence[File],
    paths: Sequence[File],
    controls: Sequence[File] = (),
) -> None:
    """Write the means of each sequence, of the data set, and perhaps of each action.

    Args:
        poses: The pose_scores.h5 of all methods and sequences; see `group_metric_files`.
        flows: Their flow_scores_k.h5.
        paths: table.csv and table.md; summary.csv, .md and .tex; and for Human3.6M by_action.csv,
            .md and .tex.
        controls: The pose_scores.h5 of the controls, in the same order as `poses`.

    Raises:
        InputError: There are no sequences, or a file is missing or damaged.
    """
    (csv, markdown), summary, by_action = (
        [path for path in paths if Path(path).stem == name]
        for name in ("table", "summary", "by_action")
    )
    dataset = contents.dataset
    by_method = group_metric_files(contents.methods, contents.sequences, poses, flows)
    tabulate = partial(
        build_table,
        dataset,
        left_out={**contents.left_out, **contents.missing},
        recordings=contents.recordings,
    )
    tables, summaries, control_files = {}, [], iter(controls)
    for method, files in by_method.items():
        names = contents.names.get(method, {})
        tables[method] = tabulate(files)
        rows = list_cycles(method, files, **names)
        estimator, comparisons = names.get("estimator", ""), {}
        if method in contents.controls:
            control = {name: MetricFiles(next(control_files), []) for name in files}
            comparisons[f"{method}, {WITHOUT_FLOW}"] = Variant(
                WITHOUT_FLOW, method, "cycle 1", 1, control, WITHOUT_FLOW, estimator=estimator
            )
        # All methods have the same first estimate.
        if method == list(by_method)[-1]:
            comparisons |= _list_baselines(files, estimator, contents.with_true_flow)
        for name, row in comparisons.items():
            tables[name] = tabulate(row.files).query(f"cycle == {row.cycle}")
        summaries.append(build_ablation_table([*rows, *comparisons.values()]))
    table, cycles = join_methods(tables), pd.concat(summaries, ignore_index=True)
    write_csv(table, csv)
    write_text(markdown, _format_page(table, cycles, contents))
    write_ablation_table(cycles, dataset, summary, "Summary", contents.note, contents.metrics)
    if by_action:
        activities = {
            name: get_activity(contents.recordings[name][1]) for name in contents.sequences
        }
        actions = [build_action_table(*item, activities, ACTIVITIES) for item in by_method.items()]
        table = pd.concat(actions, ignore_index=True)
        write_action_table(table, dataset, by_action, contents.metrics)
    mark_incomplete(paths, contents.missing)


def _list_baselines(
    files: Mapping[str, MetricFiles], estimator: str, with_true_flow: Sequence[str]
) -> dict[str, Variant]:
    """List the rows that need no job of their own: the Gaussian filter, and the true flow."""
    rows = {}
    # With `cycles: 0`, there is no refinement to compare the filter with.
    if len(next(iter(files.values())).flows) > 1:
        smoothed = {name: MetricFiles(item.poses, [], FILTER) for name, item in files.items()}
        rows[FILTER] = Variant(FILTER, FILTER, "cycle 0", 1, smoothed, estimator=estimator)
    if with_true_flow:
        true = {
            name: MetricFiles(files[name].poses, files[name].flows[:1], TRUE_FLOW)
            for name in with_true_flow
        }
        rows[TRUE_FLOW] = Variant(TRUE_FLOW, TRUE_FLOW, None, 0, true)
    return rows


def _format_page(table: pd.DataFrame, summary: pd.DataFrame, contents: TableContents) -> str:
    """Format table.md. The authors' EPE and the standard one are never shown together."""
    sections, available = [], set(table)
    if contents.published and "epe_reference" in available:
        sections.append(format_authors_numbers(summary, contents.published))
        available -= {"epe_px", "epe_reference"}
    note = " ".join(filter(None, [summary["conditions"].iloc[0], contents.note]))
    metrics = select_main_metrics(available, contents.metrics)
    sections.append(format_main_errors(table, metrics, note))
    sections.append("table.csv has each sequence and all metrics. summary.md has their means.\n")
    return "\n".join(sections)


def make_ablation_tables(
    contents: TableContents,
    rows: Sequence[Mapping[str, Any]],
    poses: Sequence[File],
    flows: Sequence[File],
    paths: Sequence[File],
) -> None:
    """Write the means of an ablation's variants and their differences, as CSV, Markdown and LaTeX.

    `list_variants` describes `rows`, `poses` and `flows`.

    Raises:
        InputError: A file is missing or damaged, or no metric has a value.
    """
    table = build_ablation_table(list_variants(rows, contents.sequences, poses, flows))
    write_ablation_table(
        table, contents.dataset, paths, "Ablation", contents.note, contents.metrics
    )
    mark_incomplete(paths, contents.missing)


def copy_tables(sources: Sequence[File], paths: Sequence[File]) -> None:
    """Copy tables, so that no reader sees half of one."""
    for source, path in zip(sources, paths, strict=True):
        write_text(path, Path(source).read_text(encoding="utf-8"))


def join_runs(table: File, others: Sequence[File], paths: Sequence[File]) -> None:
    """Join the table.csv of several data sets, as CSV, and list their main errors in Markdown.

    Each table is in a folder with the name of its data set. If one of the `others` cannot be read,
    it is left out with a warning.
    """
    sources = [table]
    for path in others:
        try:
            join_tables([path])
            sources.append(path)
        except InputError as error:
            _log.warning("left out of all_runs: %s", error)
    sources.sort(key=lambda path: Path(path).parent.name)
    csv, markdown = paths
    joined = join_tables(sources)
    write_csv(joined, csv)
    tables = (rows.dropna(axis=1, how="all") for _, rows in joined.groupby("dataset", sort=False))
    sections = (format_main_errors(rows, select_main_metrics(set(rows), None)) for rows in tables)
    write_text(markdown, "\n".join(sections))
    missing = [
        f"{Path(path).parent.name}/{name}" for path in sources for name in read_missing(path)
    ]
    mark_incomplete(paths, missing)
