"""Find each video's ground-truth file from a path pattern such as `labels/{sequence}.npz`."""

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
    """Find each video's ground-truth file by filling in a path pattern from the config.

    The config calls a video with its settings a "sequence". A sequence whose file does not exist
    gets no ground truth.

    Args:
        kind: The config key of the pattern: "truth" for joints, or "true_flow" for optical flow.
        pattern: The value of that key, such as `{format: npz, file: "labels/{sequence}.npz"}`.
        entries: The settings of each sequence, by its name. Sequences that already specify their
            own ground truth of this kind are skipped.

    Returns:
        The pattern with its placeholders filled in, for each sequence that has a file, by name.

    Raises:
        InputError: The file is missing for every sequence, a placeholder has no value, or two
            different videos would get the same ground truth.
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
        # Look only at paths with placeholders: a shared file, such as a calibration, is no label.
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
    """Tell whether a file exists, or might still be downloaded by the workflow.

    The result is True for every path in the workflow's folder for downloaded data. It is also True
    for a broken symbolic link, so that a later step reports the link as an error.
    """
    return os.path.lexists(path) or Path(path).is_relative_to(DOWNLOADS)
