"""The summary that is printed after a run: where the results are, or why jobs have failed."""

import re
import shlex
from pathlib import Path

from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset

# The last lines of the log of a job that was not killed; see `jobs.job`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED = "killed, probably because the machine ran out of memory (try a smaller frames.max_side)"
# This is how `faulthandler` logs an illegal instruction, a segmentation fault and the like.
_CRASH = re.compile(r"^Fatal Python error: (.*)", re.M)


def describe_results(dataset: Dataset, since: float) -> str:
    """Compose the summary of a successful run: the main table, and the paths of new results.

    Args:
        dataset: The sequences and the methods of the config.
        since: The start of the run, as from `time.time()`. Tables, figures and pages that are older
            are not mentioned.

    Returns:
        The text to print.
    """

    def is_new(path: Path) -> bool:
        return path.exists() and path.stat().st_mtime >= since

    folder = Path(dataset.folder, next(iter(dataset.sequences), ""))
    lines = [*dataset.describe_labels(), f"Results: {dataset.folder} (see docs/results.md)"]
    exports = list(map(Path, dataset.list_exports()))
    if len(dataset.study.list_main()) > 2 and any(map(is_new, exports)):
        name = dataset.study.shown.name
        lines.append(f"Pages and exports show the method {name!r}. For another, set show=NAME.")
    if is_new(table := Path(dataset.folder, "main_table.md")):
        whole = f"The full table, with controls and paired differences: {dataset.folder}/table.md"
        lines = [table.read_text("utf-8"), whole, *lines]
    if is_new(actions := Path(dataset.folder, "by_action.md")):
        lines.append(f"The errors of each action: {actions}")
    if is_new(cycles := Path(dataset.folder, "cycles.png")):
        lines.append(f"Figure of the flow in each cycle of the paper's method: {cycles}")
    if is_new(figure := Path(dataset.folder, "figure.png")):
        lines.append(f"Figure: {figure}")
    pages = [path for path in exports if path.name == "page.html" and path.exists()]
    if page := next(filter(is_new, pages or [folder / "page.html"]), None):
        lines.append(f"Open in a browser: {page.resolve().as_uri()}")
    return "\n".join(lines)


def tidy_openpose_folders(dataset: Dataset) -> None:
    """Delete Snakemake's hidden timestamp file from every exported folder of OpenPose files.

    Readers such as pose-format would mistake that file for a frame. Without the file, Snakemake
    uses the modification time of the folder.
    """
    for stamp in Path(dataset.folder).glob("**/openpose/.snakemake_timestamp"):
        stamp.unlink(missing_ok=True)


def report_failures(dataset: Dataset, since: float) -> str:
    """Collect the error messages of a run's failed jobs from their log files.

    Snakemake itself only reports that a job has failed, but not why.

    Args:
        dataset: The sequences and the methods of the config.
        since: The start of the run, as from `time.time()`. Older logs are ignored.

    Returns:
        The path of the log and the error for each failed job; empty if there is none. If only some
        sequences have failed, a last line says how to exclude them.
    """
    logs = [
        *Path(dataset.folder).glob("*/logs/**/*.log"),
        *Path(dataset.config.results, "logs", dataset.config.dataset).rglob("*.log"),
        *Path(DOWNLOADS, "logs").rglob("*.log"),
    ]
    errors = {log: error for log in sorted(logs) if (error := _read_error(log, since))}
    folders = {folder for log in errors for folder in log.parents}
    failed = [name for name, item in dataset.sequences.items() if Path(item.folder) in folders]
    lines = [f"{log}: {error}" for log, error in errors.items()]
    if 0 < len(failed) < len(dataset.sequences):
        option = shlex.quote(f"exclude=[{', '.join([*dataset.config.exclude, *failed])}]")
        lines.append(f"For tables without these sequences, add {option} to --config.")
    return "\n".join(lines)


def _read_error(log: Path, since: float) -> str:
    """Read from a job's log why the job failed; return an empty string if it did not fail.

    A log without a final status line means that the job was killed. Empty logs, and logs older than
    the time `since`, are ignored.
    """
    if log.stat().st_mtime < since or not (text := log.read_text(errors="replace")):
        return ""
    if crash := _CRASH.search(text):
        return f"crashed: {crash[1]} (this log shows where)"
    end = _LOG_END.search(text)
    return (end[2] or "").strip() if end else _KILLED
