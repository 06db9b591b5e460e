"""Helpers for the scripts of the Snakemake rules: logging, settings, progress bars and errors.

A script wraps its work in `with job(snakemake) as provenance:`, reads its settings with
`read_settings`, calls a function of the library, and writes the result. `snakemake` is the object
that Snakemake defines in every script, with the job's inputs, outputs, resources and config.

Do not put code that affects results in this module: Snakemake does not rerun jobs when this module
is edited.
"""

import atexit
import faulthandler
import gc
import json
import logging
import os
import platform
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path
from threading import RLock
from typing import Any

from flowpose._utils.shutdown import skip_last_collection
from flowpose._utils.user_code import list_imported_files
from flowpose.doubts import Doubt, collect_doubts
from flowpose.errors import FlowposeError, InputError, check
from flowpose.flow.learning_rates import find_learning_rate
from flowpose.flow.networks import fast_weights
from flowpose.io.storage.hashes import digest_value, sha256
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.manifest import FOLDER_MANIFEST, check_folder
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.user_files import delete_bytecode
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings
from planning.code_digest import digest_training, list_edited
from planning.given_files import digest_file, digest_user_code
from planning.stand_ins import follow_link
from running.records import Recorder, locate_record
from running.sources import RunStamps

# Importing PyTorch creates many objects and no garbage. Collecting would slow it by a sixth.
gc.set_threshold(100_000)

# Snakemake writes this copy of the script when it launches the job, so the file's modification time
# is the start of the job. Python itself may start much later.
_SCRIPT = Path(sys.argv[0])
_STARTED = _SCRIPT.stat().st_mtime if _SCRIPT.is_file() else time.time()

# The time until a progress bar appears, and between its updates.
_TERMINAL_INTERVAL_S = 0.5
# A longer interval if the output goes to a file, which would otherwise grow quickly.
_LOG_INTERVAL_S = 15
# On the screen, a longer warning is cut off. The log has all of it.
_MAX_WARNING_CHARACTERS = 600


@contextmanager
def job(snakemake, *, unrelated: Collection[str] = ()) -> Iterator[Provenance]:
    """Wrap the body of a rule's script with logging, locking and checks of its inputs.

    An exception in the body ends the process with a one-line message, which is also the last line
    of the log. The job fails, too, if an input is outdated, or if its code or its input files
    change between Snakemake's planning and the end of the body, because the outputs would wrongly
    count as up to date.

    Args:
        snakemake: The object that Snakemake defines in a rule's script.
        unrelated: The names of the inputs whose doubts the job's outputs do not inherit.

    Yields:
        The provenance to store in the job's HDF5 outputs: the rule, the settings, the hashes of the
        code and the inputs, the software versions, and the doubts of the job and of its inputs.
    """
    # The imported modules are no garbage.
    gc.freeze()
    atexit.register(skip_last_collection)
    _follow_links(snakemake.input)
    log = Path(snakemake.log[0])
    # If Snakemake was killed, an earlier run's process may still work on the same job.
    # The log itself cannot be the lock, because Snakemake deletes it before each job.
    with (
        exclusive(log.with_name(f".{log.stem}.lock")),
        logged(snakemake),
        collect_doubts(*_read_input_doubts(snakemake, unrelated)) as doubts,
    ):
        provenance = replace(_collect_provenance(snakemake), doubts=doubts)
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
            # Snakemake deletes the outputs of a failed job, but not if Snakemake was killed.
            for output in filter(Path.is_file, map(Path, snakemake.output)):
                output.unlink()
            raise


def _follow_links(inputs) -> None:
    """Replace the links among a job's inputs by the user's files for which they stand."""
    inputs[:] = map(follow_link, inputs)
    for name, path in inputs.items():
        if isinstance(path, str):
            setattr(inputs, name, follow_link(path))


def read_settings(path: str) -> dict[str, Any]:
    """Read the settings of a Snakemake job from a JSON file.

    The workflow saves each job's settings in a file, so that Snakemake reruns the job when they
    change.

    Args:
        path: The JSON file, which is one of the job's inputs.

    Returns:
        The value of each setting, by its name.
    """
    return _read_json(path)["values"]


def read_user_digests(path: str) -> dict[str, str]:
    """Read the hash of each file of a user's functions from one of the job's settings files."""
    return _read_json(path)["user_digests"]


