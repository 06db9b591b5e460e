"""Move the pictures, pages and exports that a run has left outdated into folders `outdated/`.

A run with the target `results/table.csv` draws no figure, so an old figure would contradict the new
table. The jobs' records say what each file was made from, and Snakemake's rule for the dates says
whether the file is still current. So no job has to run, and no second plan is needed.
"""

import shutil
from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path

from flowpose.errors import FlowposeError
from planning.dataset import Dataset
from planning.stage_settings import is_current
from running.export_folders import OUTDATED, keep_unlisted, locate_list, split_files
from running.records import Record, map_makers, read_records, trace_jobs

# The rules whose outputs are for a reader. people.png stays with the tracks that it shows.
_SHOWING_RULES = {
    *("draw_page", "draw_overlay", "draw_methods", "draw_cycles", "draw_mean_cycles"),
    *("draw_sweep", "export_pose", "export_openpose", "export_flow"),
}
_TABLE_RULES = {"make_tables", "copy_table"}


def find_outdated(
    dataset: Dataset, format_settings: Callable[[str], str], *, tables: bool
) -> list[Path]:
    """List the existing pictures, pages and exports that Snakemake would make again if asked.

    Args:
        dataset: The videos and the methods that the config defines.
        format_settings: Gives the text that a settings file should have, by the file's key.
        tables: Whether to list outdated tables, too.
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

    found, rules = list[Path](), _SHOWING_RULES | _TABLE_RULES if tables else _SHOWING_RULES
    for job in {id(job): job for job in makers.values()}.values():
        if job.facts["rule"] in rules and not job.is_running():
            outputs = list(filter(read_date, job.list_files("outputs")))
            if outputs and is_outdated(job, outputs):
                found += map(Path, outputs)
    return sorted(found)


def move_outdated(dataset: Dataset, paths: Iterable[Path]) -> dict[Path, Path]:
    """Move results into a folder `outdated` beside them, and return the new place of each.

    The user's own files in an exported folder stay where they are.
    """
    moved = {}
    for path in paths:
        name = OUTDATED
        # A sequence or a dataset may have that name.
        while (path.parent == Path(dataset.folder) and name in dataset) or (
            path.parent / name / ".settings"
        ).exists():
            name += "_"
        target = path.parent / name / path.name
        if not path.is_dir():
            target.parent.mkdir(exist_ok=True)
            moved[path] = path.replace(target)
        elif place := keep_unlisted(path):
            moved[path] = place
        elif _move_folder(path, target):
            moved[path] = target
    return moved


def _move_folder(folder: Path, target: Path) -> bool:
    """Move an export's own files in place of an earlier export's. Tell whether there were any."""
    if not (exported := split_files(folder)[0]):
        return False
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
    if not (split_files(folder)[1] or folder.is_symlink()):
        shutil.rmtree(folder)
    return True


def _read_date(path: str) -> float:
    """Return the date at which a result was made, or 0 if the result is missing."""
    if not Path(path).exists():
        return 0
    # A folder's own date changes whenever the user adds a file.
    listed = locate_list(Path(path))
    return (listed if Path(path).is_dir() and listed.exists() else Path(path)).stat().st_mtime
