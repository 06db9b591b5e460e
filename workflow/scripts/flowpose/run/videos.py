"""Extracting many videos in worker processes, and gathering their results (docs/data-set.md)."""

import hashlib
import json
import logging
import sys
from collections import Counter
from collections.abc import Iterable, Mapping
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
from tqdm import tqdm

from flowpose._utils.loading import keep_networks
from flowpose._utils.messages import collect_warnings
from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose._utils.workers import Death, map_in_workers
from flowpose.api.clip import make_progress_bar
from flowpose.api.networks import locate_file
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.errors import describe_error
from flowpose.exports.flow_formats import read_clipped_percent
from flowpose.exports.mmaction import find_label, list_classes, write_annotations
from flowpose.io.storage.atomic import format_size, write_text
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import ResultFolder, status
from flowpose.io.storage.summary_file import (
    Row,
    mark_for_overwriting,
    must_overwrite,
    read_states,
    read_summary,
    write_summary,
)
from flowpose.run.video import Extraction, ExtractionPlan
from flowpose.settings import DETECTOR, LANDMARKS, ExtractionSettings
from flowpose.settings.parts import WORKER_MB

_COLUMNS: dict[str, Any] = {
    "name": object,
    "video": object,
    "frames": "Int64",
    "shots": "Int64",
    "people": "Int64",
    "clipped_percent": float,
    "disk_mb": float,
    "warnings": object,
    "error": object,
}
_WORKER_VARIABLES = {
    "TQDM_DISABLE": "1",
    "OPENCV_FOR_THREADS_NUM": "1",
    # glibc then keeps the memory of freed arrays, and need not clear it for the next ones.
    "MALLOC_MMAP_THRESHOLD_": str(2**25),
    "MALLOC_TRIM_THRESHOLD_": str(2**28),
}
# The terminal names this many of the clips that fail, and of those that lose results.
_MAX_SHOWN = 10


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
        InputError: A setting is not valid, or another file is in the way of the table.
        FlowposeError: The disk is full, or a download has failed.
    """
    keys, out = ExtractionSettings.parse(settings or {}), Path(out)
    check_data_set(out, keys)
    if overwrite:
        for name in videos:
            mark_for_overwriting(out / name)
    return gather(videos, out, keys, extract_shard(videos, out, keys, count_cores()))


def check_data_set(out: Path, keys: ExtractionSettings) -> None:
    """Check what all clips have in common, and download the weights of their flow network.

    Raises:
        FlowposeError: See `extract_videos`.
    """
    flow = ExtractionPlan(keys.for_clips()).flow
    with exclusive(out / ".flowpose/lock"):
        for name in "videos.csv", *_name_lists(keys):
            ResultFolder(out, "").check_unedited(name)
    if flow.is_network and flow.weights_file:
        locate_file(str(flow.weights))


def extract_shard(
    videos: Mapping[str, str], out: Path, keys: ExtractionSettings, cores: int
) -> dict[str, Row]:
    """Extract those of some clips that are not finished. Return the rows of all, by their names."""
    clip_keys = keys.for_clips()
    rows = _read_finished(videos, out, clip_keys)
    tasks = [(name, video) for name, video in videos.items() if name not in rows]
    status.info("%d of %d videos are up to date.", len(rows), len(videos))
    if not tasks:
        return rows
    # The workers must not all download these at once.
    for path in DETECTOR, LANDMARKS:
        locate_file(path)
    n_workers = min(keys.jobs or _count_workers(clip_keys, cores), len(tasks))
    variables = _WORKER_VARIABLES | {"OMP_NUM_THREADS": str(max(1, cores // n_workers))}
    extract = partial(_extract_clip, out=out, keys=clip_keys)
    with closing(map_in_workers(extract, tasks, n_workers, variables)) as results:
        return rows | _collect_rows(results, len(tasks))


def _collect_rows(results: Iterable[tuple[Any, Row | Death]], n_tasks: int) -> dict[str, Row]:
    """Wait for the workers, and show one bar with the first errors and deletions above it."""
    rows, counts, disk_mb = {}, Counter[str](), 0.0
    with make_progress_bar("Videos")(total=n_tasks, smoothing=0, delay=0) as bar:
        for (name, video), row in results:
            if isinstance(row, Death):
                remedy = "if the memory was too small, use fewer jobs"
                error = f"{video}: its worker has died: {row.cause} ({remedy})"
                row = {"error": error, "has_died": True}
            rows[name] = row
            labels = {"error": "Error", "deleted": f"Deleted in {name}, as they were outdated"}
            for kind in filter(row.get, labels):
                counts[kind] += 1
                if counts[kind] <= _MAX_SHOWN:
                    tqdm.write(f"{labels[kind]}: {row[kind]}", sys.stderr)
            disk_mb += row.get("disk_mb", 0)
            disk = format_size(1e6 * disk_mb / len(rows) * n_tasks)
            bar.set_postfix_str(f"{counts['error']} failed, about {disk} in all", refresh=False)
            bar.update()
    return rows


def _read_finished(
    videos: Mapping[str, str], out: Path, keys: ExtractionSettings
) -> dict[str, Row]:
    rows = {name: read_summary(video, out / name, keys) for name, video in videos.items()}
    return {name: row for name, row in rows.items() if row}


def _count_workers(keys: ExtractionSettings, cores: int) -> int:
    """A large network gets one worker with all cores, as it may fill the memory or the GPU."""
    if keys.has_other_network:
        return 1
    return max(1, min(cores, int(measure_free_memory() / 1e6 / WORKER_MB)))


def _extract_clip(task: tuple[str, str], out: Path, keys: ExtractionSettings) -> Row:
    """Extract one clip in a worker. Its warnings and its error go into its row."""
    logging.basicConfig(handlers=[logging.NullHandler()], force=True)
    name, video = task
    folder = out / name
    try:
        with collect_warnings() as warnings:
            extraction = Extraction(video, name, keys)
            keep_networks(extraction.model_states)
            people = extraction.run(folder, overwrite=must_overwrite(folder))
        n_bytes = sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())
        row = {
            "frames": len(extraction.select_frames("flow.h5").index),
            "shots": len(people.shots),
            "people": len(people),
            "disk_mb": round(n_bytes / 1e6, 2),
            "warnings": "; ".join(dict.fromkeys(warnings)),
        }
        if "denseflow" in keys.exports:
            row["clipped_percent"] = round(read_clipped_percent(folder / "denseflow"), 4)
        write_summary(folder, keys, row, extraction.input_states, extraction.result_states)
        return row | {"deleted": extraction.deleted}
    except Exception as error:
        message = "; ".join(map(str.strip, describe_error(error, video).splitlines()))
        return {"error": message if str(Path(video)) in message else f"{video}: {message}"}


def tabulate_rows(videos: Mapping[str, str], rows: Mapping[str, Row]) -> pd.DataFrame:
    """Make the table of these clips, with the columns of videos.csv."""
    empty = {"warnings": "", "error": ""}
    cells = [{"name": name, "video": video} | empty | rows[name] for name, video in videos.items()]
    return pd.DataFrame(cells, columns=list(_COLUMNS), dtype=object).astype(_COLUMNS)


def write_table(path: File, table: pd.DataFrame) -> None:
    """Write such a table as CSV."""
    write_text(path, table.to_csv(index=False))


def read_rows(
    videos: Mapping[str, str], out: Path, keys: ExtractionSettings, tables: Iterable[File]
) -> dict[str, Row]:
    """Collect the rows of all clips: the summaries, and the errors in the tables of the shards."""
    problem = "it has changed during the run (run the same command again)"
    rows = {name: {"error": f"{video}: {problem}"} for name, video in videos.items()}
    for file in tables:
        table = pd.read_csv(file, dtype=object, keep_default_na=False)
        rows |= {row.name: {"error": row.error} for row in table.itertuples() if row.error}
    return rows | _read_finished(videos, out, keys.for_clips())


def gather(
    videos: Mapping[str, str], out: Path, keys: ExtractionSettings, rows: Mapping[str, Row]
) -> pd.DataFrame:
    """Write videos.csv and the files for MMAction2, and say how the run has ended.

    Returns:
        That table.

    Raises:
        FlowposeError: Another file is in the way, or the disk is full.
    """
    table, classes = tabulate_rows(videos, rows), list_classes(videos)
    finished = table[table["error"] == ""]
    skeletons = {name: out / name / "skeletons.npz" for name in finished["name"]}
    writers = {
        "classes.txt": partial(write_text, text="".join(f"{name}\n" for name in classes)),
        "skeletons.pkl": partial(write_annotations, files=skeletons, classes=classes),
        "flows.txt": partial(_write_flow_list, out=out, finished=finished, classes=classes),
    }
    # A list that this run does not write is deleted if one of these has changed.
    record = {
        "clips": _hash([list(videos), finished["frames"].tolist()]),
        "skeletons": _hash(list(read_states(skeletons.values()).values())),
        "flows": _hash([(out / name / "denseflow").exists() for name in skeletons]),
    }
    with exclusive(out / ".flowpose/lock"):
        results = ResultFolder(out, "a data set")
        # If all clips have failed, a setting is probably wrong. That must not cost the lists.
        content = (record if skeletons else {}) | {"rows": _hash(table.to_csv())}
        results.update("videos.csv", content, partial(write_table, table=table))
        for name in _name_lists(keys) if skeletons else ():
            results.update(name, record, writers[name])
        results.report_deleted()
    _sum_up(finished, len(table), keys)
    if "mmaction" in keys.exports:
        n_unlabelled = sum(find_label(name, classes) < 0 for name in videos)
        status.info("Classes: %d. Videos without a class: %d.", len(classes), n_unlabelled)
    return table


def _name_lists(keys: ExtractionSettings) -> list[str]:
    """Name the files that MMAction2 gets for all clips together."""
    flows = ["flows.txt"] if "denseflow" in keys.exports else []
    return ["classes.txt", "skeletons.pkl", *flows] if "mmaction" in keys.exports else []


def _hash(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:16]


def _write_flow_list(path: Path, out: Path, finished: pd.DataFrame, classes: list[str]) -> None:
    """Write the list of a `RawframeDataset`: each folder, its number of flows, and its label."""
    lines = []
    for name, n_frames in zip(finished["name"], finished["frames"], strict=True):
        folder = f"{name}/denseflow"
        # MMAction2 splits each line at its spaces, so such a folder gets a link without any.
        if folder.split() != [folder]:
            link = out / ".flowpose/links" / _hash(name)
            link.parent.mkdir(exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(f"../../{folder}")
            folder = link.relative_to(out).as_posix()
        lines.append(f"{folder} {n_frames - 1} {find_label(name, classes)}\n")
    write_text(path, "".join(lines))


def _sum_up(finished: pd.DataFrame, n_videos: int, keys: ExtractionSettings) -> None:
    n_empty, n_warned = (finished["people"] == 0).sum(), (finished["warnings"] != "").sum()
    message = (
        "Videos: %d finished, %d failed, %d without people, %d with warnings (see videos.csv)."
    )
    status.info(message, len(finished), n_videos - len(finished), n_empty, n_warned)
    if "denseflow" in keys.exports and len(finished):
        clipped = finished["clipped_percent"]
        message = "denseflow: %.2f %% of the pixels are clipped to %g px, "
        message += "and %.2f %% in the worst video."
        status.info(message, clipped.mean(), keys.bound, clipped.max())
