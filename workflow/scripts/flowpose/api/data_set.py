"""Extracting many videos in worker processes, and gathering their results (docs/data-set.md)."""

import hashlib
import json
import logging
import sys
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
from flowpose.api.extraction import Extraction, ExtractionPlan
from flowpose.api.networks import locate_file
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.errors import describe_error
from flowpose.exports.flow_formats import read_clipped_percent
from flowpose.exports.mmaction import find_label, list_classes, write_annotations
from flowpose.io.storage.atomic import format_size, write_text
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import ResultFolder, status
from flowpose.io.storage.summary_file import Row, read_states, read_summary, write_summary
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
# glibc keeps this much of the memory that a worker frees, and need not clear it for the next array.
_HEAP_BYTES = {"MALLOC_MMAP_THRESHOLD_": str(2**25), "MALLOC_TRIM_THRESHOLD_": str(2**28)}
# The terminal names this many of the clips that fail.
_MAX_SHOWN_ERRORS = 10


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
    return gather(videos, out, keys, extract_shard(videos, out, keys, count_cores(), overwrite))


def check_data_set(out: Path, keys: ExtractionSettings) -> None:
    """Check what all clips have in common, and download the weights of their flow network.

    Raises:
        FlowposeError: See `extract_videos`.
    """
    flow = ExtractionPlan(keys.for_clips()).flow
    with exclusive(out / ".flowpose/lock"):
        for name in _list_tables(keys):
            ResultFolder(out, "").check_unedited(name)
    if flow.is_network and flow.weights_file:
        locate_file(str(flow.weights))


def extract_shard(
    videos: Mapping[str, str],
    out: Path,
    keys: ExtractionSettings,
    cores: int,
    overwrite: bool = False,
) -> dict[str, Row]:
    """Extract those of some clips that are not finished. Return the rows of all, by their names."""
    clip_keys = keys.for_clips()
    rows = {} if overwrite else _read_finished(videos, out, clip_keys)
    tasks = [(name, video) for name, video in videos.items() if name not in rows]
    status.info("%d of %d videos are up to date.", len(rows), len(videos))
    if not tasks:
        return rows
    # The workers must not all download these at once.
    for path in DETECTOR, LANDMARKS:
        locate_file(path)
    n_workers = min(keys.jobs or _count_workers(clip_keys, cores), len(tasks))
    threads = {"OMP_NUM_THREADS": str(max(1, cores // n_workers)), "OPENCV_FOR_THREADS_NUM": "1"}
    extract = partial(_extract_clip, out=out, keys=clip_keys, overwrite=overwrite)
    results = map_in_workers(
        extract, tasks, n_workers, threads | _HEAP_BYTES | {"TQDM_DISABLE": "1"}
    )
    with closing(results), make_progress_bar("Videos")(None, total=len(tasks), smoothing=0) as bar:
        n_failed, disk_mb = 0, 0.0
        for n_done, ((name, video), row) in enumerate(results, 1):
            if isinstance(row, Death):
                remedy = "if the memory was too small, use fewer jobs"
                row = {"error": f"{video}: its worker has died: {row.cause} ({remedy})"}
            rows[name] = row
            n_failed, disk_mb = n_failed + ("error" in row), disk_mb + row.get("disk_mb", 0)
            if "error" in row and n_failed <= _MAX_SHOWN_ERRORS:
                tqdm.write(f"Error: {row['error']}", sys.stderr)
            disk = format_size(1e6 * disk_mb / n_done * len(tasks))
            bar.set_postfix_str(f"{n_failed} failed, about {disk} in all", refresh=False)
            bar.update()
    return rows


def _read_finished(
    videos: Mapping[str, str], out: Path, keys: ExtractionSettings
) -> dict[str, Row]:
    rows = {name: read_summary(video, out / name, keys) for name, video in videos.items()}
    return {name: row for name, row in rows.items() if row}


def _count_workers(keys: ExtractionSettings, cores: int) -> int:
    """A large network gets one worker with all cores, as it may fill the memory or the GPU."""
    plan = ExtractionPlan(keys)
    if plan.flow.is_network or plan.steps.estimator.models or keys.detector != "mediapipe":
        return 1
    return max(1, min(cores, int(measure_free_memory() / 1e6 / WORKER_MB)))


def _extract_clip(
    task: tuple[str, str], out: Path, keys: ExtractionSettings, overwrite: bool
) -> Row:
    """Extract one clip in a worker. Its warnings and its error go into its row."""
    logging.basicConfig(handlers=[logging.NullHandler()], force=True)
    name, video = task
    folder = out / name
    try:
        with collect_warnings() as warnings:
            extraction = Extraction(video, name, keys)
            keep_networks(extraction.model_states)
            people = extraction.run(folder, overwrite=overwrite)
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
        return row
    except Exception as error:
        message = "; ".join(map(str.strip, describe_error(error, video).splitlines()))
        return {"error": message if name in message else f"{video}: {message}"}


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
        "videos.csv": partial(write_table, table=table),
        "classes.txt": partial(write_text, text="".join(f"{name}\n" for name in classes)),
        "skeletons.pkl": partial(write_annotations, files=skeletons, classes=classes),
        "flows.txt": partial(_write_flow_list, out=out, finished=finished, classes=classes),
    }
    # If the clips or their skeletons change, the files that this run does not write are deleted.
    clips = [list(videos), finished["frames"].tolist(), *read_states(skeletons.values()).values()]
    record = {"clips": _hash(clips)}
    flows = {"flows": _hash([(out / name / "denseflow").exists() for name in finished["name"]])}
    more = {"videos.csv": flows | {"rows": _hash(table.to_csv())}, "flows.txt": flows}
    with exclusive(out / ".flowpose/lock"):
        results = ResultFolder(out, "a data set")
        for name in _list_tables(keys):
            results.update(name, record | more.get(name, {}), writers[name])
    _sum_up(finished, len(table), keys)
    return table


def _list_tables(keys: ExtractionSettings) -> list[str]:
    """Name the files that describe all clips."""
    names = ["videos.csv"]
    if "mmaction" in keys.exports:
        names += ["classes.txt", "skeletons.pkl"]
        names += ["flows.txt"] if "denseflow" in keys.exports else []
    return names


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
