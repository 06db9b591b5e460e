"""Build the workflow's list of videos from one video, a folder of videos, or a table of videos.

The config calls a video with its settings a sequence. The functions return the value for the config
key `sequences`, which the caller then validates.
"""

from collections.abc import Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from flowpose._utils.messages import name_some
from flowpose.errors import InputError, advise_key, check
from flowpose.frames.video.file_names import name_sequence
from flowpose.frames.video.search import find_nested_videos, list_sequences
from flowpose.io.storage.user_files import suggest_path
from flowpose.io.storage.user_table import fold_heading, read_table

# A cell of these keys is a name or a path, even if it looks like a number.
_TEXT_KEYS = ("sequence", "video", "subject", "action", "camera", "file", "folder")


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


def describe_subfolders(path: str, ignored: Iterable[str]) -> list[str]:
    """Name the videos that a study leaves out, because they are in subfolders of `videos`.

    Args:
        path: The value of the config key `videos`.
        ignored: The folders that hold no videos of the user's, such as that of the results.

    Returns:
        One line for the user, or none if no subfolder has a video.
    """
    folders = [Path(folder).resolve() for folder in ignored]
    if not (nested := find_nested_videos(Path(path).expanduser(), folders)):
        return []
    remedy = f"move them into {path}, or list all videos under the key sequences"
    names = name_some(list(map(str, nested)))
    return [f"videos: those in subfolders are left out, such as {names} ({remedy})"]


def sequences_from_table(table: str, estimators: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Read the list of videos to process, with their settings, from a table.

    Each row describes one video, which the config calls a sequence. Each column heading is a config
    key, with dots for nested keys, as in `truth.file`. The optional column `sequence` gives the
    video a name; the default is its file name. Lists are written in brackets. Empty cells and the
    column `note` are ignored.

    Args:
        table: The path of the table, which `read_table` describes.
        estimators: The names of the config's estimators, which a heading may have in any case.

    Returns:
        The settings of each video as nested dictionaries, by its name. All values are still
        strings.

    Raises:
        InputError: The table cannot be read, has no rows, or has a name twice.
    """
    check(Path(table).is_file(), f"sequences: {table}", "no such file", suggest_path(table))
    sequences: dict[str, dict[str, Any]] = {}
    for row in read_table(table, "video", partial(_name_column, estimators=estimators)):
        name = row.cells.get("sequence") or name_sequence(row.cells["video"])
        check(name not in sequences, row.where, f"duplicate sequence {name!r}", "rename one")
        sequences[name] = {}
        for column, cell in row.cells.items():
            is_section = any(other.startswith(f"{column}.") for other in row.cells)
            problem = f"the column {column} and one of its keys are both filled"
            check(not is_section, row.where, problem, "empty one of the cells")
            value = cell if column.rpartition(".")[2] in _TEXT_KEYS else row.spell_value(column)
            update_config(sequences[name], _nested(column, value))
        sequences[name].pop("sequence", None)
    check(bool(sequences), table, "the table has no sequences", "add a row for each video")
    return sequences


def _name_column(heading: str, estimators: Iterable[str]) -> str | None:
    """Spell a heading as a config key, or return None for the column of notes."""
    keys = list(map(fold_heading, typed := heading.split(".")))
    # The user has chosen the name of an estimator, which may have capitals and dashes.
    if keys[0] == "estimators" and len(keys) > 1:
        known = [name for name in estimators if fold_heading(name) == keys[1]]
        keys[1] = known[0] if len(known) == 1 else typed[1]
    return None if keys == ["note"] else ".".join(keys)


def _nested(column: str, cell: str) -> dict[str, Any]:
    """Convert a table cell to nested dictionaries: the column `a.b` gives `{a: {b: cell}}`."""
    first, _, rest = column.partition(".")
    return {first: _nested(rest, cell) if rest else cell}
