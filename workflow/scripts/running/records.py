"""The files in which Snakemake and each of its jobs say what they do, and that they are alive.

A process cannot report that it has been killed. So a record has the machine and the process ID,
and the process touches its record regularly, for readers on other machines.
"""

import json
import os
import platform
import re
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The records of Snakemake's runs, one for each data set. A job's record is beside its log.
RUNS = Path(".snakemake/flowpose/runs")
KILLED = "killed, probably because the machine ran out of memory (try a smaller frames.max_side)"

_HEARTBEAT_S = 20
# A network file system may show an old date for a minute.
_MAX_SILENCE_S = 120
# The start time of a process is known only this precisely.
_START_TOLERANCE_S = 2
# The last lines of the log of a job that was not killed; see `job.logged`.
_LOG_END = re.compile(r"^\S+ \S+ (failed: (.*)|interrupted|finished)\s*\Z", re.M | re.S)
# This is how `faulthandler` logs an illegal instruction, a segmentation fault and the like.
_CRASH = re.compile(r"^Fatal Python error: (.*)", re.M)


class Recorder:
    """Writes the record of this process, and touches it in the background until `end` is called.

    Args:
        path: The JSON file to write.
        **facts: What the process does, such as the inputs and outputs of a job.
    """

    def __init__(self, path: Path, **facts: Any) -> None:
        # With --directory, Snakemake returns to the caller's directory before it exits.
        self._path, self._has_ended = path.absolute(), threading.Event()
        process = {"host": _name_host(), "pid": os.getpid(), "started": time.time()}
        self._content = process | {"facts": facts}
        self._write()
        threading.Thread(target=self._keep_touching, daemon=True).start()

    def end(self) -> None:
        """Note that the process has ended by itself, with or without an error."""
        self._has_ended.set()
        self._write(has_ended=True)

    def _write(self, **more: Any) -> None:
        # A record is no result, so a full disk must not fail the job here.
        temporary = self._path.with_suffix(".part")
        with suppress(OSError):
            self._path.parent.mkdir(parents=True, exist_ok=True)
            temporary.write_text(json.dumps(self._content | more))
            temporary.replace(self._path)
        with suppress(OSError):
            temporary.unlink()

    def _keep_touching(self) -> None:
        while not self._has_ended.wait(_HEARTBEAT_S):
            with suppress(OSError):
                os.utime(self._path)


@dataclass(frozen=True)
class Record:
    """What a `Recorder` has written. Times are seconds since the epoch.

    Attributes:
        last_seen: When the process has last written or touched its record.
        has_ended: Whether the process has ended by itself. False if it runs, or was killed.
    """

    host: str
    pid: int
    started: float
    facts: dict[str, Any]
    last_seen: float
    has_ended: bool = False

    def is_running(self) -> bool:
        """Tell whether the process still runs. On another machine, a kill shows after 2 min."""
        # The jobs only write records, and their environments need not have this package.
        import psutil

        if self.has_ended:
            return False
        is_fresh = time.time() - self.last_seen < _MAX_SILENCE_S
        if self.host != _name_host():
            return is_fresh
        try:
            process = psutil.Process(self.pid)
            # A later process may have got the same ID. A step of the clock shifts the start time.
            is_same = is_fresh or process.create_time() < self.started + _START_TOLERANCE_S
            return is_same and process.status() != psutil.STATUS_ZOMBIE
        except psutil.Error:
            return False


def _name_host() -> str:
    """Name this machine. A container with its own process IDs counts as another machine."""
    namespace = Path("/proc/self/ns/pid")
    return f"{platform.node()} {namespace.readlink() if namespace.is_symlink() else ''}"


def read_records(paths: Iterable[Path]) -> list[Record]:
    """Read records in the order in which their processes started, and skip damaged ones."""
    records = []
    for path in paths:
        with suppress(OSError, ValueError):
            records.append(Record(**json.loads(path.read_bytes()), last_seen=path.stat().st_mtime))
    return sorted(records, key=lambda record: record.started)


def locate_record(log: Path) -> Path:
    """Return the path of a job's record. It outlives the log, which Snakemake deletes."""
    return log.with_name(f".{log.stem}.job")


def read_error(log: Path) -> str:
    """Read from its log why a job that no longer runs has failed.

    Returns:
        The job's error message, or `KILLED` if the log just stops. The text is empty if the job has
        finished or was interrupted with Ctrl-C, and if the log is empty or missing.
    """
    try:
        text = log.read_text(errors="replace")
    except FileNotFoundError:
        return ""
    if crash := _CRASH.search(text):
        return f"crashed: {crash[1]} (this log shows where)"
    if end := _LOG_END.search(text):
        return (end[2] or "").strip()
    return KILLED if text else ""
