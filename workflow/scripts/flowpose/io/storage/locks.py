"""A file lock that keeps simultaneous runs of flowpose from working on the same results."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def exclusive(path: Path, *, quiet: bool = False) -> Iterator[bool]:
    """Hold an inter-process lock during a `with` block, and wait if another process has the lock.

    Args:
        path: The lock file, which is created if necessary.
        quiet: Whether to wait without printing a warning. This suits short waits that are expected.

    Yields:
        Whether the lock is held. If the file system does not support locks, the block runs anyway
        and gets False.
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
