"""Importing and calling a user's flow network, pose model, or term of the energy."""

import importlib
import logging
import os
import re
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import ModuleType
from typing import Any

from flowpose.errors import FlowposeError, ModelError, check

# The folder of the user's file is imported as a package of this name.
_PACKAGE = "_user_network"
# The folders of installed packages, and of the code that they download or generate.
_PACKAGE_FOLDERS = re.compile(r"(site|dist)-packages|torchinductor_.*|\.triton|\.cache")

_log = logging.getLogger(__name__)


def load_function(name: str, where: str) -> Callable[..., Any]:
    """Import a function such as `my_model.py:build`. Call this within `allow_imports`.

    Raises:
        InputError: There is no such file or function. The message begins with `where`.
    """
    file, _, function_name = name.rpartition(":")
    check(Path(file).is_file(), where, "no such file")
    module = importlib.import_module(f"{_PACKAGE}.{Path(file).resolve().stem}")
    function: Any = getattr(module, function_name, None)
    check(callable(function), where, f"{file} has no function {function_name}")
    return function


@contextmanager
def explain_errors(where: str) -> Iterator[None]:
    """Shorten an exception within a `with` to its message and the user's last line.

    Raises:
        ModelError: Its message begins with `where`. The log has the whole traceback.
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
        raise ModelError(f"{where}: {type(error).__name__}: {error}{last_line}") from error


def _is_users_file(name: str) -> bool:
    """Say whether code is in a file, and is not part of Python, a package or flowpose."""
    # Some installers fill site-packages with links, so these are not resolved.
    if any(map(_PACKAGE_FOLDERS.fullmatch, Path(name).parts)) or not Path(name).is_file():
        return False
    folders = Path(__file__).resolve().parents[2], Path(os.__file__).resolve().parent
    return not any(map(Path(name).resolve().is_relative_to, folders))


@contextmanager
def allow_imports(file: str, modules: dict[str, ModuleType] | None = None) -> Iterator[None]:
    """Let a user's file import those beside it within a `with`, by absolute or relative names.

    Afterwards, they are forgotten. Another model may have modules of the same names.

    Args:
        modules: Gets these modules at the end, so that a later `with` has them again.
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
