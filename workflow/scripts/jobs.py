"""The log, settings, progress bar and error messages of a rule's script."""

import ctypes
import faulthandler
import gc
import json
import logging
import os
import platform
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, check
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.manifest import FOLDER_MANIFEST, check_folder
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.user_files import delete_bytecode
from flowpose.run.inputs import digest_value
from flowpose.settings import VideoSettings
from planning.code_digest import digest_training, list_edited
from planning.given_files import digest_file, digest_user_code

# Snakemake has written the job's inputs and parameters into this file. Python may start much later.
_SCRIPT = Path(sys.argv[0])
_STARTED = _SCRIPT.stat().st_mtime if _SCRIPT.is_file() else time.time()

# The time until a progress bar appears, and between its updates.
_TERMINAL_INTERVAL_S = 0.5
# The same if the output is a file, which would grow quickly.
_LOG_INTERVAL_S = 15
# On the screen, a longer warning is cut off. The log has all of it.
_MAX_WARNING_CHARACTERS = 600

# Parameters of mallopt, from malloc.h.
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
# Smaller blocks come from the heap, where they can be reused. This is glibc's maximum.
_MMAP_THRESHOLD_BYTES = 32 * 2**20
# The heap keeps this much free memory before it returns any to the system.
_TRIM_THRESHOLD_BYTES = 2**30


@contextmanager
def job(snakemake) -> Iterator[Provenance]:
    """Run the body of a rule's script with a log, and yield the provenance for its HDF5 outputs.

    An error ends the script, and is the last line of the log. The job also fails if its code or
    its inputs change after the planning.
    """
    # The modules are not searched for garbage again, not even at the exit. That saves up to 0.5 s.
    gc.freeze()
    log = Path(snakemake.log[0])
    # If Snakemake was killed, an earlier run's process may still work on the same job.
    # The log itself cannot be the lock, because Snakemake deletes it before each job.
    with exclusive(log.with_name(f".{log.stem}.lock")), logged(snakemake):
        provenance = _collect_provenance(snakemake)
        _check_unchanged(snakemake, provenance.inputs)
        for path in map(Path, snakemake.input):
            if path.name == FOLDER_MANIFEST:
                check_folder(path)
        settings = _read_all_settings(snakemake).values()
        delete_bytecode(path for content in settings for path in content["user_digests"])
        yield provenance
        try:
            _check_unchanged(snakemake, provenance.inputs)
        except Exception:
            # Snakemake would delete them, unless it was killed.
            for output in filter(Path.is_file, map(Path, snakemake.output)):
                output.unlink()
            raise


def read_settings(path: str) -> dict[str, Any]:
    """Read the values in a settings file; see rules/settings.smk."""
    return _read_json(path)["values"]


def get_sources(inputs, formats) -> dict[str, dict[str, Any]]:
    """Join the format of each input with the paths of its files.

    Args:
        inputs: The job's `snakemake.input`, with names such as `pose_file`.
        formats: The format of some of "pose", "keypoints", "truth" and "true_flow", with its other
            keys.
    """
    sources = {kind: dict(keys) for kind, keys in formats.items()}
    for (kind, source), (name, path) in product(sources.items(), inputs.items()):
        if name.startswith(f"{kind}_"):
            # A manifest stands for its folder.
            source[name.removeprefix(f"{kind}_")] = path.removesuffix(f"/{FOLDER_MANIFEST}")
    return sources


def get_video_settings(values: Mapping[str, Any]) -> VideoSettings:
    """Collect the keys of a video, such as `frames` and `crop`, among a job's settings."""
    names = VideoSettings.model_fields.keys() & values.keys()
    return VideoSettings(**{name: values[name] for name in names})


def digest_training_code(snakemake, provenance: Provenance) -> str:
    """Hash the code that a finetuning runs: the training, and the network with a user's files.

    Raises:
        InputError: The job's code or its inputs have changed after the planning.
    """
    _check_unchanged(snakemake, provenance.inputs)
    network = _read_json(snakemake.input.network)
    return digest_value([digest_training(network["code"]), list(network["user_digests"].values())])


