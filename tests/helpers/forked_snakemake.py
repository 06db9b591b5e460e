"""Runs Snakemake and its jobs in forks of a process that has already imported the large packages.

This saves two seconds per run, and up to five per job. The tests have about two hundred runs. The
project's own code is imported anew by each run, so tests can edit it.
"""

import atexit
import gc
import logging
import multiprocessing
import os
import runpy
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partialmethod
from itertools import count
from pathlib import Path
from typing import Literal

_TESTS = Path(__file__).parents[1]
_LONGEST_S = 1800
_FORKS = multiprocessing.get_context("forkserver")
_PRELOADED = """
snakemake.cli snakemake.report.html_reporter snakemake.script snakemake_executor_plugin_slurm
smart_open av cv2 filelock h5py jaxtyping
matplotlib.backends.backend_agg matplotlib.backends.backend_pdf matplotlib.figure pandas pooch
pydantic.main pydantic.types scipy.interpolate scipy.io scipy.ndimage scipy.optimize scipy.signal
scipy.sparse scipy.spatial scipy.stats tabulate torch._dynamo torchvision tqdm yaml
"""
_FORKS.set_forkserver_preload(_PRELOADED.split())


@dataclass(frozen=True)
class Fault:
    """What happens to one job of a run. All jobs also list their outputs in `started.txt`.

    Attributes:
        kind: "refused" ends it before it has a log, as when a cluster does not take it. The others
            strike when it completes a file: an "error", or SIGKILL for the "job" or the "run".
        job: How many jobs start before it.
        file: How many files it completes before that.
    """

    kind: Literal["refused", "error", "job", "run"]
    job: int = 0
    file: int = 0


def run_snakemake(
    arguments: Sequence[str], folder: Path, fork_jobs: bool = True, fault: Fault | None = None
) -> tuple[int, str]:
    """Run `python -m snakemake` in a folder. Returns its exit status and output, errors last.

    Without `fork_jobs`, each job starts a Python of its own, as it does for users.
    """
    with tempfile.TemporaryDirectory() as scratch:
        printed = [Path(scratch, name) for name in ("stdout", "stderr")]
        given = (arguments, folder, printed, dict(os.environ), fork_jobs, fault)
        process = _FORKS.Process(target=_run, args=given)
        process.start()
        process.join(_LONGEST_S)
        if process.exitcode is None:
            process.kill()
            process.join()
        assert process.exitcode is not None
        return process.exitcode, "".join(path.read_text() for path in printed)


def _run(
    arguments: Sequence[str],
    folder: Path,
    printed: list[Path],
    environment: dict[str, str],
    fork_jobs: bool,
    fault: Fault | None,
) -> None:
    # A search for garbage would make the fork copy all the memory of the preloaded modules.
    gc.freeze()
    for number, path in enumerate(printed, 1):
        with path.open("wb") as file:
            os.dup2(file.fileno(), number)
    os.environ.clear()
    os.environ.update(environment)
    os.chdir(folder)
    # Modules of the project must come from this folder. Snakemake adds it to the path.
    ours = (_TESTS, _TESTS.parent / "workflow")
    sys.path[:] = [
        str(folder),
        *(path for path in sys.path if not any(map(Path(path).is_relative_to, ours))),
    ]
    sys.argv[:] = ["snakemake", *arguments]

    from snakemake.cli import main
    from snakemake.script import PythonScript

    if fork_jobs:
        PythonScript.execute_script = partialmethod(_execute_in_fork, fault, count())
    # A fork does not call these functions at its exit, as Python does.
    atexit._clear()
    try:
        main()
    finally:
        # Otherwise each run would wait a second for a timer of Snakemake's scheduler.
        for thread in threading.enumerate():
            if isinstance(thread, threading.Timer):
                thread.cancel()
        atexit._run_exitfuncs()


def _execute_in_fork(
    script, fault: Fault | None, numbers: Iterator[int], path: str, edit: bool = False
) -> None:
    """Run the file that Snakemake has written for a job, and wait for its end."""
    started, is_struck = time.monotonic(), fault and fault.job == next(numbers)
    if fault:
        with Path("started.txt").open("a") as file:
            file.writelines(f"{output}\n" for output in script.output)
    if (child := os.fork()) == 0:
        code = 1
        try:
            if is_struck:
                _arm(fault)
            code = _run_job(path, script.threads)
        finally:
            os._exit(code)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if script.bench_record is not None:
        script.bench_record.running_time = time.monotonic() - started
    if code:
        raise subprocess.CalledProcessError(code, path)


def _arm(fault: Fault) -> None:
    """Make this job fail. Each file that it writes is completed by a call of `fsync`."""
    files = count()

    def strike(_: int) -> None:
        if next(files) != fault.file:
            return
        if fault.kind == "error":
            raise RuntimeError("a fault of the test")
        if fault.kind == "run":
            os.kill(os.getppid(), signal.SIGKILL)
        os.kill(os.getpid(), signal.SIGKILL)

    if fault.kind == "refused":
        os._exit(1)
    os.fsync = strike


def _run_job(path: str, threads: int) -> int:
    """Run a script as a new Python would. Returns its exit status."""
    # Another thread of Snakemake may have held the locks of the old streams.
    sys.stdout, sys.stderr = (os.fdopen(number, "w", 1, closefd=False) for number in (1, 2))
    signal.set_wakeup_fd(-1)
    logging.root.handlers.clear()
    gc.freeze()
    os.environ["OMP_NUM_THREADS"] = str(threads)
    sys.modules["torch"].set_num_threads(threads)
    try:
        runpy.run_path(path, run_name="__main__")
    except SystemExit as end:
        if isinstance(end.code, str):
            print(end.code, file=sys.stderr)
            return 1
        return end.code or 0
    except BaseException:
        traceback.print_exc()
        return 1
    return 0
