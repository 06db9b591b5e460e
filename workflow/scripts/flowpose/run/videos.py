"""Extracting many videos in worker processes (docs/data-set.md)."""

import logging
import sys
from collections.abc import Iterable, Mapping
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import NamedTuple

import pandas as pd
from tqdm import tqdm

from flowpose._utils.loading import keep_networks
from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose._utils.workers import Death, map_in_workers
from flowpose.api.clip import make_progress_bar
from flowpose.api.networks import locate_file
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.errors import ModelError, describe_error
from flowpose.io.storage.atomic import format_size
from flowpose.io.storage.result_folder import HIDDEN, status
from flowpose.run.clip_folder import OVERWRITE
from flowpose.run.data_set import DataSet
from flowpose.run.inputs import Task
from flowpose.run.lists import gather
from flowpose.run.plan import VERSION, Plan
from flowpose.run.video import Extraction
from flowpose.settings import DETECTOR, LANDMARKS, ExtractionSettings
from flowpose.settings.parts import WORKER_MB

_WORKER_VARIABLES = {
    "TQDM_DISABLE": "1",
    "OPENCV_FOR_THREADS_NUM": "1",
    # glibc then keeps the memory of freed arrays, and need not clear it for the next ones.
    "MALLOC_MMAP_THRESHOLD_": str(2**25),
    "MALLOC_TRIM_THRESHOLD_": str(2**28),
}
# The terminal names this many of the clips that fail, and of those that lose results.
_MAX_SHOWN = 10
# A run stops if the user's model has failed for this many clips, and has worked for none.
_MAX_FIRST_FAILURES = 5
_STOPPED = f"the model has failed for the first {_MAX_FIRST_FAILURES} clips"


class Outcome(NamedTuple):
    """How the work on a clip has ended. `error` is empty if it is finished."""

    error: str = ""
    may_be_the_model: bool = False
    has_died: bool = False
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
    prepare_networks(keys)
    data = DataSet(videos, Path(out), keys)
    data.check_folder()
    for task in data.tasks.values():
        if overwrite and (task.folder / HIDDEN).is_dir():
            (task.folder / OVERWRITE).touch()
    outcomes = extract_clips(data, list(videos), count_cores())
    return gather(data, {name: outcome.error for name, outcome in outcomes.items()})


def prepare_networks(keys: ExtractionSettings) -> None:
    """Check the settings that all clips share, and download the weights of their flow network.

    Raises:
        FlowposeError: See `extract_videos`.
    """
    flow = Plan(keys.for_clips()).flow
    if flow.is_network and flow.weights_file:
        locate_file(str(flow.weights))


def extract_clips(data: DataSet, names: list[str], cores: int) -> dict[str, Outcome]:
    """Extract those of some clips that are not finished, and say how each of these has ended."""
    # After an update, a data set keeps its finished clips, because they may have taken days.
    keeps_versions = len(data.tasks) > 1
    rows = data.read_finished(names)
    rows = {name: row for name, row in rows.items() if keeps_versions or row["version"] == VERSION}
    status.info("%d of %d videos are finished.", len(rows), len(names))
    # Those that were tried last come last. So a few bad clips cannot stop every run.
    tasks = sorted((data.tasks[name] for name in names if name not in rows), key=_find_last_try)
    if not tasks:
        return {}
    # The workers must not all download these at once.
    for path in DETECTOR, LANDMARKS:
        locate_file(path)
    n_workers = min(data.keys.jobs or _count_workers(data.keys, cores), len(tasks))
    variables = _WORKER_VARIABLES | {"OMP_NUM_THREADS": str(max(1, cores // n_workers))}
    extract = partial(_extract_clip, keeps_version=keeps_versions)
    has_worked = any(row["people"] for row in rows.values())
    with closing(map_in_workers(extract, tasks, n_workers, variables)) as results:
        outcomes = _wait_for(results, data, len(tasks), has_worked)
    untried = {task.name: Outcome(f"{task.video}: not tried, as {_STOPPED}") for task in tasks}
    return untried | outcomes


def _wait_for(
    results: Iterable[tuple[Task, Outcome | Death]], data: DataSet, n_tasks: int, has_worked: bool
) -> dict[str, Outcome]:
    """Show one bar with the first errors and notes above it. Stop if the model always fails."""
    outcomes, disk_mb, n_errors, n_notes, n_failures = {}, 0.0, 0, 0, 0
    with make_progress_bar("Videos")(total=n_tasks, smoothing=0, delay=0) as bar:
        for task, outcome in results:
            if isinstance(outcome, Death):
                remedy = "if the memory was too small, use fewer jobs"
                error = f"{task.video}: its worker has died: {outcome.cause} ({remedy})"
                outcome = Outcome(error, may_be_the_model=True, has_died=True)
            outcomes[task.name] = outcome
            if outcome.error and (n_errors := n_errors + 1) <= _MAX_SHOWN:
                tqdm.write(f"Error: {outcome.error}", sys.stderr)
            if outcome.notes and (n_notes := n_notes + 1) <= _MAX_SHOWN:
                tqdm.write(f"{task.name}: {outcome.notes}", sys.stderr)
            row = data.read_finished([task.name]).get(task.name, {})
            disk_mb += row.get("disk_mb", 0)
            disk = format_size(1e6 * disk_mb / len(outcomes) * n_tasks)
            bar.set_postfix_str(f"{n_errors} failed, about {disk} in all", refresh=False)
            bar.update()

            # In a clip without people, a model may not even be called.
            has_worked |= bool(row.get("people"))
            n_failures += outcome.may_be_the_model and data.keys.has_other_network
            if not has_worked and n_failures == _MAX_FIRST_FAILURES and len(outcomes) < n_tasks:
                tqdm.write(f"Error: the run has stopped, because {_STOPPED}", sys.stderr)
                break
    return outcomes


def _find_last_try(task: Task) -> int:
    hidden = task.folder / HIDDEN
    return hidden.stat().st_mtime_ns if hidden.is_dir() else 0


def _count_workers(keys: ExtractionSettings, cores: int) -> int:
    """A large network gets one worker with all cores, as it may fill the memory or the GPU."""
    if keys.has_other_network:
        return 1
    return max(1, min(cores, int(measure_free_memory() / 1e6 / WORKER_MB)))


def _extract_clip(task: Task, keeps_version: bool) -> Outcome:
    """Extract one clip in a worker. Its warnings go into its summary, and are not shown."""
    logging.basicConfig(handlers=[logging.NullHandler()], force=True)
    extraction = None
    try:
        extraction = Extraction(task)
        keep_networks(extraction.digests | {"video": "", "estimates": ""})
        if not (keeps_version and extraction.confirm()):
            extraction.run()
        outcome = Outcome()
    except Exception as error:
        message = "; ".join(map(str.strip, describe_error(error, str(task.video)).splitlines()))
        message = message if str(task.video) in message else f"{task.video}: {message}"
        outcome = Outcome(message, may_be_the_model=isinstance(error, ModelError))
    return outcome._replace(notes=" ".join(extraction.notes) if extraction else "")
