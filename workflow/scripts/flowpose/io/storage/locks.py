"""A lock between the processes of several runs."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from filelock import FileLock, Timeout


@contextmanager
def exclusive(path: Path, *, quiet: bool = False) -> Iterator[None]:
    """Lock a file within a `with`. If another process has locked it, say so, and wait for it.

    `quiet` is for a short wait that is usual.
    """
    lock = FileLock(path, fallback_to_soft=False)
    # Some file systems have no locks.
    with suppress(OSError):
        try:
            lock.acquire(blocking=False)
        except Timeout:
            if not quiet:
                message = f"Warning: {path}: waiting for another job that does the same"
                print(message, file=sys.stderr)
            lock.acquire(poll_interval=0.5)
    try:
        yield
    finally:
        lock.release()
