"""table.md and table.tex: the means of the main metrics, and the paired differences."""

import textwrap
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np
import pandas as pd

from flowpose import __version__
from flowpose.arrays import File
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.metrics.sequence import WITHOUT_TRUTH, select_main_metrics
from flowpose.evaluation.tables.columns import (
    ABOUT_PARTIAL_DIFFERENCES,
    ABOUT_PARTIAL_MEANS,
    PARTIAL,
    Column,
    explain_partial,
    format_means,
    list_counts,
    name_sequences,
    state_counts,
)
from flowpose.evaluation.tables.csv_tables import PARTS
from flowpose.evaluation.tables.latex import format_latex_table
from flowpose.evaluation.tables.study import (
    MIN_SEQUENCES,
    TRUTH,
    MethodRow,
    StudyDescription,
    find_varied,
)
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import format_markdown_table, name_missing

# Markdown is also read in a terminal. The columns of a wider table continue in a block below.
_MAX_LINE_LENGTH = 120
_TEXT_WIDTH = 100
_ABOUT_POOLED = (
    "Means over all frames of {}, as the authors' code prints them: a longer sequence counts more. "
    "Their protocol divides the EPE by 32 joints, so the standard EPE is about twice as large."
)
_NO_BASELINE = "n/a"
_MAX_MISFITS = 10


@dataclass(frozen=True)
class TextTable:
    """A table whose cells are formatted.

    Attributes:
        kind: The end of its label in LaTeX.
        title: Its heading in Markdown.
        texts: The columns that name each row.
        numbers: The other columns.
        about_bold: The end of the caption in LaTeX. Markdown has no bold numbers.
    """

    kind: str
    title: str
    texts: pd.DataFrame
    numbers: Sequence[Column]
    caption: str
    about_bold: str = "The best result is bold."

    @property
    def cells(self) -> pd.DataFrame:
        """The numbers as they are shown. Each line of the headings is a level of the columns."""
        return pd.DataFrame(state_counts(self.numbers))

    def to_markdown(self) -> str:
        """Format a section, with as few blocks of columns as fit a terminal."""
        for n_blocks in range(1, len(self.numbers) + 1):
            parts = np.array_split(range(len(self.numbers)), n_blocks)
            blocks = [self._format_block(columns.tolist()) for columns in parts]
            if max(block.index("\n") for block in blocks) <= _MAX_LINE_LENGTH:
                break
        caption = textwrap.fill(self.caption, _TEXT_WIDTH, break_on_hyphens=False)
        return "\n\n".join([f"# {self.title}", *blocks, caption])

    def _format_block(self, columns: Sequence[int]) -> str:
        """Format some columns. Their units get a row of their own, which keeps them narrow."""
        numbers = self.cells.iloc[:, columns].map(lambda x: x.replace("**", ""))
        titles, *units = zip(*numbers.columns, strict=True)
        rows = [[""] * self.texts.shape[1] + list(line) for line in units]
        rows += np.hstack([self.texts, numbers]).tolist()
        cells = pd.DataFrame(rows, columns=[*self.texts, *titles])
        return format_markdown_table(cells, self.texts.shape[1])


def write_text_tables(
    study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame, markdown: File, latex: File
) -> None:
    """Write table.md and table.tex, from the results of `read_means` and `build_summary`."""
    metrics = select_main_metrics(list(means), study.metrics)
    tables = _tabulate_means(study, means, summary, metrics)
    if study.compared:
        tables.append(_tabulate_differences(study, summary, metrics))
    write_tables(study, tables, markdown, latex)


def write_main_table(
    study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame, markdown: File
) -> None:
    """Write the means of table.md, without the rows that are compared with another method.

    If they are at least half of the methods, as in an ablation, the study is about them. They stay.
    The control without training always stays, because a finetuned flow means little without it.
    """
    methods = {row.name for row in study.compared}
    controls = [
        row.name
        for row in study.compared
        if row.compared_with in methods and row.settings.get("finetuning.max_steps") != 0
    ]
    is_ablation = 2 * len(controls) >= len(methods)
    main = summary if is_ablation else summary[~summary["method"].isin(controls)]
    tables = _tabulate_means(study, means, main, select_main_metrics(list(means), study.metrics))
    _write_markdown(study, [table.to_markdown() for table in tables], markdown)


