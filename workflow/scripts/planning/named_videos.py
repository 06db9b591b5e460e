"""The sequences of a config that gives a video, a folder of videos, or a table."""

import csv
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import InputError, advise_key, check
from flowpose.io.storage.user_files import suggest_path
from flowpose.io.video.file_names import name_sequence
from flowpose.io.video.search import list_sequences


def check_same_video(video: str, earlier: str, results: str) -> None:
    """Check that a new video does not take the sequence of an earlier one only by its file name.

    Raises:
        InputError: The results of the earlier video would be replaced.
    """
    names = {name_sequence(video), name_sequence(earlier), Path(results).name}
    if video != earlier and len(names) == 1 and any(Path(results).glob("*.h5")):
        problem = f"its results would replace those of {earlier} in {results}"
        remedy = f"rename the file, {advise_key('dataset', 'NAME')}, or delete the folder"
        raise InputError(f"{video}: {problem}: both videos have the same name ({remedy})")


def sequences_from_videos(path: str, keys: Mapping[str, Any]) -> dict[str, Any]:
    """Make a sequence for each video, and add the keys in the config's `sequences` to them.

    Raises:
        InputError: The folder has no video with one of these names.
    """
    videos = list_sequences(str(Path(path).expanduser()))
    sequences: dict[str, Any] = {name: {"video": video} for name, video in videos.items()}
    for name, own in keys.items():
        remedy = f"the videos include {', '.join(list(videos)[:5])}; put numeric names in quotes"
        check(name in videos, f"sequences.{name}", f"{path} has no video of this name", remedy)
        # The model refuses a value that is no section.
        sequences[name] = sequences[name] | dict(own) if isinstance(own, Mapping) else own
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
        remedy = "save the table as text in UTF-8, with tabs between the columns"
        check("video" in (rows.fieldnames or ()), table, "the column video is missing", remedy)
        for row in rows:
            where = f"{table}, line {rows.line_num}"
            check(None not in row, where, "more cells than the header has columns")
            cells = {column: cell.strip() for column, cell in row.items() if cell and cell.strip()}
            cells.pop("note", None)
            if not cells:
                continue
            name = cells.pop("sequence", "") or name_sequence(cells.get("video", ""))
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
