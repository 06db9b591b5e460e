"""Errors that users can correct."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


class FlowposeError(Exception):
    """An error that the user can correct. The message says what is wrong, and what to do."""


class InputError(FlowposeError):
    """An invalid file or setting."""


def check(condition: object, where: object, problem: str, remedy: str = "") -> None:
    """Raise an InputError unless a condition is true; `where` is the file and the field in it."""
    if not condition:
        raise InputError(f"{where}: {problem}" + (f" ({remedy})" if remedy else ""))


@contextmanager
def parsing(path: Path | str, expected: str) -> Iterator[None]:
    """Raise an InputError in place of the many types of errors that a wrong file causes."""
    check(Path(path).is_file(), path, "no such file")
    try:
        yield
    except InputError:
        raise
    except Exception as error:
        raise InputError(f"{path}: not {expected}: {error!r}") from error
