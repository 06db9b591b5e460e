"""Extracting many videos in worker processes (docs/data-set.md)."""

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
from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose._utils.workers import Death, map_in_workers
from flowpose.api.clip import locate_mediapipe, make_progress_bar
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.errors import ModelError, describe_error, format_count
from flowpose.io.storage.atomic import format_size, write_text
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, status
from flowpose.run.clip_collection import ClipCollection
from flowpose.run.clip_folder import OVERWRITE, read_summary
from flowpose.run.inputs import Task
from flowpose.run.lists import gather
from flowpose.run.plan import VERSION, Plan
from flowpose.run.video import Extraction
from flowpose.settings import ExtractionSettings
from flowpose.settings.parts import WORKER_MB
from flowpose.threads import choose_thread_variables

_WORKER_VARIABLES = {
    "TQDM_DISABLE": "1",
    # glibc then keeps the memory of freed arrays, and need not clear it for the next ones.
    "MALLOC_MMAP_THRESHOLD_": str(2**25),
    "MALLOC_TRIM_THRESHOLD_": str(2**28),
}
# The terminal names this many of the clips that fail, and of those that lose results.
_MAX_SHOWN = 10
# A run stops if a model fails for this many clips before it has worked for any. A clip for which
# one has failed before has this file, and does not count.
_FAILED = f"{HIDDEN}/failed"
_MAX_FIRST_FAILURES = 5
_STOPPED = f"a model has failed for the first {_MAX_FIRST_FAILURES} clips"


class Outcome(NamedTuple):
    """How the work on a clip has ended. `error` is empty if it is finished."""

    error: str = ""
    may_be_the_model: bool = False
    has_died: bool = False
    has_people: bool = False
    disk_mb: float = 0.0
    notes: str = ""


def extract_videos(
    videos: Mapping[str, str], out: File, settings: Keys | None = None, *, overwrite: bool = False
) -> pd.DataFrame:
    """Call `extract_video` on each clip that is new, changed or unfinished (docs/data-set.md).

    A clip that fails does not stop the others. The workers import your script again, so call this
    below `if __name__ == "__main__":`.

    Args:
        videos: The result of `list_videos`, or a part of it.
        out: The results of each clip go into the subfolder with its name.
        settings: The keys of the command's `--config`. `jobs` is the number of workers.
        overwrite: Whether to reuse nothing.

    Returns:
        The table videos.csv. Its column `error` is empty for a finished clip.

    Raises:
        InputError: A setting or a label is not valid, or another file is in the way of a list.
        FlowposeError: The disk is full, or a download has failed.
    """
    keys = ExtractionSettings.parse(settings or {})
    # This checks the settings, and downloads RAFT before the workers start.
    Plan(keys.for_clips()).locate_flow_weights()
    data = ClipCollection(videos, Path(out), keys)
    data.check_folder()
    for task in data.tasks.values():
        if overwrite and (task.folder / HIDDEN).is_dir():
            (task.folder / OVERWRITE).touch()
    outcomes = extract_clips(data, list(videos), count_cores())
    return gather(data, {name: outcome.error for name, outcome in outcomes.items()})


def extract_clips(data: ClipCollection, names: list[str], cores: int) -> dict[str, Outcome]:
    """Extract those of some clips that are not finished, and say how each of these has ended."""
    # After an update, a data set keeps its finished clips, because they may have taken days.
    rows = data.read_finished(names)
    status.info("Already finished: %d of %s.", len(rows), format_count(len(names), "video"))
    # Clips for which a model has failed come last, so that they cannot stop every run.
    tasks = sorted((data.tasks[name] for name in names if name not in rows), key=_has_failed)
    if not tasks:
        return {}
    summaries = filter(None, (read_summary(task.folder) for task in tasks))
    if n_old := sum(summary.digests["version"] != VERSION for summary in summaries):
        message = "Another version of flowpose made %s. Where work remains, poses are recomputed."
        status.info(message, format_count(n_old, "clip"))
    # The workers must not all download these at once.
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
                tqdm.write(f"Error: the run has stopped, because {_STOPPED}", sys.stderr)
                break
    return outcomes


def _show_progress(
    results: Iterable[tuple[Task, Outcome | Death]], n_tasks: int
) -> Iterator[tuple[Task, Outcome]]:
    """Show one bar, with the first errors and notes above it. A death becomes an outcome."""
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
    return (task.folder / _FAILED).exists()


def _mark_failure(task: Task, outcome: Outcome) -> None:
    with suppress(OSError):
        if outcome.may_be_the_model:
            write_text(task.folder / _FAILED, outcome.error)
        else:
            (task.folder / _FAILED).unlink()


def _count_workers(keys: ExtractionSettings, cores: int) -> int:
    """A large network gets one worker with all cores, as it may fill the memory or the GPU."""
    if keys.has_other_network:
        return 1
    return max(1, min(cores, int(measure_free_memory() / 1e6 / WORKER_MB)))


def _extract_clip(task: Task) -> Outcome:
    """Extract one clip in a worker. Its warnings go into its summary, and are not shown."""
    logging.basicConfig(handlers=[logging.NullHandler()], force=True)
    extraction = None
    try:
        extraction = Extraction(task)
        keep_networks(extraction.digests | {"video": "", "title": "", "estimates": ""})
        has_people = not extraction.renew_summary() and bool(extraction.run())
        outcome = Outcome(has_people=has_people, disk_mb=ResultFolder(task.folder).measure_mb())
    except Exception as error:
        message = "; ".join(map(str.strip, describe_error(error, str(task.video)).splitlines()))
        message = message if str(task.video) in message else f"{task.video}: {message}"
        outcome = Outcome(message, may_be_the_model=isinstance(error, ModelError))
    return outcome._replace(notes=" ".join(extraction.notes) if extraction else "")
