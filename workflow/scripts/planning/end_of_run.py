"""The last lines of a run: where the results are, or why jobs failed."""

import re
import shlex
from pathlib import Path

from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset

# The last lines of the log of a job that was not killed; see `jobs.job`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED = "killed, probably because the machine ran out of memory (try a smaller frames.max_side)"


def describe_results(dataset: Dataset, since: float) -> str:
    """Show the table of the run that began at this time, and say where its other results are."""

    def is_new(path: Path) -> bool:
        return path.exists() and path.stat().st_mtime >= since

    config, folder = dataset.config, Path(dataset.folder, next(iter(dataset.sequences), ""))
    lines = [*dataset.describe_labels(), f"Results: {dataset.folder} (see docs/results.md)"]
    if any(is_new(folder / name) for name in config.exports):
        lines.append(f"The pages and exports are of {dataset.study.shown.name!r} (the key show).")
    table = Path(dataset.folder, "table.md")
    if is_new(table):
        lines.insert(0, table.read_text("utf-8"))
    elif "table.csv" not in config.exports:
        targets = {
            shlex.quote(f"{config.results}/table.csv"): "scores of the pose and the flow",
            shlex.quote(f"{dataset.folder}/figure.png"): "a figure of both",
            shlex.quote(f"{folder}/flow/flo"): "the dense flow, adapted to the pose",
        }
        lines.append("For more, add one of these targets to the same command, before --config:")
        width = max(map(len, targets))
        lines += [f"    {path:{width}}  {meaning}" for path, meaning in targets.items()]
    if is_new(figure := Path(dataset.folder, "figure.png")):
        lines.append(f"Figure: {figure}")
    if is_new(page := folder / "page.html"):
        lines.append(f"Open in a browser: {page.resolve().as_uri()}")
    return "\n".join(lines)


def tidy_openpose_folders(dataset: Dataset) -> None:
    """Delete Snakemake's hidden file from each `openpose`. It then takes the date of the folder.

    Readers such as pose-format take every file in the folder for a frame.
    """
    for stamp in Path(dataset.folder).glob("**/openpose/.snakemake_timestamp"):
        stamp.unlink(missing_ok=True)


def report_failures(dataset: Dataset, since: float) -> str:
    """Say why jobs have failed, in a line for each. Snakemake does not know, but their logs do.

    Args:
        since: The start of the run, as `time.time()`. Older logs are ignored.
    """
    logs = [
        *Path(dataset.folder).glob("*/logs/**/*.log"),
        *Path(dataset.config.results, "logs", dataset.config.dataset).rglob("*.log"),
        *Path(DOWNLOADS, "logs").rglob("*.log"),
    ]
    errors = {log: error for log in sorted(logs) if (error := _read_error(log, since))}
    lines = [f"{log}: {error}" for log, error in errors.items()]
    folders = {folder for log in errors for folder in log.parents}
    failed = [name for name, item in dataset.sequences.items() if Path(item.folder) in folders]
    if 0 < len(failed) < len(dataset.sequences):
        option = shlex.quote(f"exclude=[{', '.join([*dataset.config.exclude, *failed])}]")
        lines.append(f"For tables without these sequences, add {option} to --config.")
    return "\n".join(lines) or "No job has logged an error. The log in .snakemake/log says more."


def _read_error(log: Path, since: float) -> str:
    """Read the error of a job, if it has one. A log without an end is that of a killed job."""
    if log.stat().st_mtime < since or not (text := log.read_text(errors="replace")):
        return ""
    end = _LOG_END.search(text)
    return (end[2] or "").strip() if end else _KILLED
