"""Whether a rule that the user has added makes a file that the config names.

Snakemake's list of the rules is internal. So their names come from the text of the Snakefile, and
their outputs from the documented `rules.<name>.output`.
"""

import re
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import Any

from planning.dataset import any_of

_RULE_NAME = re.compile(r"^\s*(?:rule|checkpoint|use rule .* as) +(\w+)", re.MULTILINE)
_INCLUDE = re.compile(r"""^\s*include:\s*["'](.+?)["']""", re.MULTILINE)


class OwnRules:
    """The rules of a Snakefile. Ask it only after Snakemake has read all of them.

    Args:
        rules: Snakemake's global of that name.
        ignored: The beginnings of the outputs of flowpose's own rules.
    """

    def __init__(self, snakefile: Path, rules: Any, ignored: tuple[str, ...]) -> None:
        self._snakefile, self._rules, self._ignored = snakefile, rules, ignored

    def make(self, path: str) -> bool:
        """Tell whether a path matches an output. The constraints of wildcards are not checked."""
        return bool(self._pattern.fullmatch(path.removeprefix("./")))

    @cached_property
    def _pattern(self) -> re.Pattern[str]:
        # A rule within an `if` may not be defined.
        names = filter(self._rules.has, _list_rule_names(self._snakefile.resolve(), set()))
        outputs = [str(path) for name in names for path in getattr(self._rules, name).output]
        escaped = any_of(path for path in outputs if not path.startswith(self._ignored))
        return re.compile(re.sub(r"\\\{\w+\\\}", ".+", escaped))


def _list_rule_names(file: Path, visited: set[Path]) -> Iterator[str]:
    """Yield the names of the rules in a file, and in those that it includes."""
    if file in visited or not file.is_file():
        return
    visited.add(file)
    text = file.read_text("utf-8")
    yield from _RULE_NAME.findall(text)
    for included in _INCLUDE.findall(text):
        yield from _list_rule_names((file.parent / included).resolve(), visited)
