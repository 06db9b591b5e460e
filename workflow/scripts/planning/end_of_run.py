"""The last lines of a run: where the results are, or why jobs failed."""

import shlex
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError
from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset
from planning.failures import read_errors, recall_failures, record_failures

_SILENT = "did not finish and logged no error"


def describe_results(dataset: Dataset, since: float) -> str:
    """Say where the results of the run that began at this time are, and how to get more."""

    def is_new(path: Path) -> bool:
        return path.exists() and path.stat().st_mtime >= since

    config, folder = dataset.config, Path(dataset.folder, next(iter(dataset.sequences), ""))
    lines = [f"Results: {dataset.folder} (see docs/results.md)"]
    if "table.csv" not in config["exports"] and not is_new(Path(dataset.folder, "table.csv")):
        targets = {
            shlex.quote(f"{config['results']}/table.csv"): "scores of the pose and the flow",
            shlex.quote(f"{folder}/figure.png"): "figures of both",
            shlex.quote(f"{folder}/flow/flo"): "the dense flow, adapted to the pose",
        }
        lines.append("For more, add one of these targets to the same command, before --config:")
        width = max(map(len, targets))
        lines += [f"    {path:{width}}  {meaning}" for path, meaning in targets.items()]
    if is_new(page := folder / "page.html"):
        lines.append(f"Open in a browser: {page.resolve().as_uri()}")
    return "\n".join(lines)


def tidy_openpose_folders(dataset: Dataset) -> None:
    """Delete Snakemake's hidden file from each `openpose`. It then takes the date of the folder.

    Readers such as pose-format take every file in the folder for a frame.
    """
    for stamp in Path(dataset.folder).glob("*/openpose/.snakemake_timestamp"):
        stamp.unlink(missing_ok=True)


def report_failures(dataset: Dataset, dag: Any, since: float) -> str:
    """Say why the jobs of a run have failed.

    Their sequences are noted for `skip_failed`.

    Args:
        dataset: The data set of the run.
        dag: Snakemake's jobs.
        since: The start of the run, as `time.time()`.

    Returns:
        The message, with a line for each failed job.
    """
    config = dataset.config
    logs = [
        *Path(dataset.folder).glob("**/logs/**/*.log"),
        Path(config["results"], "logs", "all_runs.log"),
        *Path(config["results"], "logs", config["dataset"]).rglob("*.log"),
        *Path(DOWNLOADS, "logs").rglob("*.log"),
    ]
    errors = read_errors(logs, since)
    lines = sorted(f"{log}: {error}" for log, error in errors.items())
    reasons = {}
    for log, error in errors.items():
        name = Path(log.as_posix().rpartition(f"{dataset.cache}/logs/")[0]).name
        if log.is_relative_to(dataset.folder) and dataset.entry(name):
            reasons[name] = error
    unfinished, silent = set(dag.needrun_jobs()), {}
    for job in sorted(unfinished, key=lambda job: list(job.output)):
        name = Path(job.wildcards.get("sequence", "")).name
        if name and name not in reasons and unfinished.isdisjoint(dag.dependencies[job]):
            silent.setdefault(name, job)
    if silent:
        first, *others = silent.values()
        example = f"{first.output[0]}: {first.rule} {_SILENT}"
        lines.append(example + (f"; the same for {len(others)} more" if others else ""))
    # They may only have been interrupted. So they are skipped only if the user asks for that anew.
    if not config["skip_failed"]:
        reasons |= {name: f"{job.rule} {_SILENT}" for name, job in silent.items()}
    if reasons and dataset.sequences.keys() - reasons.keys():
        # A full disk must not hide the errors of the jobs.
        with suppress(FlowposeError):
            skipped = recall_failures(dataset.folder) if config["skip_failed"] else {}
            record_failures(dataset.folder, skipped | reasons)
            lines.append("For tables without these sequences, add skip_failed=true to --config.")
    return "\n".join(lines)
