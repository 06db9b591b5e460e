"""The sequences of a config that gives a video, a folder of videos, or a table."""

import csv
import re
import unicodedata
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import check
from flowpose.io.video.file_names import is_image_file, natural_sort_key
from planning.given_files import VIDEOS, nearby

# A config has one of these.
SOURCES = ("video", "videos", "sequences", "human36m")


def with_sequences(config: Mapping[str, Any]) -> dict[str, Any]:
    """A config with `sequences` as an object, also if it gives a video, a folder or a table.

    Raises:
        InputError: more than one of these is set, there are no videos, two have the same name, or
            the table is not valid.
    """
    sources = [key for key in SOURCES[:3] if config.get(key)]
    # `human36m: {}` is valid: all its keys have defaults.
    sources += ["human36m"] if config.get("human36m") is not None else []
    only = f"only one of {', '.join(SOURCES)} may be set"
    check(len(sources) < 2, " and ".join(sources), only)
    read = {"video": _one_video, "videos": _in_folder, "sequences": _in_table}
    for source in sources:
        # The schema checks values that are not text.
        if source in read and isinstance(config[source], str):
            path = str(Path(config[source]).expanduser())
            return {**config, "sequences": read[source](path)}
    return dict(config)


def sequence_name(video: str) -> str:
    """The name of a video's sequence: that of the file, with characters that folders may have."""
    path = Path(video)
    name = path.stem if path.suffix.lower() in VIDEOS else path.name
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name)).lstrip(". -")
    # The table has a row `mean`.
    return f"video {name}".rstrip() if name in ("", "mean") else name


def _one_video(video: str) -> dict[str, dict[str, Any]]:
    """The sequence of a video, or of a folder of images."""
    pictures = not Path(video).is_dir() or any(map(is_image_file, Path(video).iterdir()))
    remedy = f"for all videos in it: --config videos={video}"
    check(pictures, f"video: {video}", "a folder without images", remedy)
    return {sequence_name(video): {"video": video}}


def _in_folder(folder: str) -> dict[str, dict[str, Any]]:
    """A sequence for each video in a folder."""
    one = f"for one video: video={folder}"
    check(not Path(folder).is_file(), f"videos: {folder}", "a file, not a folder", one)
    check(Path(folder).is_dir(), f"videos: {folder}", "no such folder", nearby(folder))
    sequences: dict[str, dict[str, Any]] = {}
    for path in sorted(Path(folder).iterdir(), key=natural_sort_key):
        if path.name.startswith(".") or path.suffix.lower() not in VIDEOS:
            continue
        name = sequence_name(str(path))
        both = f"videos: {sequences.get(name, {}).get('video')} and {path}"
        check(name not in sequences, both, f"both would have the name {name!r}", "rename one")
        sequences[name] = {"video": str(path)}
    check(bool(sequences), f"videos: {folder}", f"no videos in it ({', '.join(VIDEOS)})")
    return sequences


def _in_table(table: str) -> dict[str, dict[str, Any]]:
    """The sequences of a table, whose columns are keys of a sequence, separated by tabs.

    Nested keys have dots: `estimates.file`. Lists are written as in YAML. Empty cells are ignored.
    A sequence without a name gets that of its video.
    """
    check(Path(table).is_file(), f"sequences: {table}", "no such file", nearby(table))
    sequences: dict[str, dict[str, Any]] = {}
    # Spreadsheets begin files with a byte order mark.
    with Path(table).open(encoding="utf-8-sig", errors="replace", newline="") as file:
        rows = csv.DictReader(file, dialect="excel-tab")
        remedy = "save it as text in UTF-8, with tabs between the columns"
        check("video" in (rows.fieldnames or ()), table, "no column video", remedy)
        for row in rows:
            where = f"{table}, line {rows.line_num}"
            check(None not in row, where, "more cells than the first line has columns")
            cells = {column: cell.strip() for column, cell in row.items() if cell and cell.strip()}
            if not cells:
                continue
            name = cells.pop("sequence", "") or sequence_name(cells.get("video", ""))
            check(name not in sequences, where, f"a second sequence {name!r}", "rename one")
            sequences[name] = {}
            for column, cell in cells.items():
                update_config(sequences[name], _nested(column, cell))
    check(bool(sequences), table, "a table without sequences")
    return sequences


def _nested(column: str, cell: str) -> dict[str, Any]:
    """A cell of column `a.b` as `{a: {b: cell}}`."""
    first, _, rest = column.partition(".")
    return {first: _nested(rest, cell) if rest else cell}
