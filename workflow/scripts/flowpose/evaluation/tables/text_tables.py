"""The result tables of an experiment for human readers: table.md, main_table.md and table.tex.

The tables show each method's mean errors, and how they differ from those of the method that it is
compared with. The captions are generated, too: they say which videos the means cover, and with
which settings the methods ran.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import product

import numpy as np
import pandas as pd

from flowpose._utils.messages import name_some
from flowpose.errors import format_count
from flowpose.evaluation.metrics.metric import Metric
from flowpose.evaluation.metrics.sequence import (
    METRICS_BY_NAME,
    REFERENCE_METRICS,
    WITHOUT_TRUTH,
    select_main_metrics,
)
from flowpose.evaluation.tables.columns import (
    ABOUT_PARTIAL_DIFFERENCES,
    ABOUT_PARTIAL_MEANS,
    PARTIAL,
    Column,
    explain_partial,
    format_means,
    list_counts,
    mark_differences,
    name_sequences,
    state_counts,
)
from flowpose.evaluation.tables.controls import DRAWN
from flowpose.evaluation.tables.csv_tables import PARTS
from flowpose.evaluation.tables.study import (
    MIN_SEQUENCES,
    TRUTH,
    MethodRow,
    StudyDescription,
    find_varied,
)
from flowpose.io.storage.tables import (
    escape_markdown,
    format_markdown_paragraph,
    format_markdown_table,
)

# Markdown is also read in a terminal. The columns of a wider table continue in a block below.
_MAX_LINE_LENGTH = 120
_ABOUT_POOLED = "Each value is the mean over all frames of {}, so a longer sequence counts more."
_ABOUT_PROTOCOL = {
    "mpjpe_reference": (
        "The authors' protocol scores the joints in the estimator's own axes, so a method that "
        "turns the pose has no such MPJPE."
    ),
    "epe_reference": (
        "The authors' protocol always divides the summed EPE by 32 joints; the standard EPE is "
        "about twice as large."
    ),
}
_NO_BASELINE = "n/a"
_MAX_WARNINGS = 10
_SIDES = {"r_": "right", "l_": "left"}
_IRREGULAR_PLURALS = {
    "foot": "feet",
    "pinky": "pinkies",
    "index": "index fingers",
    "foot_index": "foot tips",
    "eye_inner": "inner eye corners",
    "eye_outer": "outer eye corners",
}


@dataclass(frozen=True)
class TextTable:
    """A result table whose cells are already text, ready to be written as Markdown or LaTeX.

    Attributes:
        title: The section heading above the table in Markdown.
        texts: The left-aligned columns that name each row.
        numbers: The right-aligned columns with the formatted values.
        caption: The explanatory text that accompanies the table.
    """

    title: str
    texts: pd.DataFrame
    numbers: Sequence[Column]
    caption: str

    @property
    def cells(self) -> pd.DataFrame:
        """The table's numeric columns, as a DataFrame of formatted strings.

        If the means in the table cover different numbers of videos, the headings and cells state
        these numbers, as in "n = 5". The columns have a MultiIndex with one level per line of the
        heading, such as title and unit.
        """
        return pd.DataFrame(state_counts(self.numbers))

    def to_markdown(self) -> str:
        """Format the table as a Markdown section with its title and caption.

        A table that is wider than 120 characters is split into as few blocks of columns as
        possible, so that it stays readable in a terminal.
        """
        for n_blocks in range(1, len(self.numbers) + 1):
            parts = np.array_split(range(len(self.numbers)), n_blocks)
            blocks = [self._format_block(columns.tolist()) for columns in parts]
            if max(block.index("\n") for block in blocks) <= _MAX_LINE_LENGTH:
                break
        caption = format_markdown_paragraph(self.caption)
        return "\n\n".join([f"# {escape_markdown(self.title)}", *blocks, caption])

    def _format_block(self, columns: Sequence[int]) -> str:
        """Format the row names and the numeric columns with these indices as one Markdown table.

        The units get a row of their own, which keeps the columns narrow. That row has a name, or it
        would look like one of the progress bars above the printed table.
        """
        numbers = self.cells.iloc[:, columns]
        titles, *units = zip(*numbers.columns, strict=True)
        rows = [[""] * self.texts.shape[1] + list(line) for line in units]
        if rows:
            rows[0][0] = "unit"
        rows += np.hstack([self.texts, numbers]).tolist()
        cells = pd.DataFrame(rows, columns=[*self.texts, *titles])
        return format_markdown_table(cells, self.texts.shape[1])


def format_all_tables(study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame) -> str:
    """Format an experiment's result tables as Markdown, for table.md.

    One table has each method's mean errors. Another has the paired differences: a method's errors
    minus those of the method that it is compared with, on the same videos.

    Args:
        study: The description of the experiment, with its methods and videos.
        means: The mean of each metric for each method and video, from `read_means`.
        summary: Each method's statistics over the videos, from `build_summary`.
    """
    metrics = select_main_metrics(list(means), study.metrics)
    tables = _tabulate_means(study, means, summary, metrics)
    if study.compared:
        tables.append(_tabulate_differences(study, study.compared, means, summary, metrics))
    return join_tables(study, tables)


def format_main_table(study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame) -> str:
    """Format a short Markdown table of the methods' mean errors, to print during or after a run.

    To keep the table short, most controls are left out. A researcher's own variants of a method get
    a second table, with their paired differences from that method.

    Args:
        study: The description of the experiment, with its methods and videos.
        means: The mean of each metric for each method and video, from `read_means`.
        summary: Each method's statistics over the videos, from `build_summary`.
    """
    metrics = select_main_metrics(list(means), study.metrics)
    tables = _tabulate_means(study, means, _select_main_rows(study, summary, metrics), metrics)
    if own := _list_own_variants(study):
        tables.append(_tabulate_differences(study, own, means, summary, metrics))
    return _join_markdown(study, [table.to_markdown() for table in tables])


def tabulate_main_means(
    study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame
) -> list[TextTable]:
    """Build the tables of the mean errors of `format_main_table`, with marks for table.tex.

    A mean is marked only if the interval of its paired difference in table.md excludes zero.

    Args:
        study: The description of the experiment, with its methods and videos.
        means: The mean of each metric for each method and video, from `read_means`.
        summary: Each method's statistics over the videos, from `build_summary`.
    """
    metrics = select_main_metrics(list(means), study.metrics)
    rows = _select_main_rows(study, summary, metrics)
    main, *pooled = _tabulate_means(study, means, rows, metrics)
    columns = zip(main.numbers, metrics, strict=True)
    numbers = [mark_differences(column, rows, metric) for column, metric in columns]
    caption = " ".join([main.caption, *_explain_marks(study, rows, metrics)])
    return [replace(main, numbers=numbers, caption=caption), *pooled]


def _explain_marks(
    study: StudyDescription, summary: pd.DataFrame, metrics: Sequence[Metric]
) -> Iterator[str]:
    """Yield sentences for table.tex that name the baselines, or say why it can have no arrows."""
    rows = [row for row in study.compared if row.name in set(summary["method"])]
    if not rows:
        return
    if not summary[[f"{metric.name}_difference_low" for metric in metrics]].count().any():
        yield f"No difference is marked, as a confidence interval needs {MIN_SEQUENCES} sequences."
        return
    variants = (row for row in rows if row in study.variants)
    others = [f"that of “{row.name}” is “{study.name_baseline(row)}”" for row in variants]
    yield "; ".join(["A method's baseline is its initial estimate", *others]) + "."


def _list_own_variants(study: StudyDescription) -> list[MethodRow]:
    """List a researcher's own variants of a method, as opposed to its controls."""
    return [row for row in study.variants if row not in study.controls]


