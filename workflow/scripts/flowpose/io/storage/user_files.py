"""Find, check and hash the files of a user's own flow network, pose model or energy term.

A result must be recomputed when any of these files changes. Importing the user's code to find them
would load PyTorch and take seconds, so this module only parses the code and follows its `import`
statements and the names of its weights. The user lists any other files in the config key `files`.
"""

import ast
import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from difflib import get_close_matches
from importlib.util import cache_from_source
from pathlib import Path

from flowpose._utils.named_files import find_named_files
from flowpose._utils.syntax import follow_imports, read_code
from flowpose.errors import InputError
from flowpose.io.storage.hashes import hash_file, list_files_below
from flowpose.settings.fields import is_function


def suggest_path(path: str) -> str:
    """Make a hint for the error message about a path that does not exist.

    Args:
        path: The missing path, as the user has typed it.

    Returns:
        "did you mean <path>?" if a file or folder with a similar name exists. Otherwise "not in
        <folder>", where <folder> is the last folder along `path` that exists.
    """
    missing = Path(path)
    while not missing.parent.exists():
        missing = missing.parent
    folder = missing.parent
    names = [other.name for other in folder.glob("[!.]*")]
    similar = get_close_matches(missing.name, names, n=1, cutoff=0.5)
    return f"did you mean {folder / similar[0]}?" if similar else f"not in {folder.absolute()}"


def check_user_code(where: str, model: str, files: Iterable[str]) -> None:
    """Check that the files of a user's own model exist, and that its Python file has valid syntax.

    Args:
        where: The config section that defines the model, such as "flows.mine", for error messages.
        model: The value of the config key `model`: a file and a function, such as
            `my_model.py:build`.
        files: The value of the config key `files`: further files and folders that the model needs.

    Raises:
        InputError: A file is missing, or the model's file is not valid Python.
    """
    list_user_files(f"{where}.files", "", files)
    check_function(f"{where}.model", model)


def check_function(key: str, function: str) -> None:
    """Check that the Python file of a user's function exists and has valid syntax.

    The file is not run, and whether it defines the function is not checked.

    Args:
        key: The config key that names the function, for error messages.
        function: The file and the function in it, such as `my.py:build`.

    Raises:
        InputError: The file is missing or is not valid Python.
    """
    file, where = function.rpartition(":")[0], f"{key}: {function}"
    if not Path(file).is_file():
        raise InputError(f"{where}: no such file ({suggest_path(file)})")
    try:
        ast.parse(Path(file).read_bytes(), file)
    except SyntaxError as error:
        raise InputError(f"{where}: {error.filename}, line {error.lineno}: {error.msg}") from error


def digest_network(
    model: str, files: Iterable[str], digest_file: Callable[[Path], str] = hash_file
) -> dict[str, str]:
    """Hash every file of a user's own model, so that results are recomputed when one changes.

    The files are the model's Python file, the local modules that it imports, the weights and arrays
    that these name, and the listed extra files. Python files are hashed without their comments and
    docstrings.

    Args:
        model: The file and the function that build the model, such as `my_model.py:build`.
        files: Further files and folders that the model needs, such as its weights.
        digest_file: The function that hashes files other than Python code.

    Returns:
        The first 12 digits of each file's hash, by its path relative to the working directory.
    """
    listed = (path for name in files for path in list_files_below(Path(name).resolve()))
    code = _list_code(model)
    digests = {
        path: read_code(path).digest if path in code or path.suffix == ".py" else digest_file(path)
        for path in (*code, *_list_named(model, code), *listed)
    }
    return {_shorten_path(path): digests[path][:12] for path in sorted(digests)}


def list_user_files(key: str, model: str, paths: Iterable[str | None]) -> list[str]:
    """List all files that a user's own model depends on: its Python code and further files.

    The model's results are recomputed when one of these files changes.

    Args:
        key: The config key that names the files, for error messages.
        model: The function that builds the model, such as `my.py:build`. Its file is listed, and so
            are the local modules that it imports, and the weights and arrays that these name. The
            name of a built-in model adds no files.
        paths: Further files, such as weights. A folder stands for all files below it. Items that
            are None or empty are skipped.

    Returns:
        The paths of all these files, relative to the working directory.

    Raises:
        InputError: A path does not exist, or the model's file is not valid Python.
    """
    files = []
    for path in filter(None, paths):
        if not Path(path).exists():
            raise InputError(f"{key}: {path}: no such file or folder ({suggest_path(path)})")
        files += sorted(list_files_below(Path(path)))
    if is_function(model):
        check_function(key, model)
        code = _list_code(model)
        files += [*code, *_list_named(model, code)]
    return list(map(_shorten_path, files))


def _shorten_path(path: Path) -> str:
    """Make a path relative to the working directory.

    The paths of input files are recorded with the results. Relative paths stay the same when the
    project folder is moved, so nothing has to be recomputed. On Windows, a file on another drive
    has no relative path, and its absolute path is returned.
    """
    try:
        return os.path.relpath(path)
    except ValueError:
        return str(path.absolute())


def delete_bytecode(paths: Iterable[str]) -> None:
    """Delete the cached bytecode (.pyc) of Python source files, to force their recompilation.

    Python would otherwise miss an edit that leaves a file's modification time and size unchanged.
    """
    for path in paths:
        with suppress(OSError):
            Path(cache_from_source(path)).unlink()


def _list_code(function: str) -> list[Path]:
    """List the file of a function such as `my.py:build`, and the local modules that it imports."""
    file = Path(function.rpartition(":")[0]).resolve()
    return follow_imports([file], [file.parent])


def _list_named(function: str, code: list[Path]) -> list[Path]:
    """List the weights and arrays that the files of a function such as `my.py:build` name."""
    named = find_named_files(function.rpartition(":")[2], code)
    return [file for path in named for file in sorted(list_files_below(path))]
