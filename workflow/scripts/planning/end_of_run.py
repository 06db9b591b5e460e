"""The last lines of a run: where the results are, or why jobs failed."""

import re
import shlex
from collections.abc import Collection, Mapping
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
    if len(dataset.reported) == 1:
        folder = Path(dataset.folder, *dataset.reported)
    else:
        folder = Path(dataset.folder)
    # Other files may be out of date.
    outputs = {str(path) for job in jobs for path in job.output}
    if f"{folder}/motion.md" in outputs:
        lines.insert(0, (folder / "motion.md").read_text(encoding="utf-8").split("\n\n")[1] + "\n")
    further = list_further_targets(dataset, next(iter(dataset.reported), ""))
    if further and f"{dataset.folder}/table.csv" not in outputs:
        lines.append("For more, put one of these into the same command, before --config:")
        width = max(map(len, further))
        lines += [f"    {path:{width}}  {meaning}" for path, meaning in further.items()]
    if f"{folder}/page.html" in outputs:
        lines.append(f"Open in a browser: {(folder / 'page.html').resolve().as_uri()}")
    return "\n".join(["", *lines])


def read_errors(jobs: Collection[Any], since: float) -> dict[Any, str]:
    """Find out why jobs failed.

    Args:
        jobs: Snakemake's jobs that are not finished; some may not have begun.
        since: The start of the run, as `time.time()`.

    Returns:
        The error of each job that has failed.
    """
    errors = {job: _read_error(Path(job.log[0]), since) for job in jobs if job.log}
    return {job: error for job, error in errors.items() if error}


def describe_failure(
    errors: Mapping[Any, str], tables: Collection[Any], old: Collection[str]
) -> str:
    """Say why jobs failed, and where the tables of the other sequences are.

    Args:
        errors: The result of `read_errors`.
        tables: The jobs whose tables were written from what has finished.
        old: The tables that could not be written, and are those of an earlier run.

    Returns:
        The message, with a line for each failed job.
    """
    lines = sorted(f"{job.log[0]}: {error}" for job, error in errors.items())
    if any(job.rule.name == "fuse_views" for job in errors):
        lines.append("Each view keeps its own pose, in a folder with its name (docs/views.md).")
    if paths := [path for job in tables for path in job.output if path.endswith(".md")]:
        lines.append(f"These tables have only the sequences that finished: {', '.join(paths)}")
    if old:
        lines.append(f"These tables are still those of an earlier run: {', '.join(old)}")
    return "\n".join(lines)


def _read_error(log: Path, since: float) -> str:
    """Read a job's error from its log. It is empty if the job has not failed since that time."""
    text = log.read_text() if log.exists() and log.stat().st_mtime >= since else ""
    if end := _LOG_END.search(text):
        return (end[2] or "").strip()
    return _KILLED_MESSAGE if text else ""