def _select_main_rows(
    study: StudyDescription, summary: pd.DataFrame, metrics: Sequence[Metric]
) -> pd.DataFrame:
    """Leave the controls out of `summary`, unless they are at least half of the methods.

    A control with `finetuning.max_steps: 0` always stays, because the effect of finetuning the flow
    network is measured against it. So does the baseline of a researcher's own variant, and the
    control `drawn` beside the EPE at the joints, which that control lowers without a better flow.
    """
    own = _list_own_variants(study)
    hidden = {row.name for row in study.controls if row.settings.get("finetuning.max_steps") != 0}
    hidden -= {row.compared_with for row in own}
    is_ablation = 2 * len(hidden) >= len(study.compared) - len(own)
    if any(metric.name in ("epe_px", "epe_reference") for metric in metrics):
        hidden -= {row.name for row in study.controls if row.algorithm in DRAWN}
    return summary if is_ablation else summary[~summary["method"].isin(hidden)]


def _tabulate_means(
    study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame, metrics: Sequence[Metric]
) -> list[TextTable]:
    """Build the table of the methods' mean errors, with its caption, and return it in a list.

    The errors are averaged within each video, and then over the videos.

    If `metrics` includes an error as defined in the authors' code, such as `epe_reference`, the
    list has a second table for comparison with their results. In that table, the errors are
    averaged over the frames of all videos at once, and the MPJPE is `mpjpe_reference`.
    """
    rows = [study.methods[name] for name in summary["method"]]
    texts = _name_rows(study, rows)
    if len(set(summary["precision"]) - {""}) > 1:
        texts["precision"] = list(summary["precision"])
    numbers = [format_means(summary, metric, metric.name) for metric in metrics]
    about_partial = explain_partial(numbers, ABOUT_PARTIAL_MEANS)
    # The caption describes only the sequences that are in the table.
    has_value = means[[metric.name for metric in metrics]].notna().any(axis=1)
    shown = means[has_value.groupby("sequence").transform("any")]
    about_data = [*_compare_sequences(shown, metrics), *describe_joints(shown, metrics)]
    sentences = [
        *_describe_frames(study, shown, numbers),
        *describe_seeds(rows, has_spread=True),
        *about_data,
        *_explain_cycles(summary),
        *about_partial,
        *_name_shared_presets(study),
        *describe_changes(rows),
        *_describe_errors(study, shown, metrics),
        *_describe_precisions(study, summary),
    ]
    title = f"Main errors of {study.dataset}"
    tables = [TextTable(title, texts, numbers, " ".join(sentences))]
    if any(metric.name in REFERENCE_METRICS for metric in metrics):
        names = ["mpjpe_reference" if item.name == "mpjpe_mm" else item.name for item in metrics]
        pooled = [METRICS_BY_NAME[name] for name in dict.fromkeys(names) if name in summary]
        precise = [replace(metric, digits=max(2, metric.digits)) for metric in pooled]
        numbers = [format_means(summary, metric, f"{metric.name}_pooled") for metric in precise]
        about_pooled = _ABOUT_POOLED.format(name_sequences(numbers))
        about_data = [*_compare_sequences(shown, pooled), *describe_joints(shown, pooled)]
        about_protocol = [text for name, text in _ABOUT_PROTOCOL.items() if name in names]
        about_seeds = describe_seeds(rows, has_spread=True)
        sentences = [about_pooled, *about_seeds, *about_protocol, *about_data, *about_partial]
        caption = " ".join([*sentences, *describe_changes(rows)])
        title = "Errors as the authors' code prints them"
        tables.append(TextTable(title, texts, numbers, caption))
    return tables


