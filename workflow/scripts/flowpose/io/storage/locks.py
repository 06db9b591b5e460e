"""A lock between the processes of several runs."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def exclusive(path: Path, *, quiet: bool = False) -> Iterator[bool]:
    """Lock a file within a `with`. If another process has locked it, say so, and wait for it.

    `quiet` is for a short wait that is usual.

    Yields:
        False if the file system has no locks.
    """
    # Snakemake imports this module while it plans, perhaps without our packages.
    from filelock import FileLock, Timeout

    lock = FileLock(path, fallback_to_soft=False)
    with suppress(OSError):
        try:
            lock.acquire(blocking=False)
        except Timeout:
            if not quiet:
                message = f"Warning: {path}: waiting for another job that holds this lock"
                print(message, file=sys.stderr)
            lock.acquire(poll_interval=0.5)
    try:
        yield lock.is_locked
    finally:
        lock.release()
