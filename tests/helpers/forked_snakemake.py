"""Runs Snakemake and its jobs in forks of a process that has already imported the large packages.

This saves two seconds per run, and up to five per job. The tests have about two hundred runs. That
process has imported flowpose, too. If a test has edited its copy of the code, the fork imports the
copy instead.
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
from collections.abc import Callable, Sequence
from functools import partial, partialmethod
from itertools import chain
from pathlib import Path

_TESTS = Path(__file__).parents[1]
LONGEST_S = 1800
FORKS = multiprocessing.get_context("forkserver")
FORKS.set_forkserver_preload(["preloaded"])
# Once filelock is imported, it raises an error if two threads fork at the same time.
_FORK_LOCK = threading.Lock()


def run_snakemake(
    arguments: Sequence[str],
    folder: Path,
    fork_jobs: bool = True,
    render: bool = False,
    module: str = "snakemake",
) -> tuple[int, str]:
    """Run `python -m snakemake` in a folder. Returns its exit status and its output.

    Without `fork_jobs`, each job starts a Python of its own, as it does for users. Forked jobs
    build their figures, but write empty files unless they should `render` them, which is slow.
    `module` can name another program of the project instead, such as `launching.calm`.
    """
    # On macOS, a fork after the import of PyTorch or OpenCV may crash.
    if sys.platform == "darwin":
        command = [sys.executable, "-m", module, *arguments]
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr
    with tempfile.NamedTemporaryFile() as file:
        printed = Path(file.name)
        execute = execute_in_fork if render else partial(execute_in_fork, prepare=_skip_rendering)
        execute = execute if fork_jobs else None
        given = (arguments, folder, printed, dict(os.environ), execute, module)
        process = FORKS.Process(target=_become_snakemake_of_folder, args=given)
        process.start()
        process.join(LONGEST_S)
        if process.exitcode is None:
            process.kill()
            process.join()
        assert process.exitcode is not None
        return process.exitcode, printed.read_text(newline="")


def _skip_rendering() -> None:
    sys.modules["matplotlib.figure"].Figure.savefig = lambda _, path, **__: Path(path).touch()


def _become_snakemake_of_folder(arguments: Sequence[str], folder: Path, *others) -> None:
    if _list_code(folder) != _list_code(_TESTS.parent):
        forget_project()
    become_snakemake(arguments, folder, *others)


def _list_code(home: Path) -> dict[str, tuple[int, int]]:
    """List the size and the date of each file of the workflow. A copy keeps both."""
    states = {}
    for parent, folders, names in chain(os.walk(home / "workflow"), os.walk(home / "envs")):
        folders[:] = set(folders) - {"__pycache__"}
        for path in (f"{parent}/{name}" for name in names):
            stat = os.stat(path)  # noqa: PTH116
            states[path.removeprefix(str(home))] = stat.st_size, stat.st_mtime_ns
    return states


def forget_project() -> None:
    """Let this fork import flowpose anew."""
    for name in list(sys.modules):
        if name.partition(".")[0] in ("flowpose", "planning", "running"):
            del sys.modules[name]


def become_snakemake(
    arguments: Sequence[str],
    folder: Path,
    printed: Path,
    environment: dict[str, str],
    execute: Callable | None,
    module: str = "snakemake",
) -> None:
    """Run Snakemake in this fork. `execute` replaces its way to run the script of a job."""
    # A search for garbage would make the fork copy all the memory of the preloaded modules.
    gc.freeze()
    with printed.open("ab") as file:
        for number in 1, 2:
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
    sys.argv[:] = [module, *arguments]

    import configargparse
    from snakemake.cli import main
    from snakemake.script import PythonScript

    # Its own version looks for subcommands, once for each option.
    configargparse.already_on_command_line = _has_option
    if execute:
        PythonScript.execute_script = partialmethod(_execute_script, execute)
    # A fork does not call these functions at its exit, as Python does.
    atexit._clear()
    try:
        if module == "snakemake":
            main()
        else:
            sys.path.insert(1, str(folder / "workflow/scripts"))
            os.execve = _continue_as_snakemake
            runpy.run_module(module, run_name="__main__")
    finally:
        # Otherwise each run would wait a second for a timer of Snakemake's scheduler.
        for thread in threading.enumerate():
            if isinstance(thread, threading.Timer):
                thread.cancel()
        atexit._run_exitfuncs()


def _continue_as_snakemake(_: str, command: list[str], environment: dict[str, str]) -> None:
    """Stand in for the `os.execve` with which `launching.calm` starts Snakemake."""
    from snakemake.cli import main
    from snakemake_interface_logger_plugins.registry import LoggerPluginRegistry

    os.environ.update(environment)
    sys.argv[:] = command[command.index("snakemake") :]
    LoggerPluginRegistry().collect_plugins()
    main()


def _has_option(arguments, names, *_, **__) -> bool:
    return any(argument.partition("=")[0] in names for argument in arguments)


def _execute_script(script, execute: Callable, path: str, edit: bool = False) -> None:
    started = time.monotonic()
    code = execute(script, path)
    if script.bench_record is not None:
        script.bench_record.running_time = time.monotonic() - started
    if code:
        raise subprocess.CalledProcessError(code, path)


def execute_in_fork(script, path: str, prepare: Callable[[], None] = lambda: None) -> int:
    """Run the file that Snakemake has written for a job. Returns its exit status."""
    with _FORK_LOCK:
        child = os.fork()
    if child == 0:
        code = 1
        try:
            # Another thread of Snakemake may have held the locks of the old streams.
            sys.stdout, sys.stderr = (os.fdopen(n, "w", 1, closefd=False) for n in (1, 2))
            signal.set_wakeup_fd(-1)
            prepare()
            code = run_script(path, script.threads)
        finally:
            os._exit(code)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def run_script(path: str, threads: int) -> int:
    """Run a script as a new Python would. Returns its exit status."""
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
