"""Tell flowpose's files from the user's in an exported folder, such as `flow/flo` or `openpose`.

Snakemake deletes such a folder as a whole before it writes the folder again. So each export lists
its files beside the folder, and the folder is checked against that list first.
"""

import json
import logging
import os
from itertools import count
from pathlib import Path
from typing import Any

from flowpose.errors import check, format_count
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import sha256
from flowpose.io.storage.versions import VERSION_ITEM, check_version

# Snakemake and file managers leave these in a folder.
_LITTER = {".snakemake_timestamp", ".DS_Store", "Thumbs.db"}
OUTDATED = "outdated"


def locate_list(folder: Path) -> Path:
    """Return the path of the list of a folder's files. Inside, a tool would take it for a frame."""
    return folder.with_name(f".{folder.name}.files.json")


def write_list(output: Path | str) -> None:
    """List the files of a new export with their sizes, dates and hashes, if it is a folder."""
    if (folder := Path(output)).is_dir():
        files = {path.name: [*_measure(path), sha256(path)] for path in sorted(folder.iterdir())}
        write_text(locate_list(folder), json.dumps(VERSION_ITEM | {"files": files}))


def is_complete(folder: Path) -> bool:
    """Tell whether an exported folder exists, and none of its listed files has been deleted."""
    names = {path.name for path in folder.glob("*")} - _LITTER
    return bool(names) and names >= _read_list(folder).keys()


def split_files(folder: Path) -> tuple[list[Path], list[Path]]:
    """Return the unchanged files of an export, and then whatever the user has added or edited."""
    listed = _read_list(folder)

    def is_exported(path: Path) -> bool:
        if path.is_symlink() or not path.is_file():
            return False
        # A copy of the study may have other dates.
        entry = listed.get(path.name)
        return bool(entry and (_measure(path) == entry[:2] or sha256(path) == entry[2]))

    exported, others = list[Path](), list[Path]()
    for path in sorted(folder.glob("*")):
        if path.name not in _LITTER:
            (exported if is_exported(path) else others).append(path)
    return exported, others


def keep_unlisted(folder: Path) -> Path | None:
    """Move a folder without a list to a new place below `outdated`, and return that place.

    An earlier flowpose or a killed job leaves no list, so any of the files may be the user's.
    """
    if _read_list(folder) or not split_files(folder)[1]:
        return None
    places = (folder.parent / OUTDATED / f"{folder.name}.{n}" for n in count(1))
    place = next(path for path in places if not os.path.lexists(path))
    place.parent.mkdir(exist_ok=True)
    return folder.rename(place)


def check_replaceable(folder: Path) -> None:
    """Raise an InputError if deleting an exported folder would delete anything of the user's."""
    if place := keep_unlisted(folder):
        logging.getLogger(__name__).warning("the earlier %s is now %s", folder, place)
    if others := split_files(folder)[1]:
        more = f" and {format_count(len(others) - 1, 'other file')}" if others[1:] else ""
        problem = "edited or not from flowpose, and a new export would delete the whole folder"
        remedy = f"move what is yours out of {folder}, and run the same command again"
        check(False, f"{others[0]}{more}", problem, remedy)


def _measure(path: Path) -> list[int]:
    status = path.stat()
    return [status.st_size, status.st_mtime_ns]


def _read_list(folder: Path) -> dict[str, list[Any]]:
    """Read the size, date and hash of each file by its name, or nothing if the list is lost."""
    try:
        path = locate_list(folder)
        return dict(check_version(path, json.loads(path.read_bytes()))["files"])
    except (FileNotFoundError, ValueError, KeyError):
        return {}