def get_sources(inputs, formats) -> dict[str, dict[str, Any]]:
    """Build the description of each file that a Snakemake job reads: its format and its path.

    The job gets the formats from its settings, and the paths from Snakemake. This function merges
    them. For example, the format `{"pose": {"format": "npz"}}` and the input `pose_file="walk.npz"`
    give `{"pose": {"format": "npz", "file": "walk.npz"}}`.

    Args:
        inputs: The job's `snakemake.input`, with names of the form `<kind>_<key>`.
        formats: The format and the reading options for each kind of data: "pose", "keypoints",
            "truth" or "true_flow".

    Returns:
        A copy of `formats` with the paths added.
    """
    sources = {kind: dict(keys) for kind, keys in formats.items()}
    for (kind, source), (name, path) in product(sources.items(), inputs.items()):
        if name.startswith(f"{kind}_"):
            # For a downloaded folder, Snakemake's input is the manifest file in the folder.
            source[name.removeprefix(f"{kind}_")] = path.removesuffix(f"/{FOLDER_MANIFEST}")
    return sources


def get_video_settings(values: Mapping[str, Any]) -> VideoSettings:
    """Build a `VideoSettings` object from a dictionary that may also have unrelated settings.

    Keys such as `frames` and `crop` are used. Keys that are not fields of `VideoSettings` are
    ignored.
    """
    names = VideoSettings.model_fields.keys() & values.keys()
    return VideoSettings(**{name: values[name] for name in names})


def check_terms(snakemake) -> None:
    """Import the terms and targets of the whole study, so that a wrong one fails before training.

    Those of other presets are no input of this job, so editing one does not repeat the job. Another
    process imports them, because their modules may have the same names as those of a network.

    Raises:
        InputError: A function cannot be imported, or asks for an unknown argument.
    """
    if any((terms := snakemake.config["terms"]).values()):
        command = [sys.executable, "-m", "running.terms", json.dumps(terms)]
        # In a conda environment, only Snakemake's additions to the path find an installed flowpose.
        environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
        done = subprocess.run(command, env=environment, capture_output=True, text=True)
        if done.returncode:
            raise InputError(done.stderr.strip())


def digest_training_code(snakemake, provenance: Provenance) -> tuple[str, str]:
    """Hash the code that a finetuning job runs: flowpose's own, and that of the flow network.

    Both hashes are in the path of the training's checkpoint, so that a checkpoint is never resumed
    or reused by different code. The files of a user's own network are those that the config
    tracks, and any others that loading the network has imported. So call this function while the
    network is open.

    Args:
        snakemake: The object that Snakemake defines in a rule's script.
        provenance: The value yielded by the context manager `job`, with the hashes that the input
            files had when the job started.

    Returns:
        The hash of flowpose's modules, and the hash of a user's files or of the version of a
        package such as ptlflow. Each has 16 hexadecimal digits.

    Raises:
        InputError: The job's code or inputs have changed since Snakemake planned the run.
    """
    _check_unchanged(snakemake, provenance.inputs)
    network = _read_json(snakemake.input.network)
    model, user_digests = network["values"]["model"], {}
    if network["user_code"]:
        user_digests = digest_user_code({model: list_imported_files()}) | network["user_digests"]
    # The names of the files count, but the network's folder may be moved.
    folder = Path(model.rpartition(":")[0]).resolve().parent
    by_name = {os.path.relpath(path, folder): digest for path, digest in user_digests.items()}
    code = digest_training(network["code"])
    versions = {name: code.pop(name) for name in list(code) if not name.endswith(".py")}
    return digest_value(code), digest_value([versions, by_name])


def get_cache(snakemake, frames=None):
    """Return the disk cache for a flow network's compiled models and encoder features.

    The cache is the folder `.cache` in the results folder, and is safe to delete at any time. Its
    entries are not reused after the network's code has changed.

    Args:
        snakemake: The object that Snakemake defines in a rule's script.
        frames: The video frames whose encoder features should be cached. None caches no features.

    Returns:
        The `Cache` to pass on when the network is opened.
    """
    # Only the jobs with a flow network need this import.
    from flowpose.flow.networks.disk_cache import Cache

    # Hash the content of the user's files, but not their paths, so that they can be moved.
    content = _read_json(snakemake.input.network)
    code = digest_value([content["code"], list(content["user_digests"].values())])
    return Cache(Path(snakemake.config["results"], ".cache"), code, frames)


def get_device(snakemake, configured: str | None = None) -> str:
    """Choose the PyTorch device of a job's networks: "cpu" or "cuda".

    `device: cuda` always gives "cuda", because a cluster has many ways to reserve a GPU. "auto"
    gives "cuda" only if the job has reserved one, as a node may show the GPUs of other jobs.

    Args:
        snakemake: The object that Snakemake defines in a rule's script.
        configured: A value that takes the place of the config's `device`.
    """
    device, resources = configured or snakemake.config["device"], snakemake.resources
    if device != "auto":
        return device
    return "cuda" if resources.get("gpu") or "gpu" in str(resources.get("gres")) else "cpu"


