"""Which jobs have failed, and why. Snakemake does not say that, but their logs do."""

import json
import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from flowpose.storage.atomic import write_text

# The last lines of the log of a job that was not killed; see `jobs.job`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
_KILLED = "killed, probably because the machine ran out of memory (try a smaller frames.max_side)"
# The error of each sequence that has failed in the last run, for the key `skip_failed`.
_FAILURES = "failed.json"


def read_errors(logs: Iterable[Path], since: float) -> dict[Path, str]:
    """Read the errors of the jobs that have failed.

    Args:
        logs: The logs of any jobs. They need not exist.
        since: The start of the run, as `time.time()`. Older logs are ignored.

    Returns:
        The error in each log that has one. A log without an end is that of a killed job.
    """
    errors = {}
    for log in logs:
        text = log.read_text() if log.exists() and log.stat().st_mtime >= since else ""
        end = _LOG_END.search(text)
        if text and (end is None or end[2]):
            errors[log] = end[2].strip() if end else _KILLED
    return errors


def record_failures(folder: str, reasons: Mapping[str, str]) -> None:
    """Write the errors of sequences, by their names, into the folder of a data set."""
    write_text(Path(folder, _FAILURES), json.dumps(reasons, indent=1))


def recall_failures(folder: str) -> dict[str, str]:
    """Read what `record_failures` has written."""
    path = Path(folder, _FAILURES)
    return json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def forget_failures(folder: str) -> None:
    """Delete that list."""
    Path(folder, _FAILURES).unlink(missing_ok=True)
