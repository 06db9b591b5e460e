"""The table videos.csv, which has a row for each clip of a data set."""

import logging
import os
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd

from flowpose._utils.messages import name_some
from flowpose.command.clip_collection import ClipCollection
from flowpose.command.clip_folder import TABLE, ClipRow
from flowpose.command.version import VERSION
from flowpose.frames.video.file_names import fold_name
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, status
from flowpose.io.storage.tables import format_csv

# The columns of videos.csv, with their data types.
_COLUMNS: dict[str, Any] = {
    **dict.fromkeys(["name", "video"], object),
    **dict.fromkeys(["frames", "shots", "people"], "Int64"),
    **dict.fromkeys(["clipped_percent", "disk_mb"], float),
    **dict.fromkeys(["version", "differs", "doubts", "warnings", "error"], object),
}
_CHANGED = "the video, a model or a result has changed during the run (repeat the run)"

_log = logging.getLogger(__name__)


def gather(data: ClipCollection, errors: Mapping[str, str]) -> pd.DataFrame:
    """Write videos.csv from what each clip has stored in its folder, and log the totals.

    Args:
        data: The videos of the data set, with their output folder.
        errors: The error message of each video that has failed, by the video's name.

    Returns:
        The table videos.csv, with a row for each video. The column `error` is empty for a finished
        video.

    Raises:
        FlowposeError: An existing file that flowpose did not write would be overwritten, or the
            disk is full.
    """
    # A run takes this lock before it changes a clip, so the table cannot miss a change.
    with exclusive(data.out / HIDDEN / "lock"):
        rows = data.read_finished(data.tasks)
        table = _tabulate(data, rows, errors)
        text = format_csv(table)
        stamp = dict.fromkeys(map(fold_name, data.tasks), "")
        ResultFolder(data.out).write(TABLE, stamp, partial(write_text, text=text))
    if changed := [name for name in data.tasks if name not in rows and not errors.get(name)]:
        _log.warning("%s: %s", name_some(changed), _CHANGED)
    _warn_of_differences(data, table)
    _log_totals(data, table[table["error"] == ""], len(table))
    return table


def _tabulate(
    data: ClipCollection, rows: Mapping[str, ClipRow], errors: Mapping[str, str]
) -> pd.DataFrame:
    """Build the table for videos.csv, with the status and statistics of each video of a data set.

    `rows` maps the name of each finished video to its statistics, such as the number of frames.
    `errors` maps the name of each failed video to its error message.

    The column `differs` flags videos whose stored results are out of date, with a reason such as
    "is from another flowpose version".
    """
    cells = []
    for name, task in data.tasks.items():
        row = {"name": name, "video": str(task.video)}
        row |= dict.fromkeys(["differs", "doubts", "warnings", "error"], "")
        if name in rows:
            row |= rows[name]
            differences = ["is from another flowpose version"] if row["version"] != VERSION else []
            differences += [f"still has the earlier export {row['kept']}"] if row["kept"] else []
            if row["old flows"]:
                differences.append(f"has a flow of another version in {row['old flows']}")
            row["differs"] = ", and ".join(differences)
        else:
            row["error"] = errors.get(name) or f"{task.video}: {_CHANGED}"
        cells.append(row)
    return pd.DataFrame(cells, columns=list(_COLUMNS), dtype=object).astype(_COLUMNS)


def _warn_of_differences(data: ClipCollection, table: pd.DataFrame) -> None:
    """Warn if a data set's output folder contains leftovers from earlier runs.

    These can be results from another version of flowpose, export formats that are no longer
    requested, or the results of videos that are not part of this run.
    """
    for difference, names in table[table["differs"] != ""].groupby("differs")["name"]:
        message = "each of these clips %s, so its results differ from those of a fresh run: %s (%s)"
        remedy = "to compute a clip again, delete its folder of results"
        _log.warning(message, difference, name_some(names.tolist()), remedy)
    if names := sorted(_find_other_clips(data)):
        message = "%s also contains the results of videos that are not part of this run: %s"
        message += " (they are not listed in videos.csv; delete their folders if unwanted)"
        _log.warning(message, data.out, name_some(names))


def _find_other_clips(data: ClipCollection) -> Iterator[str]:
    """Yield the names of videos that have results in the output folder, but are not in `data`.

    Such results are usually left over from an earlier run on other videos.
    """
    own = set(map(fold_name, data.tasks))
    for folder, subfolders, _ in os.walk(data.out):
        name = Path(folder).relative_to(data.out).as_posix()
        if Path(folder, HIDDEN, "shots.csv.json").exists() and name != ".":
            subfolders.clear()
            if fold_name(name) not in own:
                yield name


def _log_totals(data: ClipCollection, finished: pd.DataFrame, n_videos: int) -> None:
    """Log a summary after processing a data set, such as how many videos have finished or failed.

    If the flow is exported as 8-bit images ("denseflow"), the log also gives the percentage of
    pixels whose flow exceeded the range of that format.

    `finished` is a table with one row per finished video, and `n_videos` is the number of all
    videos.
    """
    n_empty, n_warned = (finished["people"] == 0).sum(), (finished["warnings"] != "").sum()
    message = (
        "Videos: %d finished, %d failed, %d without people, %d with warnings (see videos.csv)."
    )
    status.info(message, len(finished), n_videos - len(finished), n_empty, n_warned)
    if "denseflow" in data.keys.exports and len(finished):
        clipped = finished["clipped_percent"]
        message = "denseflow: %.2f %% of the pixels are clipped to %g px, "
        message += "and %.2f %% in the worst video."
        status.info(message, clipped.mean(), data.keys.bound, clipped.max())
