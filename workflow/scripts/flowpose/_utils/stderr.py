"""Silencing libraries that write to the terminal from C."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_STDERR_FD = 2


@contextmanager
def silence_stderr() -> Iterator[None]:
    """Discard what the process writes to standard error. Exceptions pass as usual."""
    original = os.dup(_STDERR_FD)
    try:
        with Path(os.devnull).open("wb") as nowhere:
            os.dup2(nowhere.fileno(), _STDERR_FD)
        yield
    finally:
        os.dup2(original, _STDERR_FD)
        os.close(original)
