"""Write keys into the text of a YAML config, and keep the comments between its top-level keys."""

from collections.abc import Mapping
from typing import Any

import yaml

from flowpose.settings import merge

_LINE_LENGTH = 120


def set_keys(text: str, keys: Mapping[str, Any]) -> str:
    r"""Merge keys into a config, as `--config` would for one run.

    Args:
        text: A valid config.
        keys: The values to set. Sections are merged key by key, and lists are replaced.

    Returns:
        The config with each changed top-level key written anew in its place, and with new keys at
        the end.

    Examples:
        >>> print(set_keys("# Few.\nframes: {count: 5}\n", {"frames": {"rate": 10}, "fps": 30}))
        # Few.
        frames: {count: 5, rate: 10}
        <BLANKLINE>
        fps: 30
        <BLANKLINE>
    """
    root, values = yaml.compose(text), merge(yaml.safe_load(text), keys)
    # In JSON, no key has lines of its own. And a key that is written anew would lose its anchors.
    if root.flow_style or any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text)):
        return "".join(f"{_format_key(name, value)}\n" for name, value in values.items())
    nodes = {key.value: (key, value) for key, value in root.value}
    for name, (key, value) in reversed(nodes.items()):
        if name in keys:
            start, end = key.start_mark.index, _find_end(value)
            # A text of several lines ends with its line break.
            end = len(text[:end].rstrip())
            text = text[:start] + _format_key(name, values[name]) + text[end:]
    added = (_format_key(name, values[name]) for name in keys if name not in nodes)
    return "\n\n".join([text.rstrip(), *added]) + "\n"


def _find_end(node: yaml.Node) -> int:
    """Find the index after a value's last character. A block would include the next comment."""
    if not isinstance(node, yaml.CollectionNode) or node.flow_style:
        return int(node.end_mark.index)
    last = node.value[-1]
    return _find_end(last[1] if isinstance(node, yaml.MappingNode) else last)


def _format_key(name: str, value: Any) -> str:
    """Write one top-level key, with its innermost sections and lists in braces and brackets."""
    is_nested = isinstance(value, Mapping | list)
    text = yaml.safe_dump(
        {name: value},
        default_flow_style=None if is_nested else False,
        sort_keys=False,
        allow_unicode=True,
        width=_LINE_LENGTH,
    )
    return str(text).rstrip()
