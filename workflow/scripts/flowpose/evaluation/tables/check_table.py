"""A report (CSV and Markdown) with which users verify their input files for Human3.6M.

The report lists the errors of the unrefined pose estimates. These estimates come from the pose
estimator METRO, so the report compares the errors with METRO's published results. If they agree,
the user has the right videos, ground truth and estimates.
"""

import logging
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.arrays import File
from flowpose.errors import check, format_count
from flowpose.evaluation.metrics.metric import Scores, pooled_mean
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import (
    escape_markdown,
    format_markdown_table,
    name_missing,
    read_csv,
    write_csv,
)

# From the log that METRO's authors have published (EXP.md in microsoft/MeshTransformer). They score
# the joints in the axes of the crop.
METRO_PUBLISHED = {"mpjpe_reference": 54.04, "pa_mpjpe_mm": 36.75}
_TOLERANCE_MM = 0.5
# The 2D error is added, because it reveals labels or videos that do not match the estimates.
_METRICS = (*METRO_PUBLISHED, "error_2d_px")
_SEQUENCES_HEADING = "# Sequences"
_SHIFTED = (
    "Keypoints seem shifted in time, which would harm the refined poses. Beside the keypoints' "
    "format, set `frames`, such as {first: 1, step: 5}, and lower `first` if they fit earlier."
)
# The names of the first two rows. The parentheses keep them from clashing with a sequence's name.
POOLED = "(all frames)"
PUBLISHED = "(published)"

_log = logging.getLogger(__name__)


def write_check(
    paths: Sequence[File],
    scores: Mapping[str, Scores],
    missing: Mapping[str, str],
    difference: str | None,
    shifts: Mapping[str, str] | None = None,
) -> None:
    """Write a report of the errors of the unrefined pose estimates, to verify a user's input files.

    If the estimates are from the pose estimator METRO, the report also shows METRO's published
    errors on Human3.6M. With the complete test set, MPJPE and PA-MPJPE should match them within 0.5
    mm, and a warning is logged if they do not. Each video sequence that could not be scored also
    gets a warning.

    Args:
        paths: The CSV file and the Markdown file to write.
        scores: The pose metrics of each sequence that was scored, by its name.
        missing: The error message of each sequence that could not be scored, by its name.
        difference: A phrase for the report that says how the evaluated videos differ from METRO's
            test set. Pass "" if they are the complete test set. Pass None to omit the comparison
            with METRO.
        shifts: For each sequence whose keypoints seem shifted in time, the text that says so.

    Raises:
        InputError: No sequence could be scored.
    """
    check(scores, "no sequence can be scored", next(iter(missing.values()), "the config has none"))
    for name, problem in missing.items():
        _log.warning("%s: %s", name, problem)
    pooled = _pool(list(scores.values()))
    lead, verdict = [{"sequence": POOLED, **pooled}], []
    if difference is not None:
        lead.append({"sequence": PUBLISHED, **METRO_PUBLISHED})
        verdict.append(_judge(pooled, difference or ("sequences are missing" if missing else "")))
    table = pd.DataFrame(
        [
            *lead,
            *({"sequence": name, **_pool([item])} for name, item in scores.items()),
            *({"sequence": name, "missing": problem} for name, problem in missing.items()),
        ]
    ).astype({"n_scored": "Int64"})
    csv, markdown = paths
    write_csv(table, csv)
    titles = {POOLED: "your files", PUBLISHED: "METRO's published result"}
    means = table[: len(lead)].replace({"sequence": titles}).rename(columns={"sequence": ""})
    blocks = [f"**{escape_markdown(name_missing(missing))}**"] if missing else []
    blocks += ["# The initial estimates", _format(means), *verdict]
    if shifts:
        found = [f"* {name}: {text}" for name, text in shifts.items()]
        blocks += [f"**{_SHIFTED}**", "\n".join(found)]
        _log.warning("%s The report lists %s.", _SHIFTED, format_count(len(shifts), "sequence"))
    blocks += [_SEQUENCES_HEADING, _format(table[len(lead) :])]
    write_text(markdown, "\n\n".join(blocks) + "\n")


def show_check(csv: File, markdown: File) -> None:
    """Print the summary of the report that `write_check` has written about the user's input files.

    That report lists the errors of the unrefined pose estimates in each video sequence. After
    printing, the function fails if any sequence could not be scored because of missing or invalid
    files.

    Args:
        csv: The CSV report of `write_check`, which lists the sequences that could not be scored.
        markdown: The Markdown report. Everything before its table of sequences is printed.

    Raises:
        InputError: Some sequences could not be scored.
    """
    summary = Path(markdown).read_text(encoding="utf-8").partition(_SEQUENCES_HEADING)[0]
    print(f"\n{summary}", end="")
    print(f"The errors of each sequence: {markdown}\n", flush=True)
    table = read_csv(csv, ["sequence", "missing"])
    missing = list(table["sequence"][table["missing"] != ""]) if "missing" in table else []
    check(not missing, ", ".join(missing), "input files are missing or invalid", f"see {markdown}")


def _pool(scores: Sequence[Scores]) -> dict[str, float]:
    """Return the number of scored frames and the mean pose errors, pooled over several videos."""
    means = {name: pooled_mean(item.metrics[name] for item in scores) for name in _METRICS}
    return {"n_scored": float(sum(item.flags["scored"].sum() for item in scores)), **means}


def _judge(pooled: Mapping[str, float], difference: str) -> str:
    """Compare measured pose errors with those published for the pose estimator METRO.

    A mismatch of more than 0.5 mm is logged as a warning.

    Args:
        pooled: The measured MPJPE and PA-MPJPE in mm, averaged over all frames, by metric name.
        difference: A phrase that says how the user's data differ from METRO's test set, or "" if
            they are the same.

    Returns:
        A verdict for a report, which says whether the errors match. If the data differ from the
        test set, it only says that the errors may differ, and why.
    """
    if difference:
        return f"The two rows may differ, because your data are not METRO's test set: {difference}."
    off_mm = np.max([abs(pooled[name] - value) for name, value in METRO_PUBLISHED.items()])
    if off_mm <= _TOLERANCE_MM:
        return f"Your files reproduce METRO's published errors to within {_TOLERANCE_MM} mm."
    found, published = (
        " / ".join(f"{errors[name]:.2f}" for name in METRO_PUBLISHED)
        for errors in (pooled, METRO_PUBLISHED)
    )
    verdict = (
        f"MPJPE / PA-MPJPE of the initial estimates are {found} mm, but METRO's published "
        f"result is {published} mm. Check the labels and the estimates before the long finetuning: "
        "the table of sequences shows which sequences have large errors."
    )
    _log.warning("%s", verdict)
    return f"**{verdict}**"


def _format(rows: pd.DataFrame) -> str:
    """Format a table of pose errors as Markdown, leaving out entirely empty columns."""
    rows = rows.dropna(axis="columns", how="all")
    metrics = [name for name in _METRICS if name in rows]
    cells = rows.astype(object)
    cells[metrics] = rows[metrics].map("{:.2f}".format)
    headings = {name: METRICS_BY_NAME[name].heading for name in metrics} | {"n_scored": "frames"}
    return format_markdown_table(cells.where(rows.notna(), "").rename(columns=headings), 1)
