"""The files that describe a whole data set: videos.csv, and the annotations for MMAction2.

These files are written at the end of a run, from what each finished clip has stored in its folder.
MMAction2 is a toolbox for action recognition.
"""

import logging
import os
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd

from flowpose._utils.messages import name_some
from flowpose.exports.mmaction import write_annotations
from flowpose.io.datasets.class_labels import NO_LABEL, ClassLabels
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, status
from flowpose.io.video.file_names import fold_name
from flowpose.run.clip_collection import ClipCollection
from flowpose.run.clip_folder import DATA_SET, ClipRow
from flowpose.run.inputs import digest_value
from flowpose.run.plan import VERSION

# The columns of videos.csv, with their data types.
_COLUMNS: dict[str, Any] = {
    **dict.fromkeys(["name", "video"], object),
    **dict.fromkeys(["frames", "shots", "people"], "Int64"),
    **dict.fromkeys(["clipped_percent", "disk_mb"], float),
    **dict.fromkeys(["version", "differs", "warnings", "error"], object),
}
_CHANGED = "the video, a model or a result has changed during the run (repeat the run)"

_log = logging.getLogger(__name__)


def gather(data: ClipCollection, errors: Mapping[str, str]) -> pd.DataFrame:
    """Write the summary files of a data set after its videos were processed, and log the totals.

    videos.csv lists the status of every video. If there are action labels, annotation files for the
    toolbox MMAction2 are written, too; they include only the finished videos. Files that are up to
    date are not rewritten.

    Args:
        data: The videos of the data set, with their labels and their output folder.
        errors: The error message of each video that has failed, by the video's name.

    Returns:
        The table videos.csv, with a row for each video. The column `error` is empty for a finished
        video.

    Raises:
        FlowposeError: An existing file that flowpose did not write would be overwritten, or the
            disk is full.
    """
    # A run takes this lock before it changes a clip, so the lists cannot miss a change.
    with exclusive(data.out / HIDDEN / "lock"):
        rows = data.read_finished(data.tasks, may_hash=True)
        table = _tabulate(data, rows, errors)
        lists = ResultFolder(data.out, DATA_SET)

        def update(name: str, content: object, write: Callable[[Path], None]) -> None:
            record = {"names": list(data.tasks), "content": digest_value([content, VERSION])}
            if not lists.has(name, record):
                lists.write(name, record, write)

        # If all clips have failed, a setting is probably wrong, so the earlier lists are retained.
        keeps_lists = data.labels is not None or not rows
        for name, entry in list(lists.entries.items()):
            is_wanted = name == "videos.csv" or (name == "lists" and keeps_lists)
            if entry.video == DATA_SET and not is_wanted:
                status.info("Deleted, as this run no longer writes it: %s", lists.describe(name))
                lists.delete(name)
        text = table.to_csv(index=False, lineterminator="\n")
        update("videos.csv", text, partial(write_text, text=text))
        if data.labels and rows:
            write = partial(_write_lists, data=data, labels=data.labels, rows=rows)
            update("lists", [rows, data.labels, data.flow_lists], write)
    if changed := [name for name in data.tasks if name not in rows and not errors.get(name)]:
        _log.warning("%s: %s", name_some(changed), _CHANGED)
    data.warn_of_spaces()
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
        row = {"name": name, "video": str(task.video), "differs": "", "warnings": "", "error": ""}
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


def _write_lists(
    path: Path, data: ClipCollection, labels: ClassLabels, rows: Mapping[str, ClipRow]
) -> None:
    """Write a data set's annotation files for MMAction2, a toolbox for action recognition.

    The files are classes.txt, skeletons.pkl, and lists such as flows.txt. Each line of a list gives
    one video's flow folder, its number of flow fields, and its class label.
    """
    write_text(path.with_name("classes.txt"), "".join(f"{name}\n" for name in labels.classes))
    skeletons = {name: data.out / name / "skeletons.npz" for name in rows}
    write_annotations(path.with_name("skeletons.pkl"), skeletons, labels)
    for file, names in data.flow_lists.items():
        lines = (
            f"{name}/denseflow {rows[name]['frames'] - 1} {labels.labels[name]}\n"
            for name in names
            if name in rows
        )
        write_text(path.with_name(file), "".join(lines))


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
    pixels whose flow exceeded the range of that format. For a data set with action labels, it gives
    the number of classes and the names of the splits.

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
    if labels := data.labels:
        n_unlabelled = list(labels.labels.values()).count(NO_LABEL)
        message = "Classes: %d. Videos without a class: %d. Splits: %s."
        status.info(message, len(labels.classes), n_unlabelled, ", ".join([*labels.splits, "all"]))