def _tabulate_means(
    study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame, metrics: Sequence[Metric]
) -> list[TextTable]:
    texts = _name_rows(study, [study.methods[name] for name in summary["method"]])
    if len(set(summary["precision"]) - {""}) > 1:
        texts["precision"] = list(summary["precision"])
    numbers = [format_means(summary, metric, metric.name) for metric in metrics]
    about_partial = explain_partial(numbers, ABOUT_PARTIAL_MEANS)
    # The caption describes only the sequences that are in the table.
    has_value = means[[metric.name for metric in metrics]].notna().any(axis=1)
    shown = means[has_value.groupby("sequence").transform("any")]
    sentences = [
        *_describe_frames(study, shown, numbers),
        *_explain_cycles(summary),
        *about_partial,
        *_describe_errors(study, shown, metrics),
        *_describe_precisions(study, summary),
    ]
    title = f"Main errors of {study.dataset}"
    tables = [TextTable("means", title, texts, numbers, " ".join(sentences))]
    if any(metric.name == "epe_reference" for metric in metrics):
        precise = [replace(metric, digits=max(2, metric.digits)) for metric in metrics]
        numbers = [format_means(summary, metric, f"{metric.name}_pooled") for metric in precise]
        caption = " ".join([_ABOUT_POOLED.format(name_sequences(numbers)), *about_partial])
        title = "Errors as the authors' code prints them"
        tables.append(TextTable("pooled", title, texts, numbers, caption))
    return tables


def write_tables(
    study: StudyDescription, tables: Sequence[TextTable], markdown: File, latex: File
) -> None:
    """Write tables as Markdown and LaTeX. Both files say if inputs are missing or do not fit."""
    sections = [table.to_markdown() for table in tables]
    sections.append("sequences.csv has each sequence and all metrics.")
    _write_markdown(study, sections, markdown)
    notice = f"{name_missing(study.missing)}. " if study.missing else ""
    if study.misfits:
        notice += "WARNING: some inputs do not fit their video; see table.md. "
    floats = [f"% {notice}Written by flowpose {__version__}. It needs the package booktabs."]
    for table in tables:
        label = f"tab:{study.dataset}-{table.kind}".lower().replace(" ", "-")
        caption = f"{notice}{table.caption} {table.about_bold}".strip()
        floats.append(format_latex_table(table.texts, table.cells, caption, label))
    write_text(latex, "\n".join(floats))


def _write_markdown(study: StudyDescription, sections: list[str], path: File) -> None:
    missing = [f"**{name_missing(study.missing)}**"] if study.missing else []
    sections = [*missing, *sections, *study.misfits[:_MAX_MISFITS]]
    if (n_more := len(study.misfits) - _MAX_MISFITS) > 0:
        sections.append(f"The logs have {n_more} more such warnings.")
    write_text(path, "\n\n".join(sections) + "\n")


def _name_rows(study: StudyDescription, rows: Sequence[MethodRow]) -> pd.DataFrame:
    """Make the columns that name each row.

    They show its label, the parts that differ between rows with the same label, and the settings
    that a grid sweeps.
    """
    by_label = defaultdict(list)
    for row in rows:
        by_label[row.label].append({"algorithm": row.algorithm, **row.parts})
    varied = [key for parts in by_label.values() for key in find_varied(parts)]
    keys = [key for key in ("algorithm", *PARTS, *varied) if key in varied]
    if not any("crop_flow" in row.choices for row in rows):
        keys = [key for key in keys if key != "crop_flow"]
    values = [{"method": row.label, **vars(row), **row.parts, **row.settings} for row in rows]
    shown = "method", *keys, *study.find_sweeps()
    columns = {key: [str(item.get(key, "")) for item in values] for key in shown}
    return pd.DataFrame(columns).rename(columns=lambda key: key.removeprefix("refinement."))


def _tabulate_differences(
    study: StudyDescription, summary: pd.DataFrame, metrics: Sequence[Metric]
) -> TextTable:
    texts = pd.DataFrame(
        {"method": row.name, "compared with": study.name_baseline(row)} for row in study.compared
    )
    rows = summary.set_index("method").loc[texts["method"]]
    numbers = [_format_differences(rows, metric) for metric in metrics]
    sequences, counts = name_sequences(numbers), list_counts(numbers)
    sentences = [
        f"Each method minus the row that it is compared with, in {sequences} of {study.dataset}."
    ]
    about_bold = ""
    if max(counts, default=0) >= MIN_SEQUENCES:
        sentences.append("The brackets have the 95 % interval of the mean over these sequences.")
        about_bold = "A gain is bold if its interval does not contain 0."
    if min(counts, default=0) < MIN_SEQUENCES:
        sentences.append(f"A 95 % interval needs at least {MIN_SEQUENCES} sequences.")
    sentences += explain_partial(numbers, ABOUT_PARTIAL_DIFFERENCES)
    if any(_NO_BASELINE in column.cells for column in numbers):
        sentences.append(f"{_NO_BASELINE}: the other row has no values to compare with.")
    caption = " ".join(sentences)
    return TextTable("differences", "Paired differences", texts, numbers, caption, about_bold)


def _format_differences(summary: pd.DataFrame, metric: Metric) -> Column:
    """Format a column of differences. A cell is only empty if its own row lacks the metric."""
    ends = "", "_low", "_high", "_partial"
    rows = summary[[f"{metric.name}_difference{end}" for end in ends]].itertuples(index=False)
    cells = [
        _format_difference(metric, *row) or _NO_BASELINE * has_mean
        for row, has_mean in zip(rows, summary[metric.name].notna(), strict=True)
    ]
    counts = summary[f"{metric.name}_difference_n_sequences"]
    return Column((metric.title, f"({metric.unit})"), cells, list(counts))