def get_cache(snakemake, frames=None):
    """Get the `Cache` of a job's network. Anybody may delete its folder at any time.

    Args:
        frames: The sequence whose encoded frames are kept. None keeps none.
    """
    # Only the jobs with a flow network need this import.
    from flowpose.flow.networks.disk_cache import Cache

    # The network's code and its listed files count, but not their paths.
    content = _read_json(snakemake.input.network)
    code = digest_value([content["code"], list(content["user_digests"].values())])
    return Cache(Path(snakemake.config["results"], ".cache"), code, frames)


def get_device(snakemake) -> str:
    """Get "cuda" if a job has reserved a GPU, and otherwise "cpu".

    A node may show GPUs that are reserved for other jobs.
    """
    return "cuda" if snakemake.resources.gpu and snakemake.config["device"] != "cpu" else "cpu"


def keep_freed_memory() -> None:
    """Let glibc keep the memory of freed tensors, for a process that runs a network.

    Otherwise, the system clears every page for the next tensor, which takes a tenth of RAFT's time.
    """
    if sys.platform == "linux" and (mallopt := getattr(ctypes.CDLL(None), "mallopt", None)):
        mallopt(_M_MMAP_THRESHOLD, _MMAP_THRESHOLD_BYTES)
        mallopt(_M_TRIM_THRESHOLD, _TRIM_THRESHOLD_BYTES)


def _describe_job(snakemake) -> str:
    """The rule of a job and its wildcards."""
    return " ".join([snakemake.rule, *filter(None, map(str, snakemake.wildcards))])


def progress(snakemake, unit: str, n_items: int | None = None) -> Callable[[Iterable], Iterable]:
    """Make a progress bar for a job. The result wraps an iterable, like `tqdm`.

    Args:
        unit: What is counted, such as "frame".
        n_items: The number of items, for an iterable without a length.
    """
    # Most jobs have no bar, and need not wait for this import.
    from tqdm import tqdm

    screen = sys.stderr
    in_terminal = screen.isatty()
    # The logger plugin `progress` reads these bars, and shows them in its own.
    is_watched = in_terminal or "FLOWPOSE_PROGRESS" in os.environ
    interval = _TERMINAL_INTERVAL_S if is_watched else _LOG_INTERVAL_S
    return partial(
        tqdm,
        desc=_describe_job(snakemake),
        unit=unit,
        file=screen,
        total=n_items,
        delay=interval,
        mininterval=interval,
        # A file cannot erase a line.
        leave=not in_terminal,
    )


@contextmanager
def print_to_log(snakemake) -> Iterator[None]:
    """Send what a user's code prints to the job's log. Call `progress` before this."""
    with (
        Path(snakemake.log[0]).open("a", buffering=1, encoding="utf-8") as log,
        redirect_stdout(log),
        redirect_stderr(log),
    ):
        yield


@contextmanager
def timed() -> Iterator[None]:
    """Log the processor time of the work on the frames, in all threads.

    Snakemake's `benchmark` files also count the start of Python and the loading of a network.
    """
    start = time.process_time()
    yield
    logging.info("processor time: %.3f s", time.process_time() - start)


def log_terms(pose) -> None:
    """Log the value of each term of the energy, at the first and the last step of a refinement."""
    lines = [f"{'term':<16}{'first step':>14}{'last step':>14}"]
    for name, (first, last) in (pose.terms or {}).items():
        lines.append(f"{name:<16}{first:14.5g}{last:14.5g}")
    logging.info("the weighted terms of the energy:\n%s", "\n".join(lines))


def _raise_on_sigterm(*_: object) -> None:
    """End a job that was told to stop. If it is killed instead, its log has no end."""
    raise FlowposeError("terminated by a user or by the cluster's time limit")


