"""The summary of a finished clip, which lets a run over a data set skip it at once.

It has the settings, and the state of each input and result. If anything differs, the clip goes to
a worker, which compares the contents and repeats only what is outdated.

Snakemake reads it while it plans, so this module does not import NumPy.
"""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose import __version__
from flowpose.io.storage.atomic import read_state, write_text
from flowpose.settings import ExtractionSettings

# What is known of a clip, by the columns of videos.csv.
Row = dict[str, Any]
States = dict[str, list[int]]

_FILE = ".flowpose/summary"
# This takes the place of a summary, so that an interrupted run does not forget `overwrite`.
_OVERWRITE = "overwrite"


def read_states(paths: Iterable[Path | str], folder: Path = Path()) -> States:
    """Read the state of some files or folders. Relative paths start in `folder`."""
    return {str(path): list(read_state(folder / path)) for path in paths}


def write_summary(
    folder: Path, keys: ExtractionSettings, row: Row, inputs: States, results: States
) -> None:
    """Note that the clip with this folder is finished.

    Args:
        inputs: The states of the video and of the user's files, before they were read.
        results: Those of the results, by their paths within the folder.
    """
    summary = {"settings": _describe(keys), "row": row, "inputs": inputs, "results": results}
    write_text(folder / _FILE, json.dumps(summary))


def read_summary(video: str, folder: Path, keys: ExtractionSettings) -> Row | None:
    """Read the row of a clip. It is None if the clip may be new, changed or unfinished."""
    with suppress(OSError, ValueError):
        summary = json.loads((folder / _FILE).read_bytes())
        if (
            summary["settings"] == _describe(keys)
            and summary["inputs"] == read_states([Path(video).absolute(), *summary["inputs"]])
            and summary["results"] == read_states(summary["results"], folder)
        ):
            return dict(summary["row"])
    return None


def mark_for_overwriting(folder: Path) -> None:
    """Note that no result of a clip may be reused, until it is finished again."""
    if (folder / _FILE).parent.exists():
        (folder / _FILE).write_text(_OVERWRITE)


def must_overwrite(folder: Path) -> bool:
    """Tell whether a clip has that mark."""
    return (folder / _FILE).exists() and (folder / _FILE).read_text() == _OVERWRITE


def select_shard(videos: Mapping[str, str], shard: int, n_shards: int) -> dict[str, str]:
    """Select every n-th clip, so that the shards, which count from 0, take about equally long."""
    return dict(list(videos.items())[shard::n_shards])


def _describe(keys: ExtractionSettings) -> dict[str, Any]:
    values = keys.model_dump(mode="json", exclude={"device"})
    return values | {"exports": sorted(keys.exports), "version": __version__}