def join_tables(study: StudyDescription, tables: Sequence[TextTable]) -> str:
    """Join result tables to the text of a Markdown file, with the experiment's warnings."""
    sections = [table.to_markdown() for table in tables]
    sections.append("All metrics of each single sequence are in sequences.csv.")
    return _join_markdown(study, sections)


def _join_markdown(study: StudyDescription, sections: list[str]) -> str:
    """Join formatted result tables to a Markdown text, together with the experiment's warnings.

    If videos are missing from the results, the text starts with a notice. It ends with up to ten
    of the warnings in `study.warnings`.
    """
    missing = [f"**{escape_markdown(text)}**" for text in study.describe_missing()]
    sections = [*missing, *sections, *map(escape_markdown, study.warnings[:_MAX_WARNINGS])]
    if (n_more := len(study.warnings) - _MAX_WARNINGS) > 0:
        sections.append(f"The logs have {format_count(n_more, 'more warning')} of this kind.")
    return "\n\n".join(sections) + "\n"


def _name_rows(study: StudyDescription, rows: Sequence[MethodRow]) -> pd.DataFrame:
    """Build the left-hand columns of a result table, which identify the method in each row.

    The first column has the method's entry. If two methods share an entry, further columns show how
    they differ, for example in the flow network. Each parameter that the experiment sweeps over
    also gets a column.
    """
    by_entry = defaultdict(list)
    for row in rows:
        by_entry[row.entry].append({"algorithm": row.algorithm, **row.parts})
    varied = [key for parts in by_entry.values() for key in find_varied(parts)]
    keys = [key for key in ("algorithm", *PARTS, *varied) if key in varied]
    if not any("crop_flow" in row.choices for row in rows):
        keys = [key for key in keys if key != "crop_flow"]
    values = [{"method": row.entry, **vars(row), **row.parts, **row.cells} for row in rows]
    shown = "method", *keys, *study.find_sweeps()
    columns = {key: [str(item.get(key, "")) for item in values] for key in shown}
    return pd.DataFrame(columns).rename(columns=lambda key: key.removeprefix("refinement."))


