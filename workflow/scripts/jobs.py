"""The log, progress bar, error messages and record of a rule's script."""

import gc
import logging
import os
import platform
import re
import shutil
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, check
from flowpose.settings import FlowSettings, VideoSettings
from flowpose.storage.atomic import sha256
from flowpose.storage.locks import exclusive
from flowpose.storage.manifest import FOLDER_MANIFEST, check_folder
from flowpose.storage.notes import start_notes
from flowpose.storage.provenance import (
    DAMAGED,
    Provenance,
    get_software_versions,
    locate_record,
    read_record,
    retire_record,
    write_record,
)
from planning.code_digest import digest_value, list_edited
from planning.given_files import digest_file
from planning.network_code import digest_network, find_network_file
from planning.networks import digest_int8_code, digest_training_code
from planning.settings_files import are_equal, list_params, read_settings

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

    An error ends the script, and is the last line of the log. The job also fails if its code or
    its files are edited after the planning. After a success, each output gets a record.
    """
    # The modules are not searched for garbage again, not even at the exit.
    gc.freeze()
    gc.enable()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, _raise_on_sigterm)
    log = Path(snakemake.log[0])
    # If Snakemake was killed, an earlier run's process may still work on the same job.
    lock = ExitStack()
    # The log itself cannot be the lock, because Snakemake deletes it before each job.
    lock.enter_context(exclusive(log.with_name(f".{log.stem}.lock")))
    _start_log(snakemake, log)
    try:
        if snakemake.resources.get("data_check_lock") == 1:
            _stop_if_failed(snakemake.config["check_logs"])
        for output in snakemake.output:
            retire_record(output)
        planned = read_settings(snakemake.input.get("settings", "")) or {}
        provenance = _collect_provenance(snakemake, planned)
        _check_damage(provenance.inputs)
        _check_plan(snakemake, planned, provenance.inputs)
        if network := find_network_file(snakemake.params):
            folder = snakemake.config["folder"]
            snakemake.network_files = start_notes(folder, network, planned["network"])
        yield provenance
        try:
            _check_plan(snakemake, planned, provenance.inputs)
        except FlowposeError:
            # Snakemake would delete them, unless it was killed.
            for output in filter(Path.is_file, map(Path, snakemake.output)):
                output.unlink()
            raise
        for output in snakemake.output:
            write_record(output, provenance)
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
        lock.close()


def get_source(inputs, kind: str, formats) -> dict[str, Any] | None:
    """Join the format of an input with the paths of its files.

    Args:
        inputs: The job's `snakemake.input`, with names such as `pose_file`.
        kind: "pose", "keypoints", "truth" or "true_flow".
        formats: The parameter that has the format of each kind, with its other keys.

    Returns:
        The argument for `read_source`. None if the job does not read this input.
    """
    if not (source := formats.get(kind)):
        return None
    files = {
        # A manifest stands for its folder.
        name.removeprefix(f"{kind}_"): path.removesuffix(f"/{FOLDER_MANIFEST}")
        for name, path in inputs.items()
        if name.startswith(f"{kind}_")
    }
    return source | files


def get_video_settings(params) -> VideoSettings:
    """Collect the keys of a video, such as `frames` and `crop`, among a job's parameters."""
    names = VideoSettings.model_fields.keys() - {"estimates"}
    return VideoSettings(**{name: value for name, value in params.items() if name in names})


def describe_training(snakemake, stage: str) -> dict[str, Any]:
    """List the settings and the code on which a finetuning depends, without any paths.

    Call it once the network is loaded, so that all its files are noted.

    Raises:
        InputError: Code was edited after the planning. Its digests need not be those of what runs.
    """
    params, flow = snakemake.params, FlowSettings(**snakemake.params.flow)
    # Not all noted files: earlier jobs may have opened others, for example for a traceback.
    # It is a copy, because hashing a file opens it, too.
    loaded = set(getattr(snakemake, "network_files", ()))
    network = digest_network(params, snakemake.config["folder"], loaded)
    code = digest_training_code(stage, flow.kind, snakemake.config["uses_conda"])
    _check_plan(snakemake, read_settings(snakemake.input.settings) or {}, {})
    return {
        "flow": params.flow | {"model": Path(flow.model).name},
        "finetuning": params.finetuning,
        "code": [code, sorted(network.values())],
    }


