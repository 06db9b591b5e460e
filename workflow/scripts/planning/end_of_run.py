"""The last lines of a run: where the results are, or why jobs failed."""

import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any

from planning.dataset import Dataset

# The last lines of the log of a job that was not killed; see `jobs.job`.
_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED = "killed, probably because the machine had no memory left (try a smaller frames.max_side)"


def after_success(dataset: Dataset, jobs: Collection[Any]) -> str:
    """Where the results are. For a single video, also the first lines of its motion.md."""
    lines = [f"Results: {dataset.folder} (what is what: docs/results.md)"]
    if len(dataset.sequences) == 1:
        folder = Path(dataset.folder, *dataset.sequences)
    else:
        folder = Path(dataset.folder)
    # Other files may be out of date.
    made = {str(path) for job in jobs for path in job.output}
    if f"{folder}/motion.md" in made:
        lines.insert(0, (folder / "motion.md").read_text(encoding="utf-8").split("\n\n")[1] + "\n")
    if f"{folder}/page.html" in made:
        lines.append(f"Open in a browser: {(folder / 'page.html').resolve().as_uri()}")
    return "\n".join(["", *lines])


def after_failure(dataset: Dataset, jobs: Collection[Any], since: float, table_input: Any) -> str:
    """Why jobs failed. If only some sequences are complete, a table of them is written and named.

    Args:
        jobs: Snakemake's jobs that are not finished; some may not have begun.
        since: the start of the run, as `time.time()`.
    """
    logs = sorted(log for job in jobs for log in job.log)
    errors = {log: error for log in logs if (error := _error(Path(log), since))}
    lines = [f"{log}: {error}" for log, error in errors.items()]
    # With --sdm conda, Snakemake's own environment may lack the packages that write a table.
    with suppress(ModuleNotFoundError):
        # If these files exist, they are of earlier settings.
        outdated = {path for job in jobs for path in job.output}
        if table := _write_partial_table(dataset, table_input, outdated, errors):
            lines.append(f"What is complete: {table}")
    return "\n".join(lines)


def _write_partial_table(
    dataset: Dataset, table_input: Any, outdated: set[str], errors: dict[str, str]
) -> str | None:
    """Write a table of the complete sequences if others are not complete, and return its path."""
    # These take half a second to load, and every job reads the Snakefile.
    from flowpose.metrics.sequence import group_metric_files
    from flowpose.metrics.sequence_table import collect, write

    folder, title = dataset.folder, dataset.config["dataset"]
    scores = group_metric_files(list(dataset.sequences), table_input.poses, table_input.flows)
    complete, missing = {}, {}
    for name, files in scores.items():
        if outdated.isdisjoint([files.poses, *files.flows]):
            complete[name] = files
        else:
            own = (error for log, error in errors.items() if log.startswith(f"{folder}/{name}/"))
            missing[name] = next(own, "not finished")
    if f"{folder}/table.csv" in outdated and complete and missing:
        table = f"{folder}/partial_table"
        write(collect(title, complete, left_out=missing), f"{table}.csv", f"{table}.md")
        return f"{table}.csv"
    return None


def _error(log: Path, since: float) -> str:
    """The error of a job that failed after a time; or an empty text."""
    text = log.read_text() if log.exists() and log.stat().st_mtime >= since else ""
    if end := _END.search(text):
        return (end[2] or "").strip()
    return _KILLED if text else ""
