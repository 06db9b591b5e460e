"""The last lines of a run: where the results are, or why jobs failed."""

import json
import os
import re
import shlex
from collections import defaultdict
from pathlib import Path

from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset

# The last lines of the log of a job that was not killed; see `jobs.job`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED = "killed, probably because the machine ran out of memory (try a smaller frames.max_side)"
# This is how `faulthandler` logs an illegal instruction, a segmentation fault and the like.
_CRASH = re.compile(r"^Fatal Python error: (.*)", re.M)
_MAX_PAGES = 5


def describe_results(dataset: Dataset, since: float) -> str:
    """Show the table of the run that began at this time, and say where its other results are."""

    def is_new(path: Path) -> bool:
        return path.exists() and path.stat().st_mtime >= since

    config, folder = dataset.config, Path(dataset.folder, next(iter(dataset.sequences), ""))
    lines = [*dataset.describe_labels(), f"Results: {dataset.folder} (see docs/results.md)"]
    exports = list(map(Path, dataset.list_exports()))
    if len(dataset.study.list_main()) > 2 and any(map(is_new, exports)):
        name = dataset.study.shown.name
        lines.append(f"The pages and exports are of the row {name!r}. For another, set show=NAME.")
    if config.people:
        lines += _describe_people(dataset)
    if is_new(table := Path(dataset.folder, "table.md")):
        lines.insert(0, table.read_text("utf-8"))
    elif (video := config.video or config.videos) and not config.people:
        lines.append(f"For the flow, and for everybody: make video VIDEO={shlex.quote(video)}")
    if is_new(figure := Path(dataset.folder, "figure.png")):
        lines.append(f"Figure: {figure}")
    pages = [path for path in exports if path.name == "page.html" and path.exists()]
    if not config.people:
        pages = list(filter(is_new, pages or [folder / "page.html"]))[:1]
    if config.people and not pages:
        lines += [f"    {path}" for path in exports[:_MAX_PAGES] if path.exists()]
    if len(pages) > _MAX_PAGES:
        lines.append(f"These are the first {_MAX_PAGES} of {len(pages)} pages.")
    lines += [f"Open in a browser: {page.resolve().as_uri()}" for page in pages[:_MAX_PAGES]]
    return "\n".join(lines)


def _describe_people(dataset: Dataset) -> list[str]:
    """Say who is left out of the scenes, and why."""
    by_reason = defaultdict(list)
    for name, reason in dataset.left_out.items():
        by_reason[reason].append(_name_person(name))
    lines = [f"Left out ({reason}): {', '.join(names)}." for reason, names in by_reason.items()]
    for name, reason in dataset.missing.items():
        errors = (
            _read_error(log, since=0) for log in Path(dataset[name].folder).glob("logs/*.log")
        )
        lines.append(f"Left out {_name_person(name)}: {next(filter(None, errors), reason)}")
    if any(len(names) > 1 for names in dataset.scenes.values()):
        lines.append("The distances between people depend on their heights (docs/own-video.md).")
    return lines


def _name_person(sequence: str) -> str:
    video, _, number = sequence.partition("+")
    return f"person {number or 1} of {video}"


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
    # The failure of a scene is not that of one person.
    folders = {folder for log in errors if log.parent.name != "scene" for folder in log.parents}
    failed = [name for name, item in dataset.sequences.items() if Path(item.folder) in folders]
    if 0 < len(failed) < len(dataset.sequences):
        excluded = [*dataset.config.exclude, *failed]
        # `make video` goes on with the key in this file.
        if file := os.environ.get("FLOWPOSE_FAILED"):
            Path(file).write_text(f"exclude={json.dumps(excluded, ensure_ascii=False)}", "utf-8")
            lines.append(f"The run goes on without {', '.join(map(_name_person, failed))}.")
        else:
            option = shlex.quote(f"exclude=[{', '.join(excluded)}]")
            lines.append(f"For tables without these sequences, add {option} to --config.")
    return "\n".join(lines)


def _read_error(log: Path, since: float) -> str:
    """Read the error of a job, if it has one. A log without an end is that of a killed job."""
    if log.stat().st_mtime < since or not (text := log.read_text(errors="replace")):
        return ""
    if crash := _CRASH.search(text):
        return f"crashed: {crash[1]} (this log shows where)"
    end = _LOG_END.search(text)
    return (end[2] or "").strip() if end else _KILLED
