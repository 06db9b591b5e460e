"""The sequences of a config that gives a video, a folder of videos, or a table."""

import csv
import re
import unicodedata
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import InputError, advise_key, check
from flowpose.io.video.file_names import VIDEO_SUFFIXES, is_image_file, natural_sort_key
from planning.given_files import suggest_path


def sequence_name(video: str) -> str:
    """Name a sequence after its video or folder, without the suffix and unsafe characters."""
    path = Path(video)
    name = path.stem if path.suffix.lower() in VIDEO_SUFFIXES else path.name
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name)).lstrip(". -")
    return name or "video"


def check_same_video(video: str, earlier: str, results: str) -> None:
    """Check that a new video does not take the sequence of an earlier one only by its file name.

    Raises:
        InputError: The results of the earlier video would be replaced.
    """
    names = {sequence_name(video), sequence_name(earlier), Path(results).name}
    if video != earlier and len(names) == 1 and any(Path(results).glob("*.h5")):
        problem = f"its results would replace those of {earlier} in {results}"
        remedy = f"rename the file, {advise_key('dataset', 'NAME')}, or delete the folder"
        raise InputError(f"{video}: {problem}: both videos have the same name ({remedy})")


def is_folder_of_videos(path: object) -> bool:
    """Tell whether the key `video` names a folder that has videos, and not mostly images."""
    if not (isinstance(path, str) and path and (folder := Path(path).expanduser()).is_dir()):
        return False
    n_videos = sum(file.suffix.lower() in VIDEO_SUFFIXES for file in folder.iterdir())
    return n_videos > 0 and n_videos >= sum(map(is_image_file, folder.iterdir()))


def sequence_from_video(video: str) -> dict[str, dict[str, Any]]:
    """The sequence of a video, or of a folder of images."""
    is_video = not Path(video).is_dir() or any(map(is_image_file, Path(video).iterdir()))
    check(is_video, f"video: {video}", "a folder without images or videos")
    return {sequence_name(video): {"video": video}}


def sequences_from_folder(folder: str) -> dict[str, dict[str, Any]]:
    """A sequence for each video in a folder."""
    remedy = f"for one video: video={folder}"
    check(not Path(folder).is_file(), f"videos: {folder}", "a file, not a folder", remedy)
    check(Path(folder).is_dir(), f"videos: {folder}", "no such folder", suggest_path(folder))
    sequences: dict[str, dict[str, Any]] = {}
    for path in sorted(Path(folder).iterdir(), key=natural_sort_key):
        if path.name.startswith(".") or path.suffix.lower() not in VIDEO_SUFFIXES:
            continue
        name = sequence_name(str(path))
        where = f"videos: {sequences.get(name, {}).get('video')} and {path}"
        check(name not in sequences, where, f"both would have the name {name!r}", "rename one")
        sequences[name] = {"video": str(path)}
    check(bool(sequences), f"videos: {folder}", f"no videos in it ({', '.join(VIDEO_SUFFIXES)})")
    return sequences


def add_keys(videos: Mapping[str, dict[str, Any]], keys: Mapping[str, Any]) -> dict[str, Any]:
    """Add the keys in the config's `sequences` to the videos of a folder, by their names.

    Raises:
        InputError: The folder has no video with one of these names.
    """
    sequences: dict[str, Any] = dict(videos)
    for name, own in keys.items():
        remedy = f"the first names are {', '.join(list(videos)[:5])}; write digits in quotes"
        check(name in videos, f"sequences.{name}", "the folder videos has no such video", remedy)
        # The model refuses a value that is no section.
        sequences[name] = videos[name] | dict(own) if isinstance(own, Mapping) else own
    return sequences


def sequences_from_table(table: str) -> dict[str, dict[str, Any]]:
    """Read the sequences of a table, whose columns are keys of a sequence, separated by tabs.

    Nested keys have dots: `truth.file`. Lists are written as in YAML. Empty cells and the
    column `note` are ignored.

    Raises:
        InputError: The table is not valid.
    """
    check(Path(table).is_file(), f"sequences: {table}", "no such file", suggest_path(table))
    sequences: dict[str, dict[str, Any]] = {}
    # Spreadsheets begin files with a byte order mark.
    with Path(table).open(encoding="utf-8-sig", errors="replace", newline="") as file:
        rows = csv.DictReader(file, dialect="excel-tab")
        remedy = "save it as text in UTF-8, with tabs between the columns"
        check("video" in (rows.fieldnames or ()), table, "no column video", remedy)
        for row in rows:
            where = f"{table}, line {rows.line_num}"
            check(None not in row, where, "more cells than the header has columns")
            cells = {column: cell.strip() for column, cell in row.items() if cell and cell.strip()}
            cells.pop("note", None)
            if not cells:
                continue
            name = cells.pop("sequence", "") or sequence_name(cells.get("video", ""))
            check(name not in sequences, where, f"duplicate sequence {name!r}", "rename one")
            sequences[name] = {}
            for column, cell in cells.items():
                update_config(sequences[name], _nested(column, cell))
    check(bool(sequences), table, "the table has no sequences")
    return sequences


def _nested(column: str, cell: str) -> dict[str, Any]:
    """A cell of column `a.b` as `{a: {b: cell}}`."""
    first, _, rest = column.partition(".")
    return {first: _nested(rest, cell) if rest else cell}
