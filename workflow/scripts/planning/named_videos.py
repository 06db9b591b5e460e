"""Build the workflow's list of videos from one video, a folder of videos, or a table of videos.

The config calls a video with its settings a sequence. The functions return the value for the config
key `sequences`, which the caller then validates.
"""

import csv
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import InputError, advise_key, check
from flowpose.frames.video.file_names import name_sequence
from flowpose.frames.video.search import list_sequences
from flowpose.io.storage.user_files import suggest_path


def check_same_video(video: str, earlier: str, results: str) -> None:
    """Prevent a video from overwriting the results of a different video with the same file name.

    For example, `a/clip.mp4` and `b/clip.mp4` would both get the results folder `clip`. The
    function does not compare the videos' contents; the caller has already found that they differ.

    Args:
        video: The path of the video in the current config.
        earlier: The path of the video from which the existing results were computed.
        results: The folder of the existing results.

    Raises:
        InputError: The two videos have different paths but the same results folder, and that folder
            already has results.
    """
    names = {name_sequence(video), name_sequence(earlier), Path(results).name}
    if video != earlier and len(names) == 1 and any(Path(results).glob("*.h5")):
        problem = f"its results would replace those of {earlier} in {results}"
        remedy = f"rename the file, {advise_key('dataset', 'NAME')}, or delete the folder"
        raise InputError(f"{video}: {problem}: both videos have the same name ({remedy})")


def sequences_from_videos(path: str, keys: Mapping[str, Any]) -> dict[str, Any]:
    """Create the config entry of each video in a folder, or of a single video.

    Args:
        path: The value of the config key `videos`: a video, a folder of videos, or a folder of
            images.
        keys: Further settings for individual videos, by the video's name. They come from the config
            key `sequences`.

    Returns:
        The settings of each video, by a name that is derived from its file name, such as `{"walk":
        {"video": "clips/walk.mp4"}}`.

    Raises:
        InputError: There is no video, two videos have the same name, or `keys` has a name that
            matches no video.
    """
    videos = list_sequences(str(Path(path).expanduser()))
    sequences: dict[str, Any] = {name: {"video": video} for name, video in videos.items()}
    for name, own in keys.items():
        remedy = f"the videos include {', '.join(list(videos)[:5])}; put numeric names in quotes"
        check(name in videos, f"sequences.{name}", f"{path} has no video of this name", remedy)
        # A value that is not a dictionary is passed on, so that the validation rejects it.
        sequences[name] = sequences[name] | dict(own) if isinstance(own, Mapping) else own
    return sequences


def sequences_from_table(table: str) -> dict[str, dict[str, Any]]:
    """Read the list of videos to process, with their settings, from a tab-separated table.

    Each row describes one video, which the config calls a sequence. Each column heading is a config
    key, with dots for nested keys, as in `truth.file`. The optional column `sequence` gives the
    video a name; the default is its file name. Lists are written in brackets. Empty cells and the
    column `note` are ignored.

    Args:
        table: The path of the table.

    Returns:
        The settings of each video as nested dictionaries, by its name. All values are still
        strings.

    Raises:
        InputError: The file is missing or empty, lacks the column `video`, has a row with too many
            cells, or has a name twice.
    """
    check(Path(table).is_file(), f"sequences: {table}", "no such file", suggest_path(table))
    sequences: dict[str, dict[str, Any]] = {}
    # Spreadsheets begin files with a byte order mark.
    with Path(table).open(encoding="utf-8-sig", errors="replace", newline="") as file:
        rows = csv.DictReader(file, dialect="excel-tab")
        remedy = "save the table as text in UTF-8, with tabs between the columns"
        check("video" in (rows.fieldnames or ()), table, "the column `video` is missing", remedy)
        for row in rows:
            where = f"{table}, line {rows.line_num}"
            check(None not in row, where, "more cells than the header has columns", "remove a tab")
            cells = {column: cell.strip() for column, cell in row.items() if cell and cell.strip()}
            cells.pop("note", None)
            if not cells:
                continue
            name = cells.pop("sequence", "") or name_sequence(cells.get("video", ""))
            check(name not in sequences, where, f"duplicate sequence {name!r}", "rename one")
            sequences[name] = {}
            for column, cell in cells.items():
                update_config(sequences[name], _nested(column, cell))
    check(bool(sequences), table, "the table has no sequences", "add a row for each video")
    return sequences


def _nested(column: str, cell: str) -> dict[str, Any]:
    """Convert a table cell to nested dictionaries: the column `a.b` gives `{a: {b: cell}}`."""
    first, _, rest = column.partition(".")
    return {first: _nested(rest, cell) if rest else cell}
