"""Parse a YAML config, and refuse what YAML would misread, or what is past the limits."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from flowpose._utils.text import decode_text
from flowpose.errors import InputError, Message, check
from flowpose.limits import MAX_CONFIG_CHARACTERS, MAX_CONFIG_DEPTH

_TOO_LARGE: Message = f"the config has more than {MAX_CONFIG_CHARACTERS:,} characters"
_TOO_DEEP: Message = f"nested more than {MAX_CONFIG_DEPTH} levels deep, or within itself"
# YAML reads a leading zero as octal. For 0 to 7, that makes no difference.
_OCTAL = re.compile(r"[-+]?0[0_]*[1-7][0-7_]+")
# YAML reads 1:30 as 90. Only a time is meant that way.
_TIMES = {"start", "end"}


def parse_config(content: bytes, file: object) -> dict[str, Any]:
    """Parse a YAML or JSON config.

    Args:
        content: The bytes of the config, in UTF-8.
        file: The name of the config, for the messages.

    Raises:
        InputError: The config is not UTF-8 or not YAML, is too large or too deeply nested, has a
            key twice, a number in base 8 or 60, or has no keys at its top level.
    """
    check(len(content) <= MAX_CONFIG_CHARACTERS, file, _TOO_LARGE, "list the videos in a table")
    try:
        values = parse_value(decode_config(content, file), file) or {}
    except yaml.YAMLError as error:
        raise InputError(_describe_syntax_error(error, file)) from None
    check(isinstance(values, dict), file, "expected keys with values, such as fps: 30")
    return dict(values)


def exit_if_unreadable(path: Path | str) -> str:
    """Return the path of a config for Snakemake's `configfile`, or exit with what is wrong with it.

    Snakemake would answer another encoding with a traceback, and wrong YAML without its line.
    """
    if Path(path).is_file():
        try:
            parse_config(Path(path).read_bytes(), path)
        except InputError as error:
            sys.exit(str(error))
    return str(path)


def decode_config(content: bytes, file: object) -> str:
    """Decode a YAML or JSON config to a text that YAML can parse, or raise an InputError."""
    text = decode_text(content, file)
    # JSON may be indented with tabs, which YAML forbids.
    return text.replace("\t", " ") if text.lstrip().startswith("{") else text


def parse_value(text: str, where: object) -> Any:
    """Parse any value in YAML, with the checks of `parse_config`.

    Raises:
        InputError: The value is refused. The message begins with `where`.
        yaml.YAMLError: The text is not YAML.
    """
    try:
        root = yaml.compose(text, yaml.SafeLoader)
    except RecursionError:
        raise InputError(f"{where}: {_TOO_DEEP}") from None
    if root is None:
        return None
    _check_nodes(root, where)
    try:
        return yaml.constructor.SafeConstructor().construct_document(root)
    except ValueError as error:
        # For example, YAML takes the name 2024-13-01 for a date.
        raise InputError(f"{where}: {error} (write a name in quotes)") from None


def _describe_syntax_error(error: yaml.YAMLError, file: object) -> Message:
    """Word an error of the YAML parser on one line, with its place."""
    if not isinstance(error, yaml.MarkedYAMLError) or not error.problem_mark:
        return f"{file}: not valid YAML: {' '.join(str(error).split())}"
    start = error.context_mark
    within = f" ({error.context} from line {start.line + 1})" if start else ""
    return f"{file}, line {error.problem_mark.line + 1}: not valid YAML: {error.problem}{within}"


def _check_nodes(root: yaml.Node, where: object) -> None:
    """Check a document's size and depth, and report all that would be misread, one to a line."""
    problems: dict[yaml.Node, Message] = {}
    size = 0
    for path, node in _walk(root, ()):
        size += len(node.value) + 1
        if len(path) > MAX_CONFIG_DEPTH:
            raise InputError(f"{where}: {path[0]}: {_TOO_DEEP}")
        if size > MAX_CONFIG_CHARACTERS:
            raise InputError(f"{where}: {_TOO_LARGE} if its aliases are written out")
        for culprit, problem in _find_misread(path, node):
            problems.setdefault(culprit, f"{where}: {problem}")
    if problems:
        raise InputError("\n".join(problems.values()))


def _walk(node: yaml.Node, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], yaml.Node]]:
    """Yield a node and all nodes below it with their keys, and an alias wherever it is used."""
    yield path, node
    if isinstance(node, yaml.SequenceNode):
        for n, item in enumerate(node.value):
            yield from _walk(item, (*path, str(n)))
    elif isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            name = key.value if isinstance(key, yaml.ScalarNode) else "?"
            yield from _walk(key, (*path, name))
            yield from _walk(value, (*path, name))


def _find_misread(path: tuple[str, ...], node: yaml.Node) -> Iterator[tuple[yaml.Node, Message]]:
    """Yield the node if it is a number in base 8 or 60, or its keys that are written twice."""
    if isinstance(node, yaml.MappingNode):
        lines: dict[str, int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.value == "<<":
                continue
            line = key.start_mark.line + 1
            if key.value in lines:
                problem = f"this key is written twice, in line {lines[key.value]} and line {line}"
                remedy = "write the key once, with all its content"
                yield key, f"{'.'.join([*path, key.value])}: {problem} ({remedy})"
            lines[key.value] = line
    elif node.tag.endswith(":int") and _OCTAL.fullmatch(str(node.value)):
        problem = f"YAML would read {node.value} in line {node.start_mark.line + 1} as octal"
        remedy = "leave out the leading zeros, or write it in quotes"
        yield node, f"{'.'.join(path) or node.value}: {problem} ({remedy})"
    elif node.tag.endswith((":int", ":float")) and ":" in node.value and not _TIMES & {*path[-1:]}:
        problem = f"YAML would read {node.value} in line {node.start_mark.line + 1} in base 60"
        remedy = "write a range as a list, such as [1, 2, 3], and a text in quotes"
        yield node, f"{'.'.join(path) or node.value}: {problem} ({remedy})"