def _describe_job(snakemake) -> str:
    """Name a job by its rule and wildcard values, such as "estimate_flow cam01 raft"."""
    return " ".join([snakemake.rule, *filter(None, map(str, snakemake.wildcards))])


def progress(snakemake, unit: str, n_items: int | None = None) -> Callable[[Iterable], Iterable]:
    """Create a progress bar that is labelled with the job's name and writes to stderr.

    Args:
        snakemake: The object that Snakemake defines in a rule's script.
        unit: What the bar counts, such as "frame".
        n_items: The total number of items. None takes the length of the iterable, if it has one.

    Returns:
        A function that wraps an iterable and shows the bar during the iteration, like `tqdm`.
    """
    # Most jobs have no bar, and need not wait for this import.
    from tqdm import tqdm

    # tqdm's own lock starts a second process, which warns if the job is killed.
    tqdm.set_lock(RLock())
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
    """Redirect stdout and stderr to the job's log file while a user's model runs.

    Create progress bars with `progress` before entering this context, so that the bars stay on the
    screen.
    """
    with (
        Path(snakemake.log[0]).open("a", buffering=1, encoding="utf-8") as log,
        redirect_stdout(log),
        redirect_stderr(log),
    ):
        yield


@contextmanager
def timed() -> Iterator[None]:
    """Log the processor time of a script's main computation, without loading a network."""
    start = time.process_time()
    yield
    logging.info("the computation alone took %.3f s of the cores", time.process_time() - start)


def log_terms(pose) -> None:
    """Log a table of the energy terms at the first and last optimiser step of a pose refinement.

    Args:
        pose: The result of the refinement. Its attribute `terms` maps the name of each energy term
            to its weighted values at the first and the last step.
    """
    lines = [f"{'term':<16}{'first step':>14}{'last step':>14}"]
    for name, (first, last) in (pose.terms or {}).items():
        lines.append(f"{name:<16}{first:14.5g}{last:14.5g}")
    logging.info("the weighted terms of the energy:\n%s", "\n".join(lines))


def _raise_on_sigterm(*_: object) -> None:
    """Turn the signal SIGTERM into an error, so that the job can say why it has ended.

    A cluster sends SIGTERM when a job reaches its time limit, for example.
    """
    raise FlowposeError("terminated by a user or by the cluster's time limit")


@contextmanager
def logged(snakemake) -> Iterator[None]:
    """Log to the job's log file, and write the job's outcome into its record.

    An exception in the enclosed code exits the process with a short message. The traceback of an
    unexpected exception goes to the log only. Most scripts use `job`, which includes this context.
    """
    signal.signal(signal.SIGTERM, _raise_on_sigterm)
    _start_log(snakemake, log := Path(snakemake.log[0]))
    recorder = _start_record(snakemake, log)
    try:
        yield
        # The first four times are those of this process since Python's start, and of its children.
        logging.info("processor time: %.2f s, with Python's start", sum(os.times()[:4]))
        logging.info("finished")
        recorder.end(written=_hash_exports(snakemake))
    except KeyboardInterrupt:
        logging.error("interrupted")
        recorder.end()
        sys.exit(130)
    except Exception as error:
        message = str(error)
        if not isinstance(error, FlowposeError):
            logging.error(traceback.format_exc())
            message = f"{type(error).__name__}: {error} (traceback: {log})"
        message = f"{_describe_job(snakemake)}: {message}"
        logging.error("failed: %s", message)
        recorder.end(error=message)
        sys.exit(f"\n{message}\n")


def _hash_exports(snakemake) -> list[str]:
    """Hash those outputs of a job that a user may edit, so that an edited one is never moved."""
    paths = (Path(path) for path in snakemake.output if not path.endswith((".h5", ".pt")))
    results = Path(snakemake.config["results"])
    return [sha256(path) for path in paths if path.is_relative_to(results) and path.is_file()]


def _start_record(snakemake, log: Path) -> Recorder:
    """Write what `make status` needs to know of a job."""
    return Recorder(
        locate_record(log),
        name=_describe_job(snakemake),
        rule=snakemake.rule,
        sequence=snakemake.wildcards.get("sequence"),
        log=str(log),
        loss=snakemake.log.get("loss"),
        # Relative to the record, so that they stay true in a moved folder.
        inputs=[os.path.relpath(path, log.parent) for path in snakemake.input],
        outputs=[os.path.relpath(path, log.parent) for path in snakemake.output],
    )


def _start_log(snakemake, log: Path) -> None:
    """Direct logging to the job's log file, and write the rule, threads, outputs and GPUs to it.

    Warnings are also shown on the screen, and a crash of the interpreter is logged with a
    traceback.
    """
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
    # fontTools would log every font that is embedded in a PDF.
    logging.getLogger("fontTools").setLevel(logging.WARNING)
    # A full disk should be reported once, for the output file, and not for each line of the log.
    logging.raiseExceptions = False
    logging.info("%s, %d threads: %s", snakemake.rule, snakemake.threads, snakemake.output)
    if gpus := os.environ.get("SLURM_STEP_GPUS", os.environ.get("CUDA_VISIBLE_DEVICES")):
        logging.info("%s has reserved GPU %s", platform.node(), gpus)