def _format_difference(
    metric: Metric, mean: float, low: float, high: float, is_partial: bool
) -> str:
    """Format a difference with its interval.

    A gain is bold if it is not partial and its rounded interval excludes 0.
    """
    mark = PARTIAL * is_partial
    # Both rows have the same result, such as the pose if only the flow is changed.
    if mean == 0 and not high > low:
        return f"0{mark}"
    text = metric.format(mean, "+") + mark
    if np.isnan(low):
        return text
    if round(-high if metric.better == "lower" else low, metric.digits) > 0 and not is_partial:
        text = f"**{text}**"
    return f"{text} [{metric.format(low, '+')}, {metric.format(high, '+')}]"


def _describe_frames(
    study: StudyDescription, means: pd.DataFrame, columns: Sequence[Column]
) -> Iterator[str]:
    """Say what the means are over, and what they leave out."""
    totals = means[["n_frames", "n_scored", "n_interpolated"]].groupby("method").sum()
    n_frames, n_shown = totals["n_frames"].max(), len(means.index.unique("sequence"))
    frames = f"{n_frames}" if list_counts(columns) == {n_shown} else f"up to {n_frames}"
    yield f"Means over {name_sequences(columns)} of {study.dataset}, with {frames} frames in total."
    totals = totals[totals["n_frames"] == n_frames]
    if totals["n_scored"].any() and totals["n_scored"].min() < n_frames:
        yield f"The 3D pose is scored in {_format_range(totals['n_scored'])} of them."
    if (interpolated := totals["n_interpolated"]).any():
        yield f"The initial estimate is not usable in {_format_range(interpolated)} of them."
    if len(empty := means[~means["has_person"]].index.unique("sequence")):
        yield f"Nobody was found in {', '.join(empty)}."
    if study.left_out:
        yield f"The table leaves out {', '.join(study.left_out)}."
    if n_others := len(study.sequences) - n_shown:
        yield f"These metrics have no value in {n_others} other sequence{'s' * (n_others > 1)}."


def _explain_cycles(summary: pd.DataFrame) -> Iterator[str]:
    """Say why two rows of the paper's method have the same errors of the pose."""
    rows = summary[(summary["algorithm"] == "paper") & summary["cycles"].isin([1, 2])]
    alike = rows.groupby([part for part in PARTS if part != "cycles"], dropna=False)
    if (alike["cycles"].nunique() == 2).any():
        yield "The paper's second cycle only finetunes the flow, so it has the pose of the first."


def _describe_errors(
    study: StudyDescription, means: pd.DataFrame, metrics: Sequence[Metric]
) -> Iterator[str]:
    """Say what the errors depend on, including the parts that do not vary."""
    parts = [row.parts for row in study.methods.values()]
    varied = find_varied(parts)
    same = {key: name for item in parts for key, name in item.items() if key not in varied}
    if same:
        yield f"Parts that do not vary: {', '.join(f'{key} {same[key]}' for key in same)}."
    for column, sentence in {
        "n_joints": "3D errors are over {} joints.",
        "rate_hz": "The frame rate is {} Hz.",
        "width_px": "The frames are {} px wide, but errors are in px of the video.",
    }.items():
        if means[column].count():
            yield sentence.format(_format_range(means[column]))
    if "epe_px" in means and any(row.algorithm == TRUTH for row in study.methods.values()):
        yield "Even the true flow has an error at the joints, as joints are hidden and limbs turn."
    if all(metric.name in WITHOUT_TRUTH for metric in metrics):
        yield "Without ground truth, the metrics say only how plausible the poses are."
    if study.note:
        yield study.note


def _describe_precisions(study: StudyDescription, summary: pd.DataFrame) -> Iterator[str]:
    """Say in which precision the networks ran, and where their settings ask for another one."""
    ran = summary.set_index("method")["precision"]
    ran = ran[ran != ""]
    if ran.nunique() == 1:
        yield f"The flow networks ran in {ran.iloc[0]}."
    if any(" and " in names for names in ran):
        yield "The sequences of a row ran in different precisions; sequences.csv lists them."
    by_flow = defaultdict(set)
    for name, precision in ran.items():
        row = study.methods[str(name)]
        asked = row.settings.get(f"{row.final_flow_part}.precision", "auto")
        if asked != "auto":
            by_flow[row.parts[row.final_flow_part], asked].update(precision.split(" and "))
    for (flow, asked), precisions in by_flow.items():
        if others := " and ".join(sorted(precisions - {asked})):
            ran_in = "partly ran in" if asked in precisions else "ran in"
            yield f"The flow {flow} {ran_in} {others}, although its settings ask for {asked}."


def _format_range(values: pd.Series) -> str:
    """Format numbers as "12.5 to 30", or as "30" if all are equal."""
    ends = (f"{value:.1f}".removesuffix(".0") for value in (values.min(), values.max()))
    return " to ".join(dict.fromkeys(ends))
