"""table.md: the main errors of a data set, on one page."""

import textwrap
from collections.abc import Collection, Mapping, Sequence
from itertools import groupby

import pandas as pd

from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import Metric
from flowpose.metrics.sequence import FILTER, METRICS_BY_NAME, SUBSTITUTE_FOR, TRUE_FLOW
from flowpose.storage.tables import format_markdown_table

FIRST_ESTIMATE = "first estimate"
WITHOUT_FLOW = "without flow"
# The main metrics, unless the key `metrics` has others. Those without values are left out. The
# dense errors come first, because they say more than the error at the joints.
_WITH_TRUTH = (
    "epe_person_px",
    "epe_background_px",
    "network_epe_person_px",
    "mpjpe_mm",
    "pa_mpjpe_mm",
    "error_2d_px",
    "accel_mm",
    "epe_px",
)
# The main metrics if none of those has a value.
WITHOUT_TRUTH = (
    "pose_detections_px",
    "bone_sd_mm",
    "pose_accel_m_s2",
    "pose_flow_px",
    "photometric_error",
)
ABOUT_NO_TRUTH = "Without ground truth, the metrics say only how plausible the poses are."
# A wider table is split into one for the flow and one for the pose.
_MAX_LINE_LENGTH = 120
_TEXT_WIDTH = 100
# What a reader has to know about a row, by the end of its name.
_ABOUT_ROWS = {
    FILTER: "the first estimate, only smoothed over time (sigma 0.1 s).",
    WITHOUT_FLOW: "the same refinement of the pose, but it ignores the flow. Only the difference "
    "from this row is due to the flow.",
    TRUE_FLOW: "its error at the joints is not 0, because joints are hidden and limbs turn.",
}


def select_main_metrics(available: Collection[str], chosen: Sequence[str] | None) -> list[Metric]:
    """Select the user's metrics if one of them is available, or else ours."""
    with_truth = [name for name in _WITH_TRUTH if SUBSTITUTE_FOR.get(name) not in available]
    for names in (chosen or (), with_truth, WITHOUT_TRUTH, METRICS_BY_NAME):
        if main := [METRICS_BY_NAME[name] for name in names if name in available]:
            break
    return main


def rank_method(method: str) -> int:
    """Order the rows of a table: the baselines, the methods, and the true flow."""
    return {FIRST_ESTIMATE: 0, FILTER: 1, TRUE_FLOW: 3}.get(method, 2)


def format_main_errors(table: pd.DataFrame, metrics: Sequence[Metric], note: str = "") -> str:
    """Format the means of each method and cycle as a section in Markdown.

    Args:
        table: The rows of table.csv for one data set.
        metrics: The columns.
        note: What else a reader has to know.
    """
    rows = table.dropna(subset="cycle")
    rows = rows.assign(row=_name_rows(rows)).drop_duplicates(["row", "sequence"])
    rows = rows.sort_values("row", key=lambda names: names.map(rank_method), kind="stable")
    means = rows.groupby("row", sort=False)[[metric.name for metric in metrics]].mean()
    blocks = [_format_means(means, metrics)] if metrics else []
    if blocks and len(blocks[0].partition("\n")[0]) > _MAX_LINE_LENGTH:
        is_flow_first = metrics[0] in FLOW_METRICS
        ordered = sorted(metrics, key=lambda metric: (metric in FLOW_METRICS) != is_flow_first)
        groups = groupby(ordered, FLOW_METRICS.__contains__)
        blocks = [_format_means(means, list(group)) for _, group in groups]

    about = [_describe_frames(rows), note]
    if "missing" in table and (n := table.dropna(subset="missing")["sequence"].nunique()):
        about.append(f"The column `missing` of table.csv has a remark on {_count_sequences(n)}.")
    if all(metric.name in WITHOUT_TRUTH for metric in metrics):
        about.append(ABOUT_NO_TRUTH)
    notes = [
        textwrap.fill(f"* {name}: {text}", _TEXT_WIDTH, subsequent_indent="  ")
        for name, text in _ABOUT_ROWS.items()
        if means.dropna(how="all").index.str.endswith(name).any()
    ]
    heading = f"# Main errors of {table['dataset'].iloc[0]}"
    text = textwrap.fill(" ".join(filter(None, about)), _TEXT_WIDTH)
    return "\n\n".join(filter(None, [heading, *blocks, text, "\n".join(notes)])) + "\n"


def format_authors_numbers(
    summary: pd.DataFrame, published: Mapping[str, Sequence[float] | None]
) -> str:
    """Format the numbers that the authors' code prints as a section in Markdown.

    Args:
        summary: The rows of summary.csv.
        published: The paper's `mpjpe_mm` and `epe_reference` in each cycle, if they are known.
    """
    cycles = summary[summary["variant"].str.startswith("cycle")]
    numbers = {
        method: {name: rows.get(f"{name}_pooled", pd.Series()).dropna() for name in published}
        for method, rows in cycles.groupby("method", sort=False)
    }
    lines = []
    for method, values in (numbers | {"published": published}).items():
        mpjpe, epe = (list(() if item is None else item) for item in values.values())
        line = {f"MPJPE {'after' if k else 'before'}": f"{x:.2f}" for k, x in enumerate(mpjpe)}
        line |= {f"EPE, cycle {k}": f"{x:.3f}" for k, x in enumerate(epe)}
        if line:
            lines.append({"": method} | line)
    about = (
        "These are means over all frames, in mm and px. The EPE follows the authors' protocol "
        "(docs/paper.md, 9). table.csv also has the standard EPE, which is about twice as large."
    )
    table = format_markdown_table(pd.DataFrame(lines).fillna(""), 1)
    heading = "# Errors as the authors' code prints them"
    return "\n\n".join([heading, table, textwrap.fill(about, _TEXT_WIDTH)]) + "\n"


def _name_rows(rows: pd.DataFrame) -> pd.Series:
    """Name each method, with its cycle if it has several. All start from the same estimate."""
    methods, cycles = rows["method"], rows["cycle"]
    has_several = cycles.groupby(methods).transform("max") > 1
    names = methods.mask(has_several, methods + ", cycle " + cycles.astype(str))
    return names.mask((cycles == 0) & (methods != TRUE_FLOW), FIRST_ESTIMATE)


def _format_means(means: pd.DataFrame, metrics: Sequence[Metric]) -> str:
    """Format some columns as a table, without the rows that have none of them."""
    means = means.dropna(subset=[metric.name for metric in metrics], how="all")
    cells = {metric.heading: means[metric.name].map(metric.format) for metric in metrics}
    return format_markdown_table(pd.DataFrame({"": means.index, **cells}), 1)


def _describe_frames(rows: pd.DataFrame) -> str:
    """Say what the means are over, and what they leave out."""
    first = rows[rows["row"] == FIRST_ESTIMATE]
    n_frames, n_scored = first["n_frames"].sum(), first["n_scored"].sum()
    sentences = [f"Means over {_count_sequences(len(first))}, with {n_frames} frames in total."]
    if 0 < n_scored < n_frames:
        sentences.append(f"The 3D pose is scored in {n_scored} of them.")
    if "n_interpolated" in first and (n_interpolated := first["n_interpolated"].sum()):
        sentences.append(f"The first estimate is interpolated in {n_interpolated} of them.")
    if 0 < (n_dense := list(rows["row"]).count(TRUE_FLOW)) < len(first):
        sentences.append(f"The true flow is known in {_count_sequences(n_dense)}.")
    return " ".join(sentences)


def _count_sequences(n: int) -> str:
    return f"{n} sequence{'s' * (n != 1)}"
