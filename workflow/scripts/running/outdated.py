"""Move the pictures, pages and exports that a run has left outdated into folders `outdated/`.

A run with the target `results/table.csv` draws no figure, so an old figure would contradict the new
table. The jobs' records say what each file was made from, and Snakemake's rule for the dates says
whether the file is still current. So no job has to run, and no second plan is needed.
"""

import os
import shutil
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path

from flowpose.errors import FlowposeError
from flowpose.exports.doubts_file import locate_doubts
from flowpose.io.storage.hashes import sha256
from planning.dataset import Dataset
from planning.stage_settings import is_current
from running.export_folders import (
    OUTDATED,
    add_to_list,
    delete_if_empty,
    find_free_place,
    keep_unlisted,
    locate_list,
    split_files,
)
from running.records import Record, map_makers, read_records, trace_jobs

# The rules whose outputs are for a reader. people.png stays with the tracks that it shows.
_SHOWING_RULES = {
    *("draw_page", "draw_overlay", "draw_methods", "draw_cycles", "draw_mean_cycles"),
    *("draw_sweep", "export_pose", "export_openpose", "export_flow"),
}
_TABLE_RULES = {"make_tables", "copy_table"}


def find_outdated(
    dataset: Dataset, format_settings: Callable[[str], str], *, tables: bool
) -> dict[Path, bool]:
    """List the existing pictures, pages and exports that Snakemake would make again if asked.

    Args:
        dataset: The videos and the methods that the config defines.
        format_settings: Gives the text that a settings file should have, by the file's key.
        tables: Whether to list outdated tables, too.

    Returns:
        The paths, each with whether a hash proves it to be as flowpose has written it. A file that
        the user has edited is left out.
    """
    results, settings = f"{dataset.config.results}/", f"{dataset.folder}/.settings/"
    logs = [Path(results, "logs", dataset.config.dataset), *Path(dataset.folder).glob("*/logs")]
    makers = map_makers(read_records(logs))
    read_date, known = cache(_read_date), {*dataset.sequences, *dataset.config.exclude}

    @cache
    def has_other_settings(path: str) -> bool:
        """A run rewrites only the settings files that its own targets need."""
        key = path.removeprefix(settings).removesuffix(".json")
        # Other sequences lack their files, or are from a call with other `videos` and other keys.
        if key.startswith("sequences/") and key.split("/")[1] not in known:
            return False
        try:
            return not is_current(dataset, key, format_settings(key))
        except (FlowposeError, LookupError, OSError, SystemExit):
            # The config no longer has this method or preset. Input functions say so by an exit.
            return True

    def is_outdated(job: Record, outputs: list[str]) -> bool:
        made = min(map(read_date, outputs))
        # The dates of downloads and of the user's files do not count. Settings stand for them.
        inputs = {
            path
            for maker in trace_jobs(job.list_files("outputs"), makers)
            for path in maker.list_files("inputs")
            if path.startswith(results) and read_date(path)
        }
        return any(read_date(path) > made for path in inputs) or any(
            has_other_settings(path) for path in inputs if path.startswith(settings)
        )

    found, rules = dict[Path, bool](), _SHOWING_RULES | _TABLE_RULES if tables else _SHOWING_RULES
    for job in {id(job): job for job in makers.values()}.values():
        if job.facts["rule"] in rules and not job.is_running():
            outputs = list(filter(read_date, job.list_files("outputs")))
            if outputs and is_outdated(job, outputs):
                found |= {
                    path: bool(job.written)
                    for path in map(Path, outputs)
                    if path.is_dir() or not job.written or sha256(path) in job.written
                }
    return dict(sorted(found.items()))


def move_outdated(dataset: Dataset, paths: Mapping[Path, bool]) -> dict[Path, Path]:
    """Move the results that `find_outdated` lists into a folder `outdated` beside them.

    Nothing of the user's is moved out of an exported folder, or is replaced in `outdated`.

    Returns:
        The new place of each result.
    """
    moved = {}
    for path, is_proven in paths.items():
        aside = path.with_name(OUTDATED)
        # A sequence, a dataset or a file may have that name.
        while (
            (path.parent == Path(dataset.folder) and aside.name in dataset)
            or (aside / ".settings").exists()
            or (os.path.lexists(aside) and not aside.is_dir())
        ):
            aside = aside.with_name(f"{aside.name}_")
        if not path.is_dir():
            moved[path] = _move_file(path, aside / path.name, is_proven)
        elif place := keep_unlisted(path, aside) or _move_folder(path, aside / path.name):
            moved[path] = place
    return moved


def _move_file(path: Path, target: Path, is_proven: bool) -> Path:
    """Move a file with its doubts, in place of an unchanged earlier one or else to a free name."""
    target.parent.mkdir(exist_ok=True)
    replaceable = split_files(target.parent)[0]
    if any(os.path.lexists(x) and x not in replaceable for x in (target, locate_doubts(target))):
        target = find_free_place(target)
    else:
        locate_doubts(target).unlink(missing_ok=True)
    for source, place in (path, target), (locate_doubts(path), locate_doubts(target)):
        if source.exists():
            source.replace(place)
            if is_proven:
                add_to_list(place)
    return target


def _move_folder(folder: Path, target: Path) -> Path | None:
    """Move an export's own files in place of an earlier export's, and return their new folder."""
    if not (exported := split_files(folder)[0]):
        return None
    if os.path.lexists(target) and not locate_list(target).exists():
        target = find_free_place(target)
    earlier, kept = split_files(target)
    for path in earlier:
        path.unlink()
    target.mkdir(parents=True, exist_ok=True)
    for path in exported:
        # The user's edit of an earlier export takes precedence over an outdated file.
        if target / path.name in kept:
            path.unlink()
        else:
            shutil.move(path, target / path.name)
    # The list stays here, too, and tells the next run that the folder lacks its files.
    if locate_list(folder).exists():
        shutil.copy2(locate_list(folder), locate_list(target))
    delete_if_empty(folder)
    return target


def _read_date(path: str) -> float:
    """Return the date at which a result was made, or 0 if the result is missing."""
    if not Path(path).exists():
        return 0
    # A folder's own date changes whenever the user adds a file.
    listed = locate_list(Path(path))
    return (listed if Path(path).is_dir() and listed.exists() else Path(path)).stat().st_mtime
