"""Parse a YAML config, and refuse a key that is written twice, which YAML would let override."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

from flowpose.errors import InputError, check


def parse_config(text: str | bytes, file: object) -> dict[str, Any]:
    """Parse the text of a YAML config.

    Args:
        text: The content of the config.
        file: The name of the config, for the messages.

    Raises:
        InputError: The text is not YAML, has a key twice, or has no keys at its top level.
    """
    check_unique_keys(text, file)
    try:
        values = yaml.safe_load(text) or {}
    except yaml.YAMLError as error:
        raise InputError(f"{file}: not valid YAML: {' '.join(str(error).split())}") from None
    check(isinstance(values, dict), file, "expected keys with values, such as fps: 30")
    return dict(values)


def check_unique_keys(text: str | bytes, file: object) -> None:
    """Check that no section of a YAML or JSON config has the same key twice.

    A key may override one that `<<:` has merged into the section.

    Args:
        text: The content of the config. Errors of syntax are left to the caller's own parser.
        file: The name of the config, for the message.

    Raises:
        InputError: A key is repeated. The message has a line for each such key.
    """
    problems = []
    with suppress(yaml.YAMLError):
        problems = list(_find_repeats(yaml.compose(text, yaml.SafeLoader), [], set()))
    if problems:
        remedy = "write the key once, with all its content"
        raise InputError("\n".join(f"{file}: {problem} ({remedy})" for problem in problems))


def _find_repeats(node: yaml.Node | None, path: list[str], visited: set[int]) -> Iterator[str]:
    """Describe the repeated keys in and below a node, to which the keys in `path` lead."""
    # An alias is the same node as its anchor, and may even be inside it.
    if id(node) in visited:
        return
    visited.add(id(node))
    if isinstance(node, yaml.SequenceNode):
        for n, item in enumerate(node.value):
            yield from _find_repeats(item, [*path, str(n)], visited)
    elif isinstance(node, yaml.MappingNode):
        lines: dict[str, int] = {}
        for key, value in node.value:
            name, line = str(key.value), key.start_mark.line + 1
            if name in lines and name != "<<":
                where = ".".join([*path, name])
                yield f"{where}: this key is written twice, in line {lines[name]} and line {line}"
            lines[name] = line
            yield from _find_repeats(value, [*path, name], visited)