def _tabulate_differences(
    study: StudyDescription,
    methods: Sequence[MethodRow],
    means: pd.DataFrame,
    summary: pd.DataFrame,
    metrics: Sequence[Metric],
) -> TextTable:
    """Build the table of paired differences between methods, with 95 % confidence intervals.

    Each row gives one method's errors minus those of the method that it is compared with, such as a
    refined pose minus the unrefined pose.
    """
    texts = pd.DataFrame(
        {"method": row.name, "compared with": study.name_baseline(row)} for row in methods
    )
    rows = summary.set_index("method").loc[texts["method"]]
    numbers = [_format_differences(rows, metric) for metric in metrics]
    sequences, counts = name_sequences(numbers), list_counts(numbers)
    sentences = [
        "Each value is the method's result minus that of the row it is compared with,",
        f"averaged over {sequences} of the dataset {study.dataset}.",
        *_compare_sequences(means, metrics),
    ]
    if max(counts, default=0) >= MIN_SEQUENCES:
        sentences.append("Brackets give the 95 % confidence interval of this mean.")
    if min(counts, default=0) < MIN_SEQUENCES:
        sentences.append(f"A 95 % confidence interval needs at least {MIN_SEQUENCES} sequences.")
    sentences += explain_partial(numbers, ABOUT_PARTIAL_DIFFERENCES)
    if any(_NO_BASELINE in column.cells for column in numbers):
        sentences.append(f"{_NO_BASELINE} means that the other row has no value for this metric.")
    baselines = [study.methods[str(row.compared_with)] for row in methods]
    sentences += describe_seeds([*methods, *baselines])
    sentences += describe_changes([*methods, *baselines])
    return TextTable("Paired differences", texts, numbers, " ".join(sentences))


def _format_differences(summary: pd.DataFrame, metric: Metric) -> Column:
    """Format a table column with each method's error minus that of the method it is compared with.

    A cell is empty if the method has no value for `metric`. It is "n/a" if the method has a value,
    but the method it is compared with has none.
    """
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
    """Format the mean difference between two methods' errors, such as "−4.0 [−9.0, +1.0]".

    The brackets hold the confidence interval from `low` to `high`. `is_partial` means that the two
    methods were scored on different frames or joints; the value then gets a dagger (†).
    """
    mark = PARTIAL * is_partial
    # An exact 0 shows identical results, such as the poses of methods that differ only in the flow.
    if mean == 0 and not high > low:
        return f"0{mark}"
    text = metric.format(mean, "+") + mark
    if np.isnan(low):
        return text
    return f"{text} [{metric.format(low, '+')}, {metric.format(high, '+')}]"


def _describe_frames(
    study: StudyDescription, means: pd.DataFrame, columns: Sequence[Column]
) -> Iterator[str]:
    """Yield sentences for a table's caption that say how many videos and frames were evaluated.

    Further sentences count the frames without a usable pose estimate, and list the videos that were
    left out or in which nobody was found.
    """
    totals = means[["n_frames", "n_scored", "n_interpolated"]].groupby("method").sum()
    n_frames, n_shown = totals["n_frames"].max(), len(means.index.unique("sequence"))
    frames = format_count(n_frames, "frame")
    if list_counts(columns) != {n_shown}:
        frames = f"up to {frames}"
    sequences = f"{name_sequences(columns)} of the dataset {study.dataset}"
    yield f"The errors are averaged over {sequences}, with {frames} in total."
    totals = totals[totals["n_frames"] == n_frames]
    if totals["n_scored"].any() and totals["n_scored"].min() < n_frames:
        yield f"The 3D pose is scored in {_format_range(totals['n_scored'])} of these frames."
    if (interpolated := totals["n_interpolated"]).any():
        yield f"The initial pose is missing or unusable in {_format_range(interpolated)} of them."
    if len(empty := means[~means["has_person"]].index.unique("sequence")):
        yield f"No person was found in {', '.join(empty)}."
    if study.left_out:
        yield f"Not part of this experiment: {', '.join(study.left_out)}."
    if n_others := len(study.sequences) - n_shown:
        yield f"These metrics have no value in {format_count(n_others, 'other sequence')}."


