"""The Python files of a user's flow network, pose model, or term of the energy.

Running a model would need PyTorch, and take seconds. So we follow its `import` statements. The user
lists any other files in the key `files`.
"""

import ast
import hashlib
import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from difflib import get_close_matches
from functools import cache
from importlib.util import cache_from_source
from pathlib import Path

from flowpose._utils.syntax import digest_tree, find_module
from flowpose.errors import InputError
from flowpose.io.storage.atomic import sha256
from flowpose.settings.fields import is_function


def suggest_path(path: str) -> str:
    """Suggest a similar name for a missing path, or else name the folder that was searched."""
    missing = Path(path)
    while not missing.parent.exists():
        missing = missing.parent
    folder = missing.parent
    names = [other.name for other in folder.iterdir()] if folder.is_dir() else []
    similar = get_close_matches(missing.name, names, n=1, cutoff=0.5)
    return f"did you mean {folder / similar[0]}?" if similar else f"not in {folder.absolute()}"


def check_user_code(where: str, model: str, files: Iterable[str]) -> None:
    """Check the keys `model`, such as `my_model.py:build`, and `files` of the part `where`.

    Raises:
        InputError: A file is missing, or the model's is not valid Python.
    """
    list_user_files(f"{where}.files", "", files)
    check_function(f"{where}.model", model)


def check_function(key: str, function: str) -> None:
    """Raise an InputError unless the file of a value such as `my.py:build` is valid Python."""
    file, where = function.rpartition(":")[0], f"{key}: {function}"
    if not Path(file).is_file():
        raise InputError(f"{where}: no such file ({suggest_path(file)})")
    try:
        ast.parse(Path(file).read_bytes(), file)
    except SyntaxError as error:
        raise InputError(f"{where}: {error.filename}, line {error.lineno}: {error.msg}") from error


def digest_network(
    model: str, files: Iterable[str], digest_file: Callable[[Path], str | None] = sha256
) -> dict[str, str]:
    """Hash each file of a user's model, by its path. Comments and docstrings do not count.

    Args:
        model: Its function, such as `my_model.py:build`.
        files: Further files and folders.
        digest_file: Hashes those that are not Python.
    """
    digests = _follow_imports(Path(model.rpartition(":")[0]).resolve())
    for listed in files:
        for path in list_files_below(Path(listed).resolve()):
            is_code = path.suffix == ".py"
            digests[path] = _parse(path.read_bytes())[0] if is_code else str(digest_file(path))
    return {_shorten_path(path): digests[path][:12] for path in sorted(digests)}


def list_user_files(key: str, model: str, paths: Iterable[str | None]) -> list[str]:
    """List the files below some paths, and the code of a model that is a user's function.

    Raises:
        InputError: A file is missing, or the model's is not valid Python.
    """
    files = []
    for path in filter(None, paths):
        if not Path(path).exists():
            raise InputError(f"{key}: {path}: no such file or folder ({suggest_path(path)})")
        files += sorted(list_files_below(Path(path)))
    if is_function(model):
        check_function(key, model)
        files += sorted(_follow_imports(Path(model.rpartition(":")[0]).resolve()))
    return list(map(_shorten_path, files))


def _shorten_path(path: Path) -> str:
    """Name a file from the working directory, so that a project keeps its results if it is moved.

    On Windows, no relative path leads to another drive. The path of a file there stays absolute.
    """
    try:
        return os.path.relpath(path)
    except ValueError:
        return str(path.absolute())


def delete_bytecode(paths: Iterable[str]) -> None:
    """Make Python compile these files anew. It misses an edit that keeps the date and the size."""
    for path in paths:
        with suppress(OSError):
            Path(cache_from_source(path)).unlink()


def list_files_below(path: Path) -> list[Path]:
    """List a file, or those below a folder. Hidden files and Python's bytecode are left out."""
    if not path.is_dir():
        return [path]
    entries = (entry for entry in path.glob("[!.]*") if entry.name != "__pycache__")
    return [file for entry in entries for file in list_files_below(entry)]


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
