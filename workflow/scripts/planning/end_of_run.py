"""The last lines of a run: where the results are, or why jobs failed."""

import re
import shlex
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any

from planning.dataset import Dataset

# The last lines of the log of a job that was not killed; see `jobs.job`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED_MESSAGE = (
    "killed, probably because the machine had no memory left (try a smaller frames.max_side)"
)


def list_further_targets(dataset: Dataset, sequence: str) -> dict[str, str]:
    """List the results that are made only on request, if the config's `exports` lack the table.

    Args:
        dataset: The data set of the run.
        sequence: The name of a sequence.

    Returns:
        What each result is, by its path, which is quoted for a shell.
    """
    folder = f"{dataset.folder}/{sequence}"
    targets = {
        f"{dataset.config['results']}/table.csv": "scores of the pose and the flow",
        f"{folder}/figure.png": "figures of both",
        f"{folder}/flow/flo": "the dense flow, adapted to the pose",
    }
    if "table.csv" in dataset.config["exports"]:
        return {}
    return {shlex.quote(path): meaning for path, meaning in targets.items()}


def describe_success(dataset: Dataset, jobs: Collection[Any]) -> str:
    """Say where the results are.

    Args:
        dataset: The data set of the run.
        jobs: All of Snakemake's jobs.

    Returns:
        The message. For a single video, it begins with the first lines of its motion.md.
    """
    lines = [f"Results: {dataset.folder} (what is what: docs/results.md)"]
    if len(dataset.sequences) == 1:
        folder = Path(dataset.folder, *dataset.sequences)
    else:
        folder = Path(dataset.folder)
    # Other files may be out of date.
    outputs = {str(path) for job in jobs for path in job.output}
    if f"{folder}/motion.md" in outputs:
        lines.insert(0, (folder / "motion.md").read_text(encoding="utf-8").split("\n\n")[1] + "\n")
    further = list_further_targets(dataset, next(iter(dataset.sequences), ""))
    if further and f"{dataset.folder}/table.csv" not in outputs:
        lines.append("For more, put one of these into the same command, before --config:")
        width = max(map(len, further))
        lines += [f"    {path:{width}}  {meaning}" for path, meaning in further.items()]
    if f"{folder}/page.html" in outputs:
        lines.append(f"Open in a browser: {(folder / 'page.html').resolve().as_uri()}")
    return "\n".join(["", *lines])


def remove_partial_table(dataset: Dataset, jobs: Collection[Any]) -> None:
    """Delete the partial table of an earlier run that failed, if the whole table is now current.

    Args:
        dataset: The data set of the run.
        jobs: All of Snakemake's jobs, after a success.
    """
    if any(f"{dataset.folder}/table.csv" in job.output for job in jobs):
        for path in Path(dataset.folder).glob("partial_table.*"):
            path.unlink()


def describe_failure(dataset: Dataset, jobs: Collection[Any], since: float) -> str:
    """Say why jobs failed. If only some sequences are complete, write a table of them.

    Args:
        dataset: The data set of the run.
        jobs: Snakemake's jobs that are not finished; some may not have begun.
        since: The start of the run, as `time.time()`.

    Returns:
        The message, with a line for each failed job.
    """
    logs = sorted(log for job in jobs for log in job.log)
    errors = {log: error for log in logs if (error := _read_error(Path(log), since))}
    lines = [f"{log}: {error}" for log, error in errors.items()]
    # With --sdm conda, Snakemake's own environment may lack the packages that write a table.
    with suppress(ModuleNotFoundError):
        # If these files exist, they are of earlier settings.
        outdated = {path for job in jobs for path in job.output}
        if table := _write_partial_table(dataset, outdated, errors):
            lines.append(f"What is complete: {table}")
    return "\n".join(lines)


def _write_partial_table(
    dataset: Dataset, outdated: set[str], errors: dict[str, str]
) -> str | None:
    """Write a table of the complete sequences if others are not complete, and return its path."""
    # These take half a second to load, and every job reads the Snakefile.
    from flowpose.metrics.sequence import group_metric_files
    from flowpose.metrics.sequence_table import build_table, write_table

    folder, title = dataset.folder, dataset.config["dataset"]
    metric_files = group_metric_files(list(dataset.sequences), **dataset.score_files())
    complete, missing = {}, {}
    for name, files in metric_files.items():
        if outdated.isdisjoint([files.poses, *files.flows]):
            complete[name] = files
        else:
            sequence_errors = (
                error for log, error in errors.items() if log.startswith(f"{folder}/{name}/")
            )
            missing[name] = next(sequence_errors, "not finished")
    if f"{folder}/table.csv" in outdated and complete and missing:
        table = f"{folder}/partial_table"
        write_table(build_table(title, complete, left_out=missing), f"{table}.csv", f"{table}.md")
        return f"{table}.csv"
    return None


def _read_error(log: Path, since: float) -> str:
    """Read a job's error from its log. It is empty if the job has not failed since that time."""
    text = log.read_text() if log.exists() and log.stat().st_mtime >= since else ""
    if end := _LOG_END.search(text):
        return (end[2] or "").strip()
    return _KILLED_MESSAGE if text else ""
