"""The ground truth that one key of the config names for many sequences."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.errors import check
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, SourceKeys
from flowpose.io.storage.user_files import suggest_path
from flowpose.settings import DOWNLOADS
from planning.placeholders import fill_placeholders


def match_truth_files(
    kind: str, pattern: SourceKeys, entries: Mapping[str, Mapping[str, Any]]
) -> dict[str, SourceKeys]:
    """Fill in the placeholders of a ground truth for each sequence whose files exist.

    Args:
        kind: The key of the config, "truth" or "true_flow".
        pattern: Its value, such as `{format: npz, file: "labels/{sequence}.npz"}`.
        entries: The keys of each sequence. One that sets `kind` itself is skipped.

    Returns:
        The source of each labelled sequence, by its name.

    Raises:
        InputError: No sequence has such files, or two videos would have the same ground truth.
    """
    found, missing, videos = {}, [], {}
    for name, entry in entries.items():
        if kind in entry:
            continue
        source = {
            key: fill_placeholders(value, name, entry, f"{kind}.{key}")
            for key, value in pattern.items()
        }
        is_own = videos.setdefault(str(source), entry["video"]) == entry["video"]
        problem = f"{videos[str(source)]} and {entry['video']} would have the same ground truth"
        check(is_own, kind, problem, "put {sequence} into the path")
        # A file that all sequences share, such as a calibration, does not make one labelled.
        paths = [
            source[key] for key in (*FILE_KEYS, *FOLDER_KEYS) if source.get(key) != pattern.get(key)
        ]
        if paths and not any(map(_may_exist, paths)):
            missing.append(paths[0])
        else:
            found[name] = source
    if missing:
        problem = f"the file is missing for every sequence, such as {missing[0]}"
        check(found, kind, problem, suggest_path(missing[0]))
    return found


def _may_exist(path: str) -> bool:
    """A download comes later. A broken link counts, so that the run reports it."""
    return os.path.lexists(path) or Path(path).is_relative_to(DOWNLOADS)
