"""The Python files of a user's network.

The plan cannot run the network: that would need PyTorch, and take seconds. So it follows the
`import` statements. A job notes any other file that the network runs; see `flowpose.storage.notes`.
"""

import ast
import hashlib
import os
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from flowpose.settings.flow_kinds import CUSTOM, parse_model
from flowpose.storage.notes import read_notes
from planning.code_digest import digest_tree, find_module


def digest_network(
    params: Mapping[str, Any], results: str, loaded: Collection[Path] = ()
) -> dict[str, str]:
    """Hash each Python file of a job's network, by its path. Comments and docstrings do not count.

    Args:
        params: The parameters of the job. The result is empty unless `flow` names a user's file.
        results: The folder of the data set, in which jobs note further files. Such a file counts
            only once it is edited, so that noting it outdates nothing.
        loaded: Noted files that count in any case.
    """
    if not (file := find_network_file(params)):
        return {}
    digests = _follow_imports(Path(file).resolve())
    for path, noted in read_notes(results, file).items():
        if path not in digests and path.is_file():
            digest = _parse(path.read_bytes())[0]
            if path in loaded or digest != _parse(noted)[0]:
                digests[path] = digest
    return {os.path.relpath(path): digests[path][:12] for path in sorted(digests)}


def find_network_file(params: Mapping[str, Any]) -> str:
    """Find the file of a user's network in a job's parameters. It is empty if there is none."""
    flow = params.get("flow")
    if not (isinstance(flow, Mapping) and "model" in flow):
        return ""
    kind, name = parse_model(flow["model"])
    return name if kind is CUSTOM else ""


def _follow_imports(file: Path) -> dict[Path, str]:
    """Hash a file, and all that it imports from its folder or from one that it adds to sys.path."""
    digests, imports, roots, frontier = {}, set(), {file.parent}, {file}
    while frontier:
        found = set()
        for path in frontier:
            digests[path], names, added = _parse(path.read_bytes())
            folders = (base / name for base in (Path.cwd(), path.parent) for name in added)
            roots.update(filter(os.path.isdir, folders))
            for name in names:
                # A relative import begins with a dot for each level.
                if level := len(name) - len(name.lstrip(".")):
                    found.update(
                        find_module(name[level:], path.joinpath(*[".."] * level).resolve())
                    )
                else:
                    imports.add(name)
        found.update(*(find_module(name, root) for name in imports for root in roots))
        frontier = set(map(Path.resolve, found)) - digests.keys()
    return digests


@cache
def _parse(source: bytes) -> tuple[str, list[str], list[str]]:
    """Return the digest of code, what it imports, and the texts in its calls of `sys.path`."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):
        return hashlib.sha256(source).hexdigest(), [], []
    calls = (node for node in ast.walk(tree) if isinstance(node, ast.Call))
    parts = [ast.walk(call) for call in calls if ast.unparse(call.func).startswith("sys.path.")]
    values = (node.value for nodes in parts for node in nodes if isinstance(node, ast.Constant))
    texts = [value for value in values if isinstance(value, str)]
    return *digest_tree(tree), texts
