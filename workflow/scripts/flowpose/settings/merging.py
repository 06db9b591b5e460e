"""Helpers that read and merge nested dictionaries of settings before they are validated."""

from collections.abc import Iterator, Mapping
from typing import Any

from flowpose.settings.video import ALTERNATIVES


def merge(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Recursively merge two nested dictionaries of settings, without modifying either.

    Some keys exclude each other: `step` and `rate`, and `width` and `max_side`. If `changes` sets
    one key of such a pair, the other is removed from the same section of `base`.

    Args:
        base: The settings to start from, such as the defaults.
        changes: The settings that take precedence. Dictionaries are merged key by key; all other
            values, including lists, are replaced as a whole.

    Returns:
        The merged settings.
    """
    merged = dict(base)
    for pair in ALTERNATIVES:
        if any(get_value(changes, name) is not None for name in pair):
            merged = {name: value for name, value in merged.items() if name not in pair}
    for name, value in changes.items():
        are_sections = isinstance(value, Mapping) and isinstance(merged.get(name), Mapping)
        merged[name] = merge(merged[name], value) if are_sections else value
    return merged


def fill_in_step(values: Mapping[str, Any]) -> dict[str, Any]:
    """Set `frames.step` to 5 in the settings, unless `frames.step` or `frames.rate` is given.

    The default is thus to process every fifth frame of a video, as the authors do.

    Args:
        values: Nested settings as the user wrote them, before validation.

    Returns:
        A copy of the settings, with `frames.step` added if necessary.
    """
    is_chosen = any(get_value(values, f"frames.{name}") is not None for name in ("step", "rate"))
    # If `frames` is not a dictionary, leave it as it is, so that the validation rejects it.
    is_section = isinstance(values.get("frames", {}), Mapping)
    return merge(values, {"frames": {"step": 5}} if is_section and not is_chosen else {})


def get_value(values: Any, name: str) -> Any:
    """Look up a dotted key, such as `flow.model`, in nested dictionaries of settings.

    Args:
        values: The nested dictionaries. If this is not a dictionary, the result is None.
        name: The keys of the nested sections, joined by dots.

    Returns:
        The value, or None if the key is absent. The values `{}` and "null" are also returned as
        None.
    """
    for part in name.split("."):
        values = values.get(part) if isinstance(values, Mapping) else None
    return None if isinstance(values, Mapping | str) and values in ({}, "null") else values


def flatten(section: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Iterate over nested dictionaries of settings as pairs of a dotted key and its value.

    Args:
        section: Nested settings, such as `{"flow": {"model": "dis"}}`.
        prefix: A string to put before every key.

    Yields:
        The key and the value of each setting that is not a dictionary: `("flow.model", "dis")`.
    """
    for name, value in section.items():
        if isinstance(value, dict):
            yield from flatten(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value
