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
    """Write videos.csv and the files for MMAction2 at the end of a run, and log the totals.

    Only finished clips enter the files for MMAction2. A file whose content would be the same is not
    written again.

    Args:
        data: The clips of the data set, with their labels and their output folder.
        errors: The error message of each clip that has failed, by the clip's name.

    Returns:
        The table videos.csv, with a row for each clip. The column `error` is empty for a finished
        clip.

    Raises:
        FlowposeError: A file that flowpose has not written is in the way, or the disk is full.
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
    """Build the table videos.csv, with a row for each clip of a data set.

    `rows` holds the values of the finished clips, and `errors` the messages of the failed ones,
    both by the clip's name. The column `differs` says how a clip's folder differs from that of a
    fresh run.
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
    """Write MMAction2's annotation files for the finished clips into the parent folder of `path`.

    These are classes.txt, skeletons.pkl, and lists such as flows.txt for a `RawframeDataset`. Each
    line of such a list has a clip's flow folder, its number of flows, and its class label. `rows`
    holds the finished clips' rows of videos.csv.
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
    """Warn if the output folder differs from what a fresh run would have written.

    The causes are clips of another version of flowpose, exports of earlier runs, and the results of
    videos that are not part of this run.
    """
    for difference, names in table[table["differs"] != ""].groupby("differs")["name"]:
        message = "each of these clips %s, so its results differ from those of a fresh run: %s (%s)"
        remedy = "to compute a clip again, delete its folder of results"
        _log.warning(message, difference, name_some(names.tolist()), remedy)
    if names := sorted(_find_other_clips(data)):
        message = "%s also contains the results of videos that are not part of this run: %s"
        _log.warning(message, data.out, name_some(names))


def _find_other_clips(data: ClipCollection) -> Iterator[str]:
    """Yield the names of the result folders that belong to no clip of this run."""
    own = set(map(fold_name, data.tasks))
    for folder, subfolders, _ in os.walk(data.out):
        name = Path(folder).relative_to(data.out).as_posix()
        if Path(folder, HIDDEN, "shots.csv.json").exists() and name != ".":
            subfolders.clear()
            if fold_name(name) not in own:
                yield name


def _log_totals(data: ClipCollection, finished: pd.DataFrame, n_videos: int) -> None:
    """Log the totals of a run: finished and failed videos, clipped flow, classes and splits.

    `finished` holds the finished clips' rows of videos.csv, and `n_videos` counts all clips.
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
