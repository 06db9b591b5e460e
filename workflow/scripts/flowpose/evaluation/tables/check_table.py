"""The tables of the check: the errors of the initial estimates on Human3.6M."""

import logging
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import Scores, pooled_mean
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.tables import format_markdown_table, name_missing, read_csv, write_csv

# From the log that METRO's authors have published (EXP.md in microsoft/MeshTransformer).
METRO_PUBLISHED = {"mpjpe_mm": 54.04, "pa_mpjpe_mm": 36.75}
_TOLERANCE_MM = 0.5
# The 2D error shows labels or videos that do not fit the estimates.
_METRICS = (*METRO_PUBLISHED, "error_2d_px")
_SEQUENCES_HEADING = "# Sequences"
# The first rows. No sequence can have such a name.
POOLED = "(all frames)"
PUBLISHED = "(published)"

_log = logging.getLogger(__name__)


def write_check(
    paths: Sequence[File],
    scores: Mapping[str, Scores],
    missing: Mapping[str, str],
    difference: str | None,
) -> None:
    """Write the errors of the initial estimates. Warn of bad files, and of errors unlike METRO's.

    Args:
        paths: The CSV and the Markdown file to write.
        scores: The scores of each sequence, by its name.
        missing: What is wrong with each of the other sequences.
        difference: How the sequences differ from METRO's test set. Empty if they do not. None if
            the poses are not METRO's: then its published result is not shown.

    Raises:
        InputError: No sequence has good files.
    """
    check(scores, "no sequence can be scored", next(iter(missing.values()), "there are none"))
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
    blocks = [f"**{name_missing(missing)}**"] if missing else []
    blocks += ["# The initial estimates", _format(means), *verdict]
    blocks += [_SEQUENCES_HEADING, _format(table[len(lead) :])]
    write_text(markdown, "\n\n".join(blocks) + "\n")


def show_check(csv: File, markdown: File) -> None:
    """Print the result of `write_check`, without the rows of the sequences.

    Raises:
        InputError: Some sequences could not be scored.
    """
    summary = Path(markdown).read_text(encoding="utf-8").partition(_SEQUENCES_HEADING)[0]
    print(f"\n{summary}", end="")
    print(f"Each sequence: {markdown}\n", flush=True)
    table = read_csv(csv, ["sequence", "missing"])
    missing = list(table["sequence"][table["missing"] != ""]) if "missing" in table else []
    check(not missing, ", ".join(missing), "bad or missing files", f"{markdown} has the reasons")


def _pool(scores: Sequence[Scores]) -> dict[str, float]:
    """Count the scored frames of sequences, and average each metric over all of these frames."""
    means = {name: pooled_mean(item.metrics[name] for item in scores) for name in _METRICS}
    return {"n_scored": float(sum(item.flags["scored"].sum() for item in scores)), **means}


def _judge(pooled: Mapping[str, float], difference: str) -> str:
    """Say whether the errors are METRO's. Warn if they should be, and are not."""
    if difference:
        return f"These numbers may differ, as this is not METRO's test set: {difference}."
    off_mm = np.max([abs(pooled[name] - value) for name, value in METRO_PUBLISHED.items()])
    if off_mm <= _TOLERANCE_MM:
        return f"Your files agree with METRO's result, within {_TOLERANCE_MM} mm."
    found, published = (
        " / ".join(f"{errors[name]:.2f}" for name in METRO_PUBLISHED)
        for errors in (pooled, METRO_PUBLISHED)
    )
    verdict = (
        f"MPJPE / PA-MPJPE of the initial estimates are {found} mm, but METRO's published "
        f"result is {published} mm. Check the labels and the estimates before the long finetuning: "
        "the check's table shows which sequences have large errors."
    )
    _log.warning("%s", verdict)
    return f"**{verdict}**"


def _format(rows: pd.DataFrame) -> str:
    """Format rows as Markdown, without columns that are empty."""
    rows = rows.dropna(axis="columns", how="all")
    metrics = [name for name in _METRICS if name in rows]
    cells = rows.astype(object)
    cells[metrics] = rows[metrics].map("{:.2f}".format)
    headings = {name: METRICS_BY_NAME[name].heading for name in metrics} | {"n_scored": "frames"}
    return format_markdown_table(cells.where(rows.notna(), "").rename(columns=headings), 1)