def get_device(snakemake) -> str:
    """Get "auto", "cpu" or "cuda" from a job's resource `gpu`.

    A job must not hold a GPU while it computes on the CPU.
    """
    device = snakemake.config["device"]
    return "cuda" if device == "auto" and snakemake.resources.gpu else device


def get_int8_raft(snakemake, provenance: Provenance) -> Any:
    """Get the `Int8Raft` of a job's weights, or None if the job does not run RAFT in int8.

    The first job on a CPU compiles it for all others. No rule does that, because a rule would also
    run for jobs on a GPU, or else a change of the device would outdate all flows.
    """
    from flowpose.flow.opening import uses_gpu
    from flowpose.storage.int8_file import read_int8_raft, write_int8_raft

    if not snakemake.params.int8 or uses_gpu(get_device(snakemake)):
        return None
    weights = snakemake.input.weights
    digest = digest_value([provenance.inputs[weights], digest_int8_code()])
    path = Path(snakemake.config["results"], ".int8", f"{digest}.h5")
    with exclusive(path.with_suffix(".lock")):
        if not path.exists():
            from flowpose.flow.raft.compilation import compile_raft

            write_int8_raft(path, compile_raft(weights, snakemake.params.flow["model"]), provenance)
    return read_int8_raft(path)


@contextmanager
def use_encodings(snakemake) -> Iterator[str | None]:
    """Yield a job's folder of encoded frames, if it has one. The last job of a sequence deletes it.

    It is no temporary output, because making that again would repeat all jobs that have read it.
    """
    folder = snakemake.params.encodings
    yield folder
    if folder and snakemake.params.deletes_encodings:
        shutil.rmtree(folder, ignore_errors=True)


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


def _collect_provenance(snakemake, planned: Mapping[str, Any]) -> Provenance:
    """The provenance of a job's outputs."""
    settings = snakemake.input.get("settings")
    return Provenance(
        stage=snakemake.rule,
        parameters=dict(snakemake.params.items()),
        threads=snakemake.threads,
        code=digest_value(planned.get("code")),
        inputs={str(path): sha256(path) for path in snakemake.input if path != settings},
        software=get_software_versions(),
    )


def _check_damage(checksums: Mapping[str, str]) -> None:
    """Raise an InputError if an earlier result or a download is not as it was written."""
    for path, checksum in checksums.items():
        record = read_record(locate_record(path))
        remedy = "delete it, and run the workflow to make it again"
        check(not record or record.sha256 == checksum, path, DAMAGED, remedy)
        if Path(path).name == FOLDER_MANIFEST:
            check_folder(Path(path))


def _check_plan(snakemake, planned: Mapping[str, Any], checksums: Mapping[str, str]) -> None:
    """Raise an InputError unless a job is as its settings file says.

    Otherwise its results would count as current once the edit is undone.

    Args:
        planned: The content of that file.
        checksums: The SHA-256 of the inputs that are to be checked, when the job started.
    """
    if "code" not in planned:
        return
    edited = list_edited(planned["code"])
    # The job of a killed run goes on, even if a later run has other settings.
    if not are_equal(read_settings(snakemake.input.settings), planned):
        edited.append(snakemake.input.settings)
    network = digest_network(snakemake.params, snakemake.config["folder"])
    edited += dict(network.items() ^ planned["network"].items())
    # On a cluster, each job reads the config again.
    params = list_params(dict(snakemake.params.items()))
    edited += [name for name in params if planned["params"].get(name, params[name]) != params[name]]
    # A user's file may have another path than it had when the settings file was written.
    paths = {checksum: path for path, checksum in checksums.items()}
    for path, checksum in planned["files"].items() if checksums else ():
        if checksum not in paths or digest_file(paths[checksum]) != checksum:
            edited.append(path)
    problem = "changed after this run was planned"
    check(not edited, ", ".join(edited), problem, "run the same command again")
