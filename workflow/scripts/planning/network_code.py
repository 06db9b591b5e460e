"""The Python files of a user's network.

The plan cannot run the network: that would need PyTorch, and take seconds. So it follows the
`import` statements. The user lists any other files in the key `files`. A job checks that its
network imports nothing else.
"""

import ast
import hashlib
import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from importlib.util import cache_from_source
from pathlib import Path

from flowpose.errors import check
from flowpose.settings import FlowSettings
from planning.code_digest import SCRIPTS, digest_tree, find_module
from planning.given_files import digest_file

# The folders of installed packages, and of the code that they download or generate.
_PACKAGE_FOLDERS = re.compile(r"(site|dist)-packages|torchinductor_.*|\.triton|\.cache")


def digest_network(flow: FlowSettings) -> dict[str, str]:
    """Hash each file of a user's network, by its path. Comments and docstrings do not count."""
    if not flow.file:
        return {}
    digests = _follow_imports(Path(flow.file).resolve())
    for listed in flow.files:
        for path in _list_files(Path(listed).resolve()):
            is_code = path.suffix == ".py"
            digests[path] = _parse(path.read_bytes())[0] if is_code else str(digest_file(path))
    return {os.path.relpath(path): digests[path][:12] for path in sorted(digests)}


def delete_bytecode(paths: Iterable[str]) -> None:
    """Make Python compile these files anew. It misses an edit that keeps the date and the size."""
    for path in paths:
        with suppress(OSError):
            Path(cache_from_source(path)).unlink()


@contextmanager
def refuse_other_imports(digested: Iterable[str]) -> Iterator[None]:
    """Let the code within a `with` import no other files of the user than these.

    Without a digest, an edit of a file would leave stale results. Call this only in a job: its hook
    stays in the process.

    Raises:
        InputError: Another file is imported. If the network catches that, it is raised at the end.
    """
    allowed, refused = {Path(path).resolve() for path in digested}, list[str]()
    is_active = True

    def check_imports() -> None:
        problem = "the network imports it, but an edit of it would go unnoticed"
        remedy = "add it, or its folder, to the key files of this flow"
        check(not refused, ", ".join(dict.fromkeys(refused)), problem, remedy)

    # Unlike sys.modules, these events also show files that are run by importlib.util or runpy.
    def watch(event: str, arguments: tuple) -> None:
        if is_active and event in ("exec", "import"):
            # An import has a file name only if it loads a compiled extension.
            name = getattr(arguments[0], "co_filename", "") if event == "exec" else arguments[1]
            if name and _is_users_file(name) and (path := Path(name).resolve()) not in allowed:
                refused.append(os.path.relpath(path))
                check_imports()

    if allowed:
        sys.addaudithook(watch)
    try:
        yield
    finally:
        is_active = False
    check_imports()


def _is_users_file(name: str) -> bool:
    """Say whether code is in a file, and is not part of Python, a package or flowpose."""
    # Some installers fill site-packages with links, so these are not resolved.
    if any(map(_PACKAGE_FOLDERS.fullmatch, Path(name).parts)) or not Path(name).is_file():
        return False
    folders = SCRIPTS, Path(os.__file__).resolve().parent
    return not any(map(Path(name).resolve().is_relative_to, folders))


def _list_files(path: Path) -> list[Path]:
    """List a file, or those below a folder. Hidden files and Python's bytecode are left out."""
    if not path.is_dir():
        return [path]
    entries = (entry for entry in path.glob("[!.]*") if entry.name != "__pycache__")
    return [file for entry in entries for file in _list_files(entry)]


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
