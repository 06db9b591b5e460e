"""Processing the videos of a data set in parallel worker processes.

`extract_videos` is the public function. The Snakemake workflow instead divides the videos among
several jobs, each of which calls `extract_clips`. Each worker processes one video at a time with
`command/video.py`. docs/how-to/data-set.md is the user's guide.
"""

import logging
import os
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

import pandas as pd
from tqdm import tqdm

from flowpose._utils.loading import keep_networks
from flowpose._utils.messages import name_some
from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose._utils.workers import Death, map_in_workers
from flowpose.api.clip import locate_mediapipe, make_progress_bar
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.command.clip_collection import ClipCollection
from flowpose.command.clip_folder import OVERWRITE, read_summary
from flowpose.command.extraction import Extraction
from flowpose.command.plan import ExtractionPlan
from flowpose.command.stamps import Task
from flowpose.command.table import gather
from flowpose.command.version import VERSION
from flowpose.command.video import run_steps
from flowpose.errors import ModelError, SettingsError, describe_error, format_count, reraise_as
from flowpose.io.storage.atomic import format_size, write_text
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, status
from flowpose.settings import ExtractionSettings
from flowpose.settings.parts import WORKER_MB
from flowpose.threads import choose_thread_variables

# The environment variables of the worker processes.
_WORKER_VARIABLES = {
    "TQDM_DISABLE": "1",
    # glibc then keeps the memory of freed arrays, and need not clear it for the next ones.
    "MALLOC_MMAP_THRESHOLD_": str(2**25),
    "MALLOC_TRIM_THRESHOLD_": str(2**28),
}
# The terminal shows at most this many errors, and this many notes about outdated results.
_MAX_SHOWN = 10
# This marker file in a clip's folder says that a model has failed for the clip.
_FAILED = f"{HIDDEN}/failed"
# A run stops if a model fails for this many clips before it has worked for any. Clips that have the
# marker file from an earlier run do not count.
_MAX_FIRST_FAILURES = 5
_STOPPED = f"a model has failed for the first {_MAX_FIRST_FAILURES} clips"

_log = logging.getLogger(__name__)


class Outcome(NamedTuple):
    """The result that a worker process reports after processing one video.

    Attributes:
        error: The error message, or an empty string if the video is finished.
        may_be_the_model: Whether the cause of the error may be a pose model or a flow network
            rather than this video. Other videos would then fail, too.
        has_died: Whether the worker process has crashed or was killed, for example for lack of
            memory.
        has_people: Whether the worker has computed a pose for at least one person.
        disk_mb: The size of the video's results in MB.
        notes: Messages that say which results of an earlier run were outdated or deleted, and why.
    """

    error: str = ""
    may_be_the_model: bool = False
    has_died: bool = False
    has_people: bool = False
    disk_mb: float = 0.0
    notes: str = ""


def extract_videos(
    videos: Mapping[str, str], out: File, settings: Keys | None = None, *, overwrite: bool = False
) -> pd.DataFrame:
    """Estimate the poses and the optical flow of many videos in parallel, and write the results.

    This is the Python equivalent of running the command `flowpose` on a data set
    (docs/how-to/data-set.md). Each video gets the files that `extract_video` writes.

    The worker processes import your script again. So in a script, call this function below `if
    __name__ == "__main__":`.

    Args:
        videos: A mapping from a name for each video to its path, as `list_videos` returns it.
        out: The output folder. It gets the table videos.csv, and a subfolder for each video's name.
        settings: A dictionary of settings, as `extract_video` takes it, with two differences.
            `jobs` is the number of worker processes. And by default, the web pages are written only
            if `exports` is empty.
        overwrite: Whether to compute all results again.

    Returns:
        The table videos.csv, with a row for each video. The column `error` is empty for a finished
        video, and holds the message for a failed one.

    Raises:
        InputError: A setting is not valid, or videos.csv would replace one of your files.
        FlowposeError: The disk is full, or a download has failed.

    Examples:
        >>> import tempfile
        >>> settings = {"frames": {"end": 0.1}, "page": False}
        >>> with tempfile.TemporaryDirectory() as out:
        ...     table = flowpose.steps.extract_videos({"demo": str(video)}, out, settings)
        >>> table[["name", "frames", "error"]].values.tolist()
        [['demo', 6, '']]
    """
    with reraise_as(SettingsError):
        keys = ExtractionSettings.parse(settings or {})
        # This checks the settings, and downloads RAFT before the workers start.
        (plan := ExtractionPlan(keys.for_clips())).locate_flow_weights()
        data = ClipCollection(videos, Path(out), keys)
    data.check_folder()
    # One clip must not stop a data set, but its user should not learn of it only after days.
    if missing := [path for name in videos for path in plan.list_missing_files(name)]:
        _log.warning("these files are missing, so their videos will fail: %s", name_some(missing))
    for task in data.tasks.values():
        if overwrite and (task.folder / HIDDEN).is_dir():
            (task.folder / OVERWRITE).touch()
    outcomes = extract_clips(data, list(videos), count_cores())
    return gather(data, {name: outcome.error for name, outcome in outcomes.items()})


