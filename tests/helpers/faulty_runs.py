"""Runs of Snakemake with one core, in which a job fails or survives at a chosen moment.

Snakemake and that job are forks of a server. The server runs the other jobs itself, which is
faster. After each, it forgets all code that a test may edit.
"""

import fcntl
import importlib
import logging
import multiprocessing
import os
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import chdir, redirect_stderr, suppress
from dataclasses import dataclass
from functools import partial
from itertools import count
from multiprocessing.connection import Connection
from pathlib import Path
from time import sleep
from typing import Literal

from filelock import FileLock, Timeout
from forked_snakemake import FORKS, LONGEST_S, become_snakemake, execute_in_fork, run_script

# Each job imports these anew: the first for its starting time, and the second as tests edit it.
_FRESH_MODULES = ("running.job", "factor")
# A job waits no longer for survivors, because they may be waiting for its own lock.
_LONGEST_JOB_S = 5


@dataclass(frozen=True)
class Fault:
    """What happens to one script of a run. All of them also list their outputs in `started.txt`.

    Attributes:
        kind: Some strike when it completes a file: an "error", or SIGKILL for the "job" or for the
            whole "run". For a "survivor", only Snakemake is killed, and the job pauses until
            `end_survivors` is called, or until another job waits for it. Or the "survivors end"
            at that moment. Two kinds strike before its first line: it is a "late survivor", or it
            is "refused", as by a cluster.
        job: How many scripts start before it.
        file: How many files it completes before that.
    """

    kind: Literal["error", "job", "run", "survivor", "late survivor", "refused", "survivors end"]
    job: int = 0
    file: int = 0


def end_survivors(folder: Path, longest_s: float = LONGEST_S) -> None:
    """Let the paused jobs of killed runs go on, and wait for their end."""
    _wake_survivors(folder)
    for path in folder.glob("*.survivor"):
        with suppress(Timeout), FileLock(path, timeout=longest_s):
            path.unlink(missing_ok=True)


class Server(ProcessPoolExecutor):
    """A process that calls `prepare` once, and then waits for runs."""

    def __init__(self, prepare: Callable[[], None]) -> None:
        super().__init__(1, FORKS, prepare)

    def run(self, arguments: Sequence[str], folder: Path, fault: Fault | None) -> tuple[int, str]:
        """Run Snakemake in a folder. Returns its exit status and its output."""
        return self.submit(_serve_run, arguments, folder, fault).result()


def _serve_run(arguments: Sequence[str], folder: Path, fault: Fault | None) -> tuple[int, str]:
    to_snakemake, to_server = multiprocessing.Pipe()
    execute = partial(_execute, to_server, fault, count())
    with tempfile.NamedTemporaryFile() as file, chdir(folder):
        printed = Path(file.name)
        given = (arguments, folder, printed, dict(os.environ), execute)
        process = multiprocessing.get_context("fork").Process(target=become_snakemake, args=given)
        process.start()
        while process.is_alive():
            if to_snakemake.poll(0.05):
                to_snakemake.send(_serve_job(to_snakemake.recv(), printed))
        return process.exitcode, printed.read_text()


def _serve_job(path: str, printed: Path) -> int:
    folders, time.sleep = list(sys.path), _wait_for_lock
    with printed.open("a") as stream, redirect_stderr(stream):
        code = run_script(path, threads=1)
    sys.path[:], time.sleep = folders, sleep
    logging.root.handlers.clear()
    forget_code()
    return code


def forget_code() -> None:
    """Forget the modules that a test may edit, and all digests. No edit changes the imports."""
    for name in _FRESH_MODULES:
        sys.modules.pop(name, None)
    for name in ("digest_code", "digest_modules", "_digest_module", "_parse"):
        getattr(sys.modules["planning.code_digest"], name).cache_clear()
    importlib.invalidate_caches()


def _execute(
    server: Connection, fault: Fault | None, numbers: Iterator[int], script, path: str
) -> int:
    """Take the place of Snakemake's call of a script."""
    with Path("started.txt").open("a") as file:
        file.writelines(f"{output}\n" for output in script.output)
    if fault and fault.job == next(numbers):
        return execute_in_fork(script, path, partial(_arm, fault))
    server.send(path)
    return server.recv()


def _arm(fault: Fault) -> None:
    """Make this job fail. Each file that it writes is completed by a call of `fsync`."""
    files, time.sleep = count(), _wait_for_lock

    def strike(_: int) -> None:
        match next(files) == fault.file and fault.kind:
            case "survivor":
                _survive()
            case "survivors end":
                end_survivors(Path(), _LONGEST_JOB_S)
            case "error":
                raise ArithmeticError("a fault of the test")
            case "run" | "job":
                if fault.kind == "run":
                    os.kill(os.getppid(), signal.SIGKILL)
                os.kill(os.getpid(), signal.SIGKILL)

    if fault.kind == "refused":
        os._exit(1)
    elif fault.kind == "late survivor":
        _survive()
    else:
        os.fsync = strike


def _survive() -> None:
    """Kill Snakemake, and pause. This process holds a lock until it ends."""
    signal.alarm(LONGEST_S)
    fcntl.flock(os.open(f"{os.getpid()}.survivor", os.O_CREAT | os.O_WRONLY), fcntl.LOCK_EX)
    (paused := Path(f"{os.getpid()}.paused")).touch()
    os.kill(os.getppid(), signal.SIGKILL)
    while paused.exists():
        sleep(0.05)


def _wake_survivors(folder: Path) -> None:
    for path in folder.glob("*.paused"):
        path.unlink(missing_ok=True)


def _wait_for_lock(_: float) -> None:
    """A job sleeps only while another one has its lock."""
    _wake_survivors(Path())
    sleep(0.05)
