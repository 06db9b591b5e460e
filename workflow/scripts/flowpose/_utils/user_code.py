"""Import functions from a user's Python files, and report their exceptions concisely.

A user's file can define a flow network, a pose model, a detector, or a loss term for the pose
optimisation.
"""

import logging
import os
import re
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from inspect import getattr_static
from itertools import dropwhile
from pathlib import Path
from types import ModuleType
from typing import Any

from flowpose.errors import FlowposeError, ModelError, check, describe_full_gpu

# The folder of the user's file is imported as a package of this name.
_PACKAGE = "_user_network"
# The folders of installed packages, and of the code that they download or generate.
_PACKAGE_FOLDERS = re.compile(r"(site|dist)-packages|torchinductor_.*|\.triton|\.cache")

_log = logging.getLogger(__name__)


def load_function(name: str, where: str) -> Callable[..., Any]:
    """Import a function from a user's Python file. Call this within `allow_imports`.

    Args:
        name: The file and the function, such as `my_model.py:build`.
        where: The config key or other text with which an error message begins.

    Returns:
        The imported function.

    Raises:
        InputError: The file does not exist, or has no such function.
    """
    file, _, function_name = name.rpartition(":")
    check(Path(file).is_file(), where, "no such file", "check the path of the Python file")
    function: Any = getattr(_import_file(Path(file).resolve()), function_name, None)
    check(callable(function), where, f"{file} has no function {function_name}", "check its name")
    return function


def _import_file(path: Path) -> ModuleType:
    """Import a user's file as a module of `_PACKAGE`, unless it has been imported already."""
    # Python would take a dot, as in terms_v1.2.py, for a subpackage.
    name = f"{_PACKAGE}.{path.stem.replace('.', '_dot_')}"
    if name not in sys.modules:
        spec = spec_from_file_location(name, path, loader=SourceFileLoader(name, str(path)))
        assert spec and spec.loader
        sys.modules[name] = module_from_spec(spec)
        try:
            spec.loader.exec_module(sys.modules[name])
        except BaseException:
            del sys.modules[name]
            raise
    return sys.modules[name]


def list_imported_files() -> list[str]:
    """List the user's Python files that have been imported in the current `allow_imports` block.

    Returns:
        The absolute paths, also of files in other folders. Installed packages are left out.
    """
    # `sys.modules` is in the order of the imports, and the block has begun by adding the package.
    names = dropwhile(lambda name: name != _PACKAGE, list(sys.modules))
    files = (getattr_static(sys.modules[name], "__file__", None) for name in names)
    return [str(Path(file).resolve()) for file in files if file and _is_users_file(file)]


@contextmanager
def explain_errors(where: str) -> Iterator[None]:
    """Convert an exception from a user's code within a `with` block to a short `ModelError`.

    The message has the original exception and the last line of the user's own code in the
    traceback. The full traceback is logged. flowpose's own errors pass through unchanged.

    Args:
        where: The config key or the model's name, with which the message begins.

    Raises:
        ModelError: The block has raised an exception, or has called `sys.exit`.
    """
    try:
        yield
    except FlowposeError:
        raise
    # Research code often calls sys.exit, or parses the command line when it is imported.
    except (Exception, SystemExit) as error:
        _log.info("%s has failed", where, exc_info=error)
        calls = traceback.extract_tb(error.__traceback__)
        own_lines = [
            f"\n    {Path(call.filename).name}, line {call.lineno}: {call.line}"
            for call in calls
            if _is_users_file(call.filename)
        ]
        last_line = own_lines[-1] if own_lines else ""
        problem = describe_full_gpu(error) or f"{type(error).__name__}: {error}"
        raise ModelError(f"{where}: {problem}{last_line}") from error


def is_users_object(value: object) -> bool:
    """Tell whether the class of an object is the user's, and not of Python or of a package."""
    file = getattr(sys.modules.get(type(value).__module__), "__file__", None)
    return file is not None and _is_users_file(file)


def _is_users_file(name: str) -> bool:
    """Check whether a Python file is the user's, and not of Python, a package or flowpose."""
    # Some installers fill site-packages with links, so these are not resolved.
    if any(map(_PACKAGE_FOLDERS.fullmatch, Path(name).parts)) or not Path(name).is_file():
        return False
    folders = Path(__file__).resolve().parents[2], Path(os.__file__).resolve().parent
    return not any(map(Path(name).resolve().is_relative_to, folders))


@contextmanager
def allow_imports(file: str, modules: dict[str, ModuleType] | None = None) -> Iterator[None]:
    """Let a user's Python file import the modules in its own folder, within a `with` block.

    Both absolute and relative imports work. Afterwards, these modules are removed from
    `sys.modules`, because another model may have modules of the same names.

    Args:
        file: The path of the user's Python file.
        modules: A dictionary that receives the removed modules. Pass it again to a later block to
            reuse them instead of importing them again.
    """
    modules = {} if modules is None else modules
    folder = Path(file).resolve().parent
    package = ModuleType(_PACKAGE)
    package.__path__ = [str(folder)]
    own_names = {_PACKAGE, *(path.stem for path in folder.glob("*"))}
    earlier = set(sys.modules)
    sys.modules.update({_PACKAGE: package} | modules)
    sys.path.insert(0, str(folder))
    try:
        yield
    finally:
        with suppress(ValueError):
            sys.path.remove(str(folder))
        for name in sys.modules.keys() - earlier:
            if name.partition(".")[0] in own_names:
                origin = getattr(sys.modules[name], "__file__", None) or folder
                if Path(origin).is_relative_to(folder):
                    modules[name] = sys.modules.pop(name)