def _compare_sequences(means: pd.DataFrame, metrics: Sequence[Metric]) -> Iterator[str]:
    """Yield a sentence for a table's caption if its columns average different videos."""
    has_value = means[[metric.name for metric in metrics]].notna().groupby("sequence").any()
    has_value, lacking = has_value[has_value.any(axis=1)], defaultdict(list)
    for metric in metrics:
        if absent := list(has_value.index[~has_value[metric.name]]):
            lacking[name_some(absent)].append(metric.title)
    if lacking:
        gaps = (f"no {_join(titles, 'or')} in {names}" for names, titles in lacking.items())
        yield f"The columns average different sequences: {'; '.join(gaps)}."


def describe_joints(means: pd.DataFrame, metrics: Sequence[Metric]) -> Iterator[str]:
    """Yield sentences for a table's caption that name the joints at which each metric was scored.

    Args:
        means: The mean of each metric for each method and video, from `read_means`.
        metrics: The table's metrics. Those with the same joints share a sentence.
    """
    titles = defaultdict(list)
    for metric in metrics:
        scored = means[f"{metric.name}_joints"].dropna()
        if names := dict.fromkeys(name for own in scored for name in own):
            count = _format_range(scored.map(len))
            titles[f"{count} joint{'s' * (count != '1')} ({_pair_sides(names)})"].append(
                metric.title
            )
    for joints, own in titles.items():
        yield f"{_join(own, 'and')} {'are' if own[1:] else 'is'} scored at {joints}."


def _join(words: Sequence[str], conjunction: str) -> str:
    """Join words as in "a, b and c"."""
    return f" {conjunction} ".join(filter(None, [", ".join(words[:-1]), words[-1]]))


def _pair_sides(joints: Collection[str]) -> str:
    """List joints for a reader, such as "hips, left knee, neck" for four of them."""
    words = []
    for joint in joints:
        side, part = joint[:2], joint[2:]
        if side in _SIDES:
            has_both = all(other + part in joints for other in _SIDES)
            plural = _IRREGULAR_PLURALS.get(part, f"{part}s")
            joint = plural if has_both else f"{_SIDES[side]} {part}"
        words.append(joint.replace("_", " "))
    return ", ".join(dict.fromkeys(words))


def _name_shared_presets(study: StudyDescription) -> Iterator[str]:
    """Yield a sentence for a table's caption with the presets that have no column of their own."""
    parts = [row.parts for row in study.methods.values()]
    varied = find_varied(parts)
    same = {key: name for item in parts for key, name in item.items() if key not in varied}
    if same:
        settings = ", ".join(f"{key} is {name}" for key, name in same.items())
        yield f"These settings are the same in all rows that use them: {settings}."


def describe_changes(rows: Iterable[MethodRow]) -> Iterator[str]:
    """Yield a sentence for a table's caption with the presets of its rows that are not built in."""
    if changes := dict.fromkeys(change for row in rows for change in row.changes):
        yield f"The config changes or defines these presets: {'; '.join(changes)}."


def describe_seeds(rows: Iterable[MethodRow], *, has_spread: bool = False) -> Iterator[str]:
    """Yield sentences for a table's caption if any of its rows has several seeds.

    Args:
        rows: The table's rows.
        has_spread: Whether the table shows the standard deviations between the seeds.
    """
    if not (repeated := [row for row in rows if row.seeds[1:]]):
        return
    seeds = f"{_format_range(pd.Series([len(row.seeds) for row in repeated]))} seeds"
    if has_spread:
        yield f"A value with ± is the mean of {seeds}, and the standard deviation between them."
    else:
        yield f"In a row with {seeds}, each sequence counts once, with the mean of its seeds."
    if any(row.settings.get("finetuning.mode") == "exact" for row in repeated):
        yield (
            "The exact mode draws nothing at random unless the network itself does, so its seeds "
            "are repeats, which differ only on a GPU."
        )


