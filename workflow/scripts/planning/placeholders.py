"""Placeholders such as `{sequence}`, with which one path names a file for each sequence."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.errors import check

_PLACEHOLDER = re.compile(r"\{([^{}]*)\}")


def fill_placeholders(path: Any, name: str, entry: Mapping[str, Any], key: str) -> Any:
    """Fill in the placeholders of a path for the sequence `name`.

    Args:
        path: A path of the config, such as `poses/{subject}/{action}.npz`.
        entry: The keys that the sequence sets. A benchmark adds `placeholders` to them.
        key: The key that has the path, for the message.

    Raises:
        InputError: The sequence has no value for a placeholder.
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
    """Tell whether a path of the config, `pattern`, stands for a file or for one of its folders."""
    texts = _PLACEHOLDER.split(str(Path(pattern)))[::2]
    matches = re.fullmatch(".+".join(map(re.escape, texts)) + "(/.*)?", str(Path(path)))
    return bool(matches) or Path(path).is_relative_to(pattern)
