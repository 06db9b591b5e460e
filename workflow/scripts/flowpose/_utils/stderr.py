"""Silencing libraries that write to the terminal from C."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_STDERR_FD = 2
# Without it, a second thread would take the null device for the original, and restore that.
_LOCK = threading.RLock()


@contextmanager
def silence_stderr() -> Iterator[None]:
    """Discard what the process writes to standard error. Exceptions pass as usual."""
    with _LOCK:
        original = os.dup(_STDERR_FD)
        try:
            with Path(os.devnull).open("wb") as nowhere:
                os.dup2(nowhere.fileno(), _STDERR_FD)
            yield
        finally:
            os.dup2(original, _STDERR_FD)
            os.close(original)