def extract_clips(data: ClipCollection, names: list[str], cores: int) -> dict[str, Outcome]:
    """Estimate the poses and the optical flow of the named videos of a data set, in parallel.

    If a pose model or a flow network is broken, every video would fail. So the run stops after five
    videos have failed with a model error or a crash, unless some video has already produced a pose.

    Args:
        data: All videos of the data set, with their settings.
        names: The names of the videos to process. Videos that are already finished are skipped.
        cores: The number of CPU cores that the workers share.

    Returns:
        The outcome of each video that was not yet finished, by the video's name.
    """
    # After an update, a data set keeps its finished clips, because they may have taken days.
    rows = data.read_finished(names)
    status.info("Already finished: %d of %s.", len(rows), format_count(len(names), "video"))
    # Clips for which a model has failed come last, so that they cannot stop every run.
    tasks = sorted((data.tasks[name] for name in names if name not in rows), key=_has_failed)
    if not tasks:
        return {}
    summaries = filter(None, (read_summary(task.folder) for task in tasks))
    if n_old := sum(summary.version != VERSION for summary in summaries):
        message = "Another version of flowpose made %s. Where work remains, poses are recomputed."
        status.info(message, format_count(n_old, "clip"))
    # Download MediaPipe's networks now, so that the workers do not all do it at once.
    locate_mediapipe()
    n_workers = min(data.keys.jobs or _count_workers(data.keys, cores), len(tasks))
    variables = _WORKER_VARIABLES | choose_thread_variables(os.environ)
    variables["OMP_NUM_THREADS"] = str(max(1, cores // n_workers))
    outcomes = {task.name: Outcome(f"{task.video}: skipped, as {_STOPPED}") for task in tasks}
    has_worked, n_failures = False, 0
    with closing(map_in_workers(_extract_clip, tasks, n_workers, variables)) as results:
        for task, outcome in _show_progress(results, len(tasks)):
            outcomes[task.name] = outcome
            # In a clip without people, a model may not even be called.
            has_worked |= outcome.has_people
            n_failures += outcome.may_be_the_model and not _has_failed(task)
            _mark_failure(task, outcome)
            if n_failures == _MAX_FIRST_FAILURES and not has_worked:
                remedy = "correct the errors above, and repeat the run"
                tqdm.write(f"Error: the run has stopped, because {_STOPPED} ({remedy})", sys.stderr)
                break
    return outcomes


def _show_progress(
    results: Iterable[tuple[Task, Outcome | Death]], n_tasks: int
) -> Iterator[tuple[Task, Outcome]]:
    """Yield each video's task and outcome as it finishes, while showing a progress bar.

    Only the first ten errors are printed. The same limit applies to notices that a video's earlier
    results were outdated. A `Death` in `results` stands for a crashed worker process, and is
    yielded as an `Outcome` with an error message.
    """
    disk_mb, n_errors, n_notes = 0.0, 0, 0
    with make_progress_bar("Videos")(total=n_tasks, smoothing=0, delay=0) as bar:
        for n_done, (task, outcome) in enumerate(results, 1):
            if isinstance(outcome, Death):
                error = f"{task.video}: the worker process has died: {outcome.cause}"
                outcome = Outcome(error, may_be_the_model=True, has_died=True)
            if outcome.error and (n_errors := n_errors + 1) <= _MAX_SHOWN:
                tqdm.write(f"Error: {outcome.error}", sys.stderr)
            if outcome.notes and (n_notes := n_notes + 1) <= _MAX_SHOWN:
                tqdm.write(f"{task.name}: {outcome.notes}", sys.stderr)
            disk_mb += outcome.disk_mb
            disk = format_size(1e6 * disk_mb / n_done * n_tasks)
            bar.set_postfix_str(f"{n_errors} failed, about {disk} of disk in all", refresh=False)
            bar.update()
            yield task, outcome


def _has_failed(task: Task) -> bool:
    """Tell whether the last attempt to process this video ended in a model error or a crash.

    Such an attempt leaves a marker file in the video's output folder.
    """
    return (task.folder / _FAILED).exists()


def _mark_failure(task: Task, outcome: Outcome) -> None:
    """Record on disk whether the processing of a video has ended in a model error or a crash.

    If it has, a marker file is written into the video's output folder. If not, any such marker is
    removed. The next run processes the marked videos last.
    """
    with suppress(OSError):
        if outcome.may_be_the_model:
            write_text(task.folder / _FAILED, outcome.error)
        else:
            (task.folder / _FAILED).unlink()


def _count_workers(keys: ExtractionSettings, cores: int) -> int:
    """Choose the number of worker processes: one per core, as far as the free memory allows.

    The result is 1 if the user's settings (`keys`) choose a flow network, a pose model or a person
    detector other than the default. One copy of such a network may already fill the memory or the
    GPU.
    """
    if keys.has_other_network:
        return 1
    return max(1, min(cores, int(measure_free_memory() / 1e6 / WORKER_MB)))


def _extract_clip(task: Task) -> Outcome:
    """Process one video of a data set in a worker process, and return whether that has succeeded.

    An exception is not raised, but returned as the error message of the `Outcome`. Warnings are not
    printed, but saved with the video's results and listed in videos.csv.
    """
    logging.basicConfig(handlers=[logging.NullHandler()], force=True)
    extraction = None
    try:
        extraction = Extraction(task)
        # The loaded networks serve the next clip, too, unless their files change.
        estimates = extraction.plan.files.get("estimator", ())
        keep_networks([sha for path, sha in extraction.hashes.items() if path not in estimates])
        has_people = not extraction.adopt_finished() and bool(run_steps(extraction))
        outcome = Outcome(has_people=has_people, disk_mb=ResultFolder(task.folder).measure_mb())
    except Exception as error:
        message = "; ".join(map(str.strip, describe_error(error, str(task.video)).splitlines()))
        message = message if str(task.video) in message else f"{task.video}: {message}"
        outcome = Outcome(message, may_be_the_model=isinstance(error, ModelError))
    return outcome._replace(notes=" ".join(extraction.notes) if extraction else "")
