"""Placeholders such as `{sequence}`, with which one path in a config names a file per sequence."""

import os
import re
import unicodedata
from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import Any, Literal

from flowpose.errors import check
from flowpose.frames.video.file_names import drop_suffix, name_sequence

_PLACEHOLDER = re.compile(r"\{([^{}]*)\}")
# An accent is a part of its letter in the first of Unicode's forms, and apart in the second.
_Form = Literal["NFC", "NFD"] | None
_FORMS: tuple[_Form, ...] = (None, "NFC", "NFD")


def fill_placeholders(path: Any, name: str, entry: Mapping[str, Any], key: str) -> Any:
    """Replace placeholders such as `{sequence}` in a path by their values for one video.

    A sequence that is named after its video has underscores for special characters, but a user's
    files have the video's own name: `labels/jump (1).npz` belongs to the sequence "jump _1_". So
    the spelling that names an existing file is taken. This also finds a name whose accents are
    stored apart from their letters, as on a Mac.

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
    filled = _fill(path, values)
    names = [name]
    if name_sequence(video := entry.get("video", name)) == name:
        names.insert(0, drop_suffix(Path(video)).name or name)
    if names[0] == name and all(value.isascii() for value in values.values()):
        return filled
    spellings = (
        _fill(path, values | {"sequence": own}, form) for own, form in product(names, _FORMS)
    )
    return next(filter(os.path.lexists, spellings), filled)


def _fill(path: str, values: Mapping[str, str], form: _Form = None) -> str:
    """Replace each placeholder by its value, in one of Unicode's normal forms or as it is."""
    if form:
        values = {label: unicodedata.normalize(form, value) for label, value in values.items()}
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
