"""The log, progress bar, error messages and record of a rule's script."""

import gc
import logging
import os
import platform
import re
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from filelock import FileLock, Timeout

from flowpose.errors import FlowposeError, check
from flowpose.storage.atomic import sha256
from flowpose.storage.manifest import FOLDER_MANIFEST, check_folder
from flowpose.storage.notes import start_notes
from flowpose.storage.provenance import (
    Provenance,
    get_software_versions,
    locate_record,
    read_record,
    write_record,
)

# Ctrl-C during the imports ends a script without a traceback. So scripts import this module first.
signal.signal(signal.SIGINT, signal.SIG_DFL)

# Imports make no garbage, so it is not collected until the job begins.
gc.disable()
# Many containers forbid this. Then every job would compile the library anew, in up to 0.3 s.
sys.dont_write_bytecode = False

# OpenCV would use all cores, also those of other jobs. Our images are too small to gain from it.
os.environ.setdefault("OPENCV_FOR_THREADS_NUM", "1")
# Idle threads of OpenBLAS sleep after 2**20 cycles. By default, each spins for a tenth of a second.
os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "20")
# Pydantic would search all installed packages for plugins.
os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")

# The time until a progress bar appears, and between its updates.
_TERMINAL_INTERVAL_S = 0.5
# The same if the output is a file, which would grow quickly.
_LOG_INTERVAL_S = 15
# On the screen, a longer warning is cut off. The log has all of it.
_MAX_WARNING_CHARACTERS = 600


@contextmanager
def job(snakemake) -> Iterator[Provenance]:
    """Run the body of a rule's script with a log, and yield the provenance for its HDF5 outputs.

    An error ends the script, and is the last line of the log. After a success, each output gets a
    record with its key.
    """
    # The modules are not searched for garbage again, not even at the exit.
    gc.freeze()
    gc.enable()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, _raise_on_sigterm)
    log = Path(snakemake.log[0])
    lock = _wait_for_same_job(log)
    _start_log(snakemake, log)
    try:
        if snakemake.resources.get("data_check_lock") == 1:
            _stop_if_failed(snakemake.config["check_logs"])
        # Downloads and `check` have no recipe, as they are not part of the plan.
        recipe = snakemake.params.get("recipe", {})
        provenance = _collect_provenance(snakemake, recipe)
        _check_inputs(recipe, provenance.inputs)
        if recipe.get("notes"):
            start_notes(**recipe["notes"])
        yield provenance
        for output in snakemake.output:
            write_record(output, provenance, recipe)
    except KeyboardInterrupt:
        logging.error("interrupted")
        sys.exit(130)
    except Exception as error:
        message = str(error)
        if not isinstance(error, FlowposeError):
            logging.error(traceback.format_exc())
            message = f"{type(error).__name__}: {error} (traceback: {log})"
        logging.error("failed: %s: %s", _describe_job(snakemake), message)
        sys.exit(f"\n{_describe_job(snakemake)}: {message}\n")
    else:
        logging.info("finished")
    finally:
        lock.release()


def get_source(snakemake, kind: str) -> dict[str, Any] | None:
    """Join the format of an input with the paths of its files.

    Args:
        snakemake: The job's `snakemake` object, with the option `sources`.
        kind: "pose", "keypoints", "truth" or "true_flow".

    Returns:
        The argument for `read_source`. None if the job does not read this input.
    """
    sources = snakemake.params.options["sources"]
    if kind not in sources:
        return None
    files = {
        # A manifest stands for its folder.
        name.removeprefix(f"{kind}_"): path.removesuffix(f"/{FOLDER_MANIFEST}")
        for name, path in snakemake.input.items()
        if name.startswith(f"{kind}_")
    }
    return sources[kind] | files


def get_device(snakemake) -> str:
    """Get "auto", "cpu" or "cuda" from a job's resource `gpu`.

    A job must not hold a GPU while it computes on the CPU.
    """
    device = snakemake.config["device"]
    return "cuda" if device == "auto" and snakemake.resources.gpu else device


def _describe_job(snakemake) -> str:
    """The rule of a job and its wildcards, for messages."""
    return " ".join([snakemake.rule, *map(str, snakemake.wildcards)])


