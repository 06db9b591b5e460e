"""Placeholders such as `{sequence}`, with which one path in a config names a file per sequence."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.errors import check

_PLACEHOLDER = re.compile(r"\{([^{}]*)\}")


def fill_placeholders(path: Any, name: str, entry: Mapping[str, Any], key: str) -> Any:
    """Replace placeholders such as `{sequence}` in a path by their values for one video.

    Args:
        path: A value from the config, such as `poses/{subject}/{action}.npz`. A value that is not a
            string is returned unchanged.
        name: The name of the video (called a "sequence" in the config). It replaces `{sequence}`.
        entry: The video's section of the config. Its `subject` and `action` replace `{subject}` and
            `{action}`. Its optional dictionary `placeholders` gives the values of further
            placeholders.
        key: The name of the setting that `path` comes from, for the error message.

    Returns:
        The path without placeholders.

    Raises:
        InputError: The video has no value for a placeholder.
    """
    if not isinstance(path, str):
        return path
    labels = {label: entry[label] for label in ("subject", "action") if entry.get(label)}
    values = {"sequence": name} | labels | entry.get("placeholders", {})
    remedy = "the placeholders are " + ", ".join(f"{{{known}}}" for known in values)
    for found in _PLACEHOLDER.findall(path):
        check(found in values, key, f"the sequence {name!r} has no value for {{{found}}}", remedy)
    return _PLACEHOLDER.sub(lambda match: values[match[1]], path)


def is_named_by(path: str, pattern: str) -> bool:
    """Tell whether a file's path, or one of its parent folders, matches a path in the config.

    Args:
        path: The path of a file, such as `poses/walk.npz`.
        pattern: A path from the config, such as `poses` or `poses/{sequence}.npz`. A placeholder
            matches any non-empty text.
    """
    texts = _PLACEHOLDER.split(str(Path(pattern)))[::2]
    matches = re.fullmatch(".+".join(map(re.escape, texts)) + "(/.*)?", str(Path(path)))
    return bool(matches) or Path(path).is_relative_to(pattern)
