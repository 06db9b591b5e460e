"""The sequences of a config that gives a video, a folder of videos, or a table."""

import csv
import re
import unicodedata
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import check
from flowpose.video.file_names import is_image_file, natural_sort_key
from flowpose.views.settings import (
    name_views,
)
from planning.given_files import VIDEO_SUFFIXES, suggest_path

# A config has one of these.
SOURCES = ("video", "videos", "views", "sequences", "human36m", "threedpw")


def expand_sequences(config: Mapping[str, Any]) -> dict[str, Any]:
    """Turn the video, the folder of videos, the views or the table of a config into `sequences`.

    Args:
        config: A config as the user wrote it.

    Returns:
        A copy in which `sequences` has an entry for each video.

    Raises:
        InputError: More than one source is set, there are no videos, two have the same name, or
            the table is not valid.
    """
    sources = [key for key in SOURCES[:-2] if config.get(key)]
    # `human36m: {}` is valid: all its keys have defaults.
    sources += [key for key in SOURCES[-2:] if config.get(key) is not None]
    problem = f"only one of {', '.join(SOURCES)} may be set"
    check(len(sources) < 2, " and ".join(sources), problem)
    readers = {
        "video": _sequence_from_video,
        "videos": _sequences_from_folder,
        "sequences": _sequences_from_table,
    }
    for source in sources:
        # The model checks values that are not text.
        if source in readers and isinstance(config[source], str):
            path = str(Path(config[source]).expanduser())
            return {**config, "sequences": readers[source](path)}
    if isinstance(views := config.get("views"), list | tuple) and len(views) > 1:
        paths = [str(Path(str(view)).expanduser()) for view in views]
        return {**config, "sequences": {_join_names(paths): {"views": paths}}}
    return dict(config)


def sequence_name(video: str) -> str:
    """Name a video's sequence after its file.

    Args:
        video: A video, or a folder of images.

    Returns:
        Its name without the suffix, and with only such characters as are safe for a folder.
    """
    path = Path(video)
    name = path.stem if path.suffix.lower() in VIDEO_SUFFIXES else path.name
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name)).lstrip(". -")
    # The table has a row `mean`.
    return f"video {name}".rstrip() if name in ("", "mean") else name


def _join_names(views: list[str]) -> str:
    """Name a sequence after its views."""
    return "+".join(map(sequence_name, name_views(views)))


def _sequence_from_video(video: str) -> dict[str, dict[str, Any]]:
    """The sequence of a video, or of a folder of images."""
    is_video = not Path(video).is_dir() or any(map(is_image_file, Path(video).iterdir()))
    remedy = f"for all videos in it: --config videos={video}"
    check(is_video, f"video: {video}", "a folder without images", remedy)
    return {sequence_name(video): {"video": video}}


def _sequences_from_folder(folder: str) -> dict[str, dict[str, Any]]:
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


def _sequences_from_table(table: str) -> dict[str, dict[str, Any]]:
    """The sequences of a table, whose columns are keys of a sequence, separated by tabs.

    Nested keys have dots: `estimates.file`. Lists are written as in YAML. Empty cells are ignored.
    A sequence without a name gets that of its video.
    """
    check(Path(table).is_file(), f"sequences: {table}", "no such file", suggest_path(table))
    sequences: dict[str, dict[str, Any]] = {}
    # Spreadsheets begin files with a byte order mark.
    with Path(table).open(encoding="utf-8-sig", errors="replace", newline="") as file:
        rows = csv.DictReader(file, dialect="excel-tab")
        remedy = "save it as text in UTF-8, with tabs between the columns"
        check({"video", "views"} & set(rows.fieldnames or ()), table, "no column video", remedy)
        for row in rows:
            where = f"{table}, line {rows.line_num}"
            check(None not in row, where, "more cells than the first line has columns")
            cells = {column: cell.strip() for column, cell in row.items() if cell and cell.strip()}
            if not cells:
                continue
            views = [view.strip(" \"'") for view in cells.pop("views", "").strip("[]").split(",")]
            own_name = _join_names(views) if any(views) else sequence_name(cells.get("video", ""))
            name = cells.pop("sequence", "") or own_name
            check(name not in sequences, where, f"a second sequence {name!r}", "rename one")
            sequences[name] = {"views": views} if any(views) else {}
            for column, cell in cells.items():
                update_config(sequences[name], _nested(column, cell))
    check(bool(sequences), table, "a table without sequences")
    return sequences


def _nested(column: str, cell: str) -> dict[str, Any]:
    """A cell of column `a.b` as `{a: {b: cell}}`."""
    first, _, rest = column.partition(".")
    return {first: _nested(rest, cell) if rest else cell}