def progress(snakemake, unit: str, n_items: int | None = None) -> Callable[[Iterable], Iterable]:
    """Make a progress bar for a job. The result wraps an iterable, like `tqdm`.

    Args:
        unit: What is counted, such as "frame".
        n_items: The number of items, for an iterable without a length.
    """
    # Most jobs have no bar, and need not wait for this import.
    from tqdm import tqdm

    in_terminal = sys.stderr.isatty()
    interval = _TERMINAL_INTERVAL_S if in_terminal else _LOG_INTERVAL_S

    def bar(iterable: Iterable) -> Iterable:
        return tqdm(
            iterable,
            desc=_describe_job(snakemake),
            unit=unit,
            total=n_items if not hasattr(iterable, "__len__") else None,
            delay=interval,
            mininterval=interval,
            # A file cannot erase a line.
            leave=not in_terminal,
        )

    return bar


def _raise_on_sigterm(*_: object) -> None:
    """End a job that was told to stop. If it is killed instead, its log has no end."""
    raise FlowposeError("terminated by a user or by the cluster's time limit")


def _stop_if_failed(logs: Iterable[str]) -> None:
    """Raise a FlowposeError if the job of one of these logs has failed."""
    for log in map(Path, logs):
        if log.exists() and re.search(r"^\S+ \S+ failed: ", log.read_text(), re.MULTILINE):
            raise FlowposeError(f"not started, as {log} has an error (correct it, and run check)")


def _start_log(snakemake, log: Path) -> None:
    """Begin the log with the job's rule, files and GPUs."""
    logging.basicConfig(
        level=logging.INFO, format="%(asctime)s %(message)s", filename=log, filemode="w"
    )
    # Warnings are also for the screen. An error is shown when the job ends.
    screen = logging.StreamHandler()
    screen.addFilter(lambda record: record.levelno == logging.WARNING)
    name = _describe_job(snakemake).replace("%", "%%")
    screen.setFormatter(logging.Formatter(f"\n{name}: %(message).{_MAX_WARNING_CHARACTERS}s\n"))
    logging.getLogger().addHandler(screen)
    # It logs every font that it embeds in a PDF.
    logging.getLogger("fontTools").setLevel(logging.WARNING)
    # A full disk is reported once, for the output.
    logging.raiseExceptions = False
    logging.info("%s, %d threads: %s", snakemake.rule, snakemake.threads, snakemake.output)
    if gpus := os.environ.get("SLURM_STEP_GPUS", os.environ.get("CUDA_VISIBLE_DEVICES")):
        logging.info("%s has reserved GPU %s", platform.node(), gpus)


def _collect_provenance(snakemake, recipe: Mapping[str, Any]) -> Provenance:
    """The provenance of a job's outputs.

    Raises:
        InputError: A file of a downloaded folder is missing or has changed.
    """
    params, marker = snakemake.params, snakemake.input.get("marker")
    inputs = {str(path): sha256(path) for path in snakemake.input if path != marker}
    for path in inputs:
        if Path(path).name == FOLDER_MANIFEST:
            check_folder(Path(path))
    return Provenance(
        stage=snakemake.rule,
        parameters={"settings": params.get("settings", {}), **params.get("options", {})},
        threads=snakemake.threads,
        code=recipe.get("code_digest", ""),
        inputs=inputs,
        software=get_software_versions(),
        key=params.get("key", ""),
    )


def _check_inputs(recipe: Mapping[str, Any], checksums: Mapping[str, str]) -> None:
    """Raise an InputError if an earlier result is not the one that the job's key stands for.

    Snakemake uses an outdated file if it cannot make it again, or is told not to.
    """
    for path, key in recipe.get("results", {}).items():
        record = read_record(locate_record(path))
        problem = "out of date: it was made with other settings, code or inputs"
        remedy = "run the same command again; if that does not help, request this file as a target"
        check(record and record.key == key, path, problem, remedy)
        problem = "damaged: its content has changed since it was written"
        remedy = "delete it, and run the workflow to make it again"
        check(record.sha256 == checksums[path], path, problem, remedy)


def _wait_for_same_job(log: Path) -> FileLock:
    """Lock a log. Wait for an earlier run's process with the same job, if Snakemake was killed."""
    # The log itself is locked, so that no file is left behind.
    lock = FileLock(log, fallback_to_soft=False)
    # Some file systems have no locks.
    with suppress(OSError):
        try:
            lock.acquire(blocking=False)
        except Timeout:
            print(f"{log}: waiting for the same job from an earlier run", file=sys.stderr)
            lock.acquire(poll_interval=0.5)
    return lock
