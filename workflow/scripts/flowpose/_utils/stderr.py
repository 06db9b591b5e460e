"""Silence C libraries that write directly to standard error."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_STDERR_FD = 2
# Without this lock, a second thread could save the null device as the original, and restore that.
_LOCK = threading.RLock()


@contextmanager
def silence_stderr() -> Iterator[None]:
    """Discard all output to standard error within a `with` block, including that of C libraries.

    The file descriptor is redirected, so other threads are silenced, too. Exceptions propagate as
    usual.
    """
    with _LOCK:
        original = os.dup(_STDERR_FD)
        try:
            with Path(os.devnull).open("wb") as nowhere:
                os.dup2(nowhere.fileno(), _STDERR_FD)
            yield
        finally:
            os.dup2(original, _STDERR_FD)
            os.close(original)
