"""The files in which Snakemake and each of its jobs say what they do, and how they have ended.

A record has one line of JSON from the start of the process, and one from its end. A process cannot
report that it has been killed. So a record has the machine and the process ID, and the process
touches its record regularly, for readers on other machines.
"""

import json
import os
import platform
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from flowpose.io.storage.versions import VERSION_ITEM, upgrade_job_record

# The records of Snakemake's runs, one for each data set. A job's record is beside its log.
RUNS = Path(".snakemake/flowpose/runs")

_KILLED = (
    "killed, probably because the machine ran out of memory (try a smaller frames.max_side), "
    "unless this log shows a crash"
)
_HEARTBEAT_S = 20
# A network file system may show an old date for a minute.
_MAX_SILENCE_S = 120
# The start time of a process is known only this precisely.
_START_TOLERANCE_S = 2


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
        self._write("w", VERSION_ITEM | process | {"facts": facts})
        threading.Thread(target=self._keep_touching, daemon=True).start()

    def end(self, error: str = "", written: Sequence[str] = ()) -> None:
        """Note that the process has ended by itself, with its error or its outputs' hashes."""
        self._has_ended.set()
        # A full disk has no room for a new file, but usually for one more line.
        self._write("a", {"has_ended": True, "error": error, "written": written})

    def _write(self, mode: str, content: dict[str, Any]) -> None:
        # A record is no result, so a full disk must not fail the job here.
        with suppress(OSError):
            self._path.parent.mkdir(parents=True, exist_ok=True)
            with self._path.open(mode) as file:
                file.write(f"{json.dumps(content)}\n")

    def _keep_touching(self) -> None:
        while not self._has_ended.wait(_HEARTBEAT_S):
            with suppress(OSError):
                os.utime(self._path)


@dataclass(frozen=True)
class Record:
    """What a `Recorder` has written. Times are seconds since the epoch.

    Attributes:
        folder: The folder of the record.
        last_seen: When the process has last written or touched its record.
        has_ended: Whether the process has ended by itself. False if it runs, or was killed.
        error: The message with which a job has failed. Ctrl-C is no failure.
        written: The SHA-256 hashes of a job's pictures, tables and exports. An earlier flowpose has
            recorded none.
    """

    host: str
    pid: int
    started: float
    facts: dict[str, Any]
    folder: Path
    last_seen: float
    has_ended: bool = False
    error: str = ""
    written: Sequence[str] = ()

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

    def list_files(self, kind: str) -> list[str]:
        """List a job's "inputs" or "outputs", which its record has relative to its own folder."""
        return [os.path.normpath(self.folder / path) for path in self.facts[kind]]

    def explain_failure(self) -> str:
        """Say why a job that no longer runs has failed, or return "" if it has not."""
        if not has_record(Path(self.facts["log"])):
            return ""
        return self.error if self.has_ended else _KILLED


def _name_host() -> str:
    """Name this machine. A container with its own process IDs counts as another machine."""
    namespace = Path("/proc/self/ns/pid")
    return f"{platform.node()} {namespace.readlink() if namespace.is_symlink() else ''}"


def locate_record(log: Path) -> Path:
    """Return the path of the record of the job with this log."""
    return log.with_name(f".{log.stem}.jsonl")


def has_record(log: Path) -> bool:
    """Tell whether the latest attempt of the job with this log has written a record."""
    # Before each attempt, Snakemake deletes the log, but leaves the record of the attempt before.
    try:
        return log.stat().st_size > 0 and locate_record(log).exists()
    except FileNotFoundError:
        return False


def read_records(folders: Iterable[Path]) -> list[Record]:
    """Read all records in and below some folders, in the order in which their processes started.

    Raises:
        FlowposeError: A newer flowpose has written a record.
    """
    records = []
    for path in (path for folder in folders for path in folder.rglob("*.jsonl")):
        # A record is incomplete while it is written, or if the disk is full.
        with suppress(OSError, ValueError, TypeError):
            content = {"folder": path.parent, "last_seen": path.stat().st_mtime}
            for line in path.read_bytes().splitlines():
                content |= json.loads(line)
            records.append(Record(**upgrade_job_record(path, content)))
    return sorted(records, key=lambda record: record.started)


def map_makers(jobs: Iterable[Record]) -> dict[str, Record]:
    """Map each output of some jobs to the last of these jobs that has it."""
    return {output: job for job in jobs for output in job.list_files("outputs")}


def trace_jobs(results: Iterable[str], makers: Mapping[str, Record]) -> Iterator[Record]:
    """Yield the jobs that have made some results, the jobs that have made their inputs, etc."""
    paths, seen = list(results), set()
    while paths:
        if (path := paths.pop()) in makers and path not in seen:
            seen.add(path)
            yield makers[path]
            paths += makers[path].list_files("inputs")