def _explain_cycles(summary: pd.DataFrame) -> Iterator[str]:
    """Yield a sentence for a table's caption that explains why two rows have equal pose errors.

    The paper's method runs in cycles. Its first cycle finetunes the flow network and refines the
    pose. If the second cycle is the last, it only finetunes the network. So the results after one
    and after two cycles have the same pose errors. The sentence is yielded only if `summary` has
    both results.
    """
    rows = summary[(summary["algorithm"] == "paper") & summary["cycles"].isin([1, 2])]
    alike = rows.groupby([part for part in PARTS if part != "cycles"], dropna=False)
    if (alike["cycles"].nunique() == 2).any():
        yield "The paper's second cycle only finetunes the flow, so its pose errors are unchanged."


def _describe_errors(
    study: StudyDescription, means: pd.DataFrame, metrics: Sequence[Metric]
) -> Iterator[str]:
    """Yield sentences for a table's caption about the conditions under which errors were measured.

    The sentences state the frame rate and the frame width. Caveats, such as missing ground truth,
    and any remark from the user's config come last.
    """
    for column, sentence in {
        "rate_hz": "The frames were sampled at {} Hz.",
        "width_px": "The flow is {} px wide, but errors are given in pixels of the original video.",
    }.items():
        if means[column].count():
            yield sentence.format(_format_range(means[column]))
    if "epe_px" in means and any(row.algorithm == TRUTH for row in study.methods.values()):
        yield "Even the true flow has an EPE at the joints, which move differently from the skin."
    if {"photometric_error", "pose_flow_px"} <= set(means):
        # Both need only a flow, so one alone is missing on purpose.
        counts = means[["photometric_error", "pose_flow_px"]].groupby("method").count()
        is_left_out = (counts["photometric_error"] == 0) & (counts["pose_flow_px"] > 0)
        if is_left_out.any() and METRICS_BY_NAME["photometric_error"] in metrics:
            yield "A flow that was trained to match the frames gets no photometric error."
    if all(metric.name in WITHOUT_TRUTH for metric in metrics):
        yield "There is no ground truth, so these metrics only show how plausible the results are."
    if study.note:
        yield study.note


def _describe_precisions(study: StudyDescription, summary: pd.DataFrame) -> Iterator[str]:
    """Yield sentences for a table's caption about the flow networks' precision and iterations.

    An example is "The flow networks ran with the number format int8 and up to 6 iterations." A
    further sentence points out each network that did not run in the precision that the user had
    requested.
    """
    ran = summary.set_index("method")["precision"]
    ran = ran[ran != ""]
    shared = [f"the number format {ran.iloc[0]}"] if ran.nunique() == 1 else []
    if facts := [*shared, *_describe_iterations(study.methods[str(name)] for name in ran.index)]:
        yield f"The flow networks ran with {_join(facts, 'and')}."
    if any(" and " in names for names in ran):
        yield "Some methods used different precisions in different sequences; see sequences.csv."
    by_flow = defaultdict(set)
    for name, precision in ran.items():
        row = study.methods[str(name)]
        asked = row.settings.get(f"{row.final_flow_part}.precision", "auto")
        if asked != "auto":
            by_flow[row.parts[row.final_flow_part], asked].update(precision.split(" and "))
    for (flow, asked), precisions in by_flow.items():
        if others := " and ".join(sorted(precisions - {asked})):
            ran_in = "partly ran in" if asked in precisions else "ran in"
            yield f"The flow network {flow} {ran_in} {others}, but its settings ask for {asked}."


def _describe_iterations(rows: Iterable[MethodRow]) -> list[str]:
    """List the iterations of the rows' networks, with the presets' names if the numbers differ."""
    presets = defaultdict(set)
    for row, part in product(rows, ("flow", "crop_flow")):
        # A list of iterations has a column.
        if (count := row.settings.get(f"{part}.iterations")) and "flow.iterations" not in row.swept:
            # In its fast mode, RAFT stops once the flow has converged.
            may_stop = row.settings.get(f"{part}.inference") == "fast"
            may_stop &= str(row.settings.get(f"{part}.model")).startswith("raft_")
            text = "up to " * may_stop + format_count(count, "iteration")
            presets[text].add(str(row.parts[part]))
    if len(presets) == 1:
        return list(presets)
    return [f"{text} ({', '.join(sorted(names))})" for text, names in presets.items()]


def _format_range(values: pd.Series) -> str:
    """Format the minimum and maximum of some numbers as "12.5 to 30", or as "30" if they agree."""
    ends = (f"{value:.1f}".removesuffix(".0") for value in (values.min(), values.max()))
    return " to ".join(dict.fromkeys(ends))