@contextmanager
def logged(snakemake) -> Iterator[None]:
    """Start the log, and end it with a line that says how the job has ended."""
    signal.signal(signal.SIGTERM, _raise_on_sigterm)
    _start_log(snakemake, log := Path(snakemake.log[0]))
    try:
        yield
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
    logging.info("finished")


def _start_log(snakemake, log: Path) -> None:
    """Begin the log with the job's rule, files and GPUs."""
    log.write_text("")
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s", filename=log)
    faulthandler.enable(log.open("a"))
    # Warnings are also for the screen. An error is shown when the job ends.
    screen = logging.StreamHandler()
    screen.addFilter(lambda record: record.levelno == logging.WARNING)
    name = _describe_job(snakemake).replace("%", "%%")
    screen.setFormatter(
        logging.Formatter(f"\nWarning: {name}: %(message).{_MAX_WARNING_CHARACTERS}s\n")
    )
    logging.getLogger().addHandler(screen)
    # It logs every font that it embeds in a PDF.
    logging.getLogger("fontTools").setLevel(logging.WARNING)
    # A full disk is reported once, for the output.
    logging.raiseExceptions = False
    logging.info("%s, %d threads: %s", snakemake.rule, snakemake.threads, snakemake.output)
    if gpus := os.environ.get("SLURM_STEP_GPUS", os.environ.get("CUDA_VISIBLE_DEVICES")):
        logging.info("%s has reserved GPU %s", platform.node(), gpus)


def _read_json(path: str) -> dict[str, Any]:
    return json.loads(Path(path).read_bytes())


def _read_all_settings(snakemake) -> dict[str, dict[str, Any]]:
    """Read the settings files among a job's inputs, by their paths."""
    paths = (path for path in snakemake.input if "/.settings/" in path)
    return {str(path): _read_json(path) for path in paths}


def _collect_provenance(snakemake) -> Provenance:
    """The provenance of a job's outputs."""
    settings = _read_all_settings(snakemake)
    values = {
        path.partition("/.settings/")[2].removesuffix(".json"): content["values"]
        for path, content in settings.items()
        if content["values"]
    }
    # The trigger only makes a job run. No output depends on its content.
    paths = [str(path) for path in snakemake.input if path != snakemake.input.get("trigger")]
    return Provenance(
        stage=snakemake.rule,
        parameters=values | dict(snakemake.params.items()),
        threads=snakemake.threads,
        code=digest_value([[item["code"], item["user_digests"]] for item in settings.values()]),
        inputs={path: digest_file(path) or "" for path in paths},
        software=get_software_versions(),
    )


def _check_unchanged(snakemake, checksums: Mapping[str, str]) -> None:
    """Raise an InputError unless the code and the inputs of a job are those of its plan.

    Otherwise its results would count as current, although they are not. `checksums` has the SHA-256
    of the inputs when the job started.
    """
    changed = [path for path, old in checksums.items() if (digest_file(path) or "") != old]
    for path, content in _read_all_settings(snakemake).items():
        # The job of a killed run goes on, even if a later run has other settings.
        if _STARTED < Path(path).stat().st_mtime < time.time():
            changed.append(path)
        changed += _list_changed_files(snakemake, content)
    problem = "changed after Snakemake had planned this run, so the result would be inconsistent"
    check(not changed, ", ".join(dict.fromkeys(changed)), problem, "run the same command again")


def _list_changed_files(snakemake, content: Mapping[str, Any]) -> list[str]:
    """List the code and the user's files that differ from their digests in a settings file."""
    changed = list_edited(content["code"])
    user_digests = digest_user_code(content["user_code"])
    changed += dict(user_digests.items() ^ content["user_digests"].items())
    for name, file in content["files"].items():
        path = snakemake.input.get(name)
        # Finetuned weights take the place of the user's own.
        is_given = path and not path.startswith(f"{snakemake.config['folder']}/")
        if is_given and "sha256" in file and digest_file(path) != file["sha256"]:
            changed.append(path)
    return changed
