"""The last lines of a run: where the results are, or why jobs failed."""

import shlex
from contextlib import suppress
from pathlib import Path

from flowpose.errors import FlowposeError
from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset
from planning.failures import delete_outdated, read_errors, recall_failures, record_failures


def list_further_targets(dataset: Dataset, sequence: str) -> dict[str, str]:
    """List the results that are made only on request, if the config's `exports` lack the table.

    Returns:
        What each result is, by its path, which is quoted for a shell.
    """
    if "table.csv" in dataset.config["exports"]:
        return {}
    folder = f"{dataset.folder}/{sequence}"
    targets = {
        f"{dataset.config['results']}/table.csv": "scores of the pose and the flow",
        f"{folder}/figure.png": "figures of both",
        f"{folder}/flow/flo": "the dense flow, adapted to the pose",
    }
    return {shlex.quote(path): meaning for path, meaning in targets.items()}


def describe_results(dataset: Dataset, since: float) -> str:
    """Say where the results of the run that began at this time are, and how to get more."""
    lines = [f"Results: {dataset.folder} (what is what: docs/results.md)"]
    further = list_further_targets(dataset, next(iter(dataset.reported), ""))
    table = Path(dataset.folder, "table.csv")
    if further and not (table.exists() and table.stat().st_mtime >= since):
        lines.append("For more, put one of these into the same command, before --config:")
        width = max(map(len, further))
        lines += [f"    {path:{width}}  {meaning}" for path, meaning in further.items()]
    return "\n".join(lines)


def report_failures(dataset: Dataset, since: float) -> str:
    """Say why the jobs of a run have failed, and clear up after them.

    Their sequences are noted for `skip_failed`.

    Args:
        dataset: The data set of the run.
        since: The start of the run, as `time.time()`.

    Returns:
        The message, with a line for each failed job.
    """
    config = dataset.config
    logs = [
        *Path(dataset.folder).glob("**/logs/**/*.log"),
        *Path(config["results"], "logs").glob("*.log"),
        *Path(config["results"], "logs", config["dataset"]).rglob("*.log"),
        *Path(DOWNLOADS, "logs").rglob("*.log"),
    ]
    errors = read_errors(logs, since)
    lines = sorted(f"{log}: {error}" for log, error in errors.items())
    # A download that has failed says nothing about the results.
    of_results = [log for log in errors if log.is_relative_to(config["results"])]
    if n_deleted := delete_outdated(of_results, config["results"]):
        lines.append(f"{n_deleted} later results were out of date, and have been deleted.")
    reasons = {}
    for log, error in errors.items():
        name = Path(log.as_posix().rpartition(f"{dataset.cache}/logs/")[0]).name
        if log.is_relative_to(dataset.folder) and dataset.entry(name):
            reasons[name] = error
    if reasons and set(dataset.reported) - dataset.find_affected(reasons).keys():
        # A full disk must not hide the errors of the jobs.
        with suppress(FlowposeError):
            skipped = recall_failures(dataset.folder) if config["skip_failed"] else {}
            record_failures(dataset.folder, skipped | reasons)
            lines.append("For tables without these sequences, add skip_failed=true to --config.")
    return "\n".join(lines)
