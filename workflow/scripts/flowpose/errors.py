"""Errors that users can correct."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


class FlowposeError(Exception):
    """An error that the user can correct. The message says what is wrong, and what to do."""


class InputError(FlowposeError):
    """An invalid file or setting."""


class NobodyFoundError(InputError):
    """A video in which no person was found."""


def check(condition: object, where: object, problem: str, remedy: str = "") -> None:
    """Raise an InputError unless a condition is true; `where` is the file and the field in it."""
    if not condition:
        raise InputError(f"{where}: {problem}" + (f" ({remedy})" if remedy else ""))


@contextmanager
def wrap_parse_errors(
    path: Path | str, expected: str, remedy: str = "", name: str = ""
) -> Iterator[None]:
    """Raise an InputError for the many types of errors of a wrong file, with its `name` or path."""
    check(Path(path).is_file(), path, "no such file", remedy)
    try:
        yield
    except FlowposeError:
        raise
    except Exception as error:
        reason = f"{type(error).__name__}: {error}".splitlines()[0]
        check(False, name or path, f"not {expected}: {reason}", remedy)
