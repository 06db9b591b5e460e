"""Tell flowpose's files from the user's in an exported folder, such as `flow/flo` or `openpose`.

Snakemake deletes such a folder as a whole before it writes the folder again. So each export lists
its files beside the folder, and the folder is checked against that list first.
"""

import json
import logging
import os
import re
import shutil
from itertools import count
from pathlib import Path
from typing import Any

from flowpose.errors import check, format_count
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import sha256
from flowpose.io.storage.versions import VERSION_ITEM, check_version

# Snakemake and file managers leave these in a folder.
_LITTER = {".snakemake_timestamp", ".DS_Store", "Thumbs.db"}
_EXPORTED = re.compile(r"\d{6,}_\d{6,}\.(flo|png)|pixels\.csv|.+_keypoints\.json")
OUTDATED = "outdated"


def locate_list(folder: Path) -> Path:
    """Return the path of the list of a folder's files. Inside, a tool would take it for a frame."""
    return folder.with_name(f".{folder.name}.files.json")


def write_list(output: Path | str) -> None:
    """List the files of a new export with their sizes, dates and hashes, if it is a folder."""
    if (folder := Path(output)).is_dir():
        _save_list(folder, {path.name: _describe(path) for path in sorted(folder.iterdir())})


def add_to_list(path: Path) -> None:
    """List one more file as flowpose's own, in the list of that file's folder."""
    _save_list(path.parent, _read_list(path.parent) | {path.name: _describe(path)})


def find_free_place(path: Path) -> Path:
    """Return the first free path of the form NAME.1.SUFFIX, NAME.2.SUFFIX and so on."""
    places = (path.with_suffix(f".{n}{path.suffix}") for n in count(1))
    return next(place for place in places if not os.path.lexists(place))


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


def keep_unlisted(folder: Path, aside: Path) -> Path | None:
    """Move an export without a list to a new folder in `aside`, and return that new folder.

    An earlier flowpose or a killed job leaves no list, so the user may have edited any file. A file
    with another name than an export's is the user's own, and stays.
    """
    exported = [path for path in sorted(folder.glob("*")) if _EXPORTED.fullmatch(path.name)]
    if _read_list(folder) or not exported:
        return None
    (place := find_free_place(aside / folder.name)).mkdir(parents=True)
    for path in exported:
        shutil.move(path, place / path.name)
    # The list tells the next run that the folder lacks its files.
    _save_list(folder, {path.name: [0, 0, ""] for path in exported})
    delete_if_empty(folder)
    return place


def delete_if_empty(folder: Path) -> None:
    """Delete an exported folder whose files have been moved, unless it has some of the user's."""
    if not (split_files(folder)[1] or folder.is_symlink()):
        shutil.rmtree(folder)


def check_replaceable(folder: Path) -> None:
    """Raise an InputError if deleting an exported folder would delete anything of the user's."""
    if place := keep_unlisted(folder, folder.parent / OUTDATED):
        logging.getLogger(__name__).warning("the earlier %s is now %s", folder, place)
    if others := split_files(folder)[1]:
        more = f" and {format_count(len(others) - 1, 'other file')}" if others[1:] else ""
        problem = "edited or not from flowpose, and a new export would delete the whole folder"
        remedy = f"move what is yours out of {folder}, and run the same command again"
        check(False, f"{others[0]}{more}", problem, remedy)


def _describe(path: Path) -> list[Any]:
    return [*_measure(path), sha256(path)]


def _save_list(folder: Path, files: dict[str, list[Any]]) -> None:
    write_text(locate_list(folder), json.dumps(VERSION_ITEM | {"files": files}))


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
