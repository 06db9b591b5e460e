"""Reading and merging keys as a user writes them, before they are validated."""

from collections.abc import Iterator, Mapping
from typing import Any

from flowpose.settings.video import ALTERNATIVES


def merge(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Copy settings with some keys changed, also within their sections.

    Setting `frames.rate` also removes `frames.step`, and likewise for the other alternatives.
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
    """Copy settings. Without a step or a rate, they get every fifth frame, as in the paper."""
    is_chosen = any(get_value(values, f"frames.{name}") is not None for name in ("step", "rate"))
    # A `frames` that is no section stays, to be refused.
    is_section = isinstance(values.get("frames", {}), Mapping)
    return merge(values, {"frames": {"step": 5}} if is_section and not is_chosen else {})


def get_value(values: Any, name: str) -> Any:
    """Get the value of a key such as `flow.model`; None if it is not set, or is empty."""
    for part in name.split("."):
        values = values.get(part) if isinstance(values, Mapping) else None
    return None if isinstance(values, Mapping | str) and values in ({}, "null") else values


def flatten(section: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the name and the value of each key in a section, such as `flow.model`."""
    for name, value in section.items():
        if isinstance(value, dict):
            yield from flatten(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value