def _read_json(path: str) -> dict[str, Any]:
    return json.loads(Path(path).read_bytes())


def _read_all_settings(snakemake) -> dict[str, dict[str, Any]]:
    """Read a Snakemake job's JSON input files from the folder `.settings`, keyed by their paths.

    Each file holds settings, and hashes of the code and the files on which the job depends.
    """
    paths = (path for path in snakemake.input if "/.settings/" in path)
    return {str(path): _read_json(path) for path in paths}


def _collect_provenance(snakemake) -> Provenance:
    """Record what a job's outputs are made from: settings, code and input hashes, and versions."""
    settings = _read_all_settings(snakemake)
    values = {
        path.partition("/.settings/")[2].removesuffix(".json"): content["values"]
        for path, content in settings.items()
        if content["values"]
    }
    # The trigger only makes a job run. No output depends on its content.
    paths = [str(path) for path in snakemake.input if path != snakemake.input.get("trigger")]
    sequence = snakemake.wildcards.get("sequence")
    return Provenance(
        stage=snakemake.rule,
        parameters=values | _fill_in_finetuning(snakemake) | dict(snakemake.params.items()),
        threads=snakemake.threads,
        code=digest_value([[item["code"], item["user_digests"]] for item in settings.values()]),
        inputs={path: digest_file(path) for path in paths},
        software=get_software_versions(),
        stamp=RunStamps(snakemake.config["folder"]).stamp_outputs(paths, sequence),
    )


def _fill_in_finetuning(snakemake) -> dict[str, Any]:
    """List a job's finetuning, if it has one, with the learning rate and the seed in effect."""
    inputs = snakemake.input
    if not (inputs.get("finetuning") and inputs.get("network")):
        return {}
    flow = FlowSettings(**read_settings(inputs.network))
    finetuning = FinetuningSettings(**read_settings(inputs.finetuning))
    rate = {"learning_rate": find_learning_rate(flow, finetuning)}
    return {f"finetunings/{Path(inputs.finetuning).stem}": finetuning.model_dump() | rate}


def _read_input_doubts(snakemake, unrelated: Collection[str]) -> list[Doubt]:
    """Read the doubts of a job's weights, and of its named inputs that earlier jobs have made."""
    inputs, folder = snakemake.input.items(), f"{snakemake.config['folder']}/"
    paths = [path for name, path in inputs if isinstance(path, str) and name not in unrelated]
    results = [path for path in paths if path.startswith(folder) and path.endswith(".h5")]
    doubts = list(fast_weights.read_doubts(snakemake.input.get("weights") or None))
    if not results:
        return doubts
    # h5py is slow to import, and downloads do not need it.
    from flowpose.io.storage.hdf5 import read_doubts

    return [doubt for path in results for doubt in read_doubts(path)] + doubts


def _check_unchanged(snakemake, checksums: Mapping[str, str]) -> None:
    """Check that a job's code, settings and input files have not changed during this run.

    After such a change, Snakemake would wrongly treat the job's results as up to date.

    Raises:
        InputError: A file has changed. The message lists all such files.
    """
    changed = [path for path, old in checksums.items() if digest_file(path) != old]
    for path, content in _read_all_settings(snakemake).items():
        # A job can outlive a killed Snakemake, and a later run may have rewritten its settings.
        if _STARTED < Path(path).stat().st_mtime < time.time():
            changed.append(path)
        changed += _list_changed_files(snakemake, content)
    problem = "changed after Snakemake had planned this run, so the result would be inconsistent"
    check(not changed, ", ".join(dict.fromkeys(changed)), problem, "run the same command again")


def _list_changed_files(snakemake, content: Mapping[str, Any]) -> list[str]:
    """List the code and input files that have been edited since Snakemake planned this job.

    `content` holds the hashes that the files had at planning time, as read from one of the job's
    JSON input files.
    """
    changed = list_edited(content["code"])
    user_digests = digest_user_code(content["user_code"])
    # A new file, such as weights that the code has downloaded, makes the next run repeat the job.
    changed += dict(content["user_digests"].items() - user_digests.items())
    for name, file in content["files"].items():
        path = snakemake.input.get(name)
        # In later cycles, the input `weights` is a finetuned result instead of the user's file.
        is_given = path and not path.startswith(f"{snakemake.config['folder']}/")
        if is_given and "sha256" in file and digest_file(path) != file["sha256"]:
            changed.append(path)
    return changed
