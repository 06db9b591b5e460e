"""Compute content hashes of the input files that a config names, such as videos and user code.

With these hashes, Snakemake reruns a job if the content of an input changes, but not if the file is
merely moved or touched. The module also has `exit_on_input_error`, which replaces the traceback for
bad input by a short message.
"""

import hashlib
import os
import stat
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from flowpose.errors import InputError
from flowpose.io.storage.atomic import sha256
from flowpose.io.storage.user_files import digest_network
from flowpose.settings.repeated_keys import check_unique_keys

# The cache of file hashes from earlier runs, which is safe to delete at any time.
_DIGESTS = ".snakemake/flowpose/sha256"
# A hash is cached only for a file that is at least this old. A younger file could be changed again
# within the resolution of its timestamps.
_SETTLED_NS = 10**8


@contextmanager
def exit_on_input_error() -> Iterator[None]:
    """Exit with a short message instead of a traceback if the enclosed code finds bad input.

    This handles `InputError`, and the `OSError` or `SyntaxError` of a file that cannot be read.
    """
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))
    except (SyntaxError, OSError) as error:
        sys.exit(f"{type(error).__name__}: {error}")


def check_config_files(paths: Iterable[Path | str]) -> None:
    """Raise an InputError if a config file that Snakemake has read has the same key twice."""
    # A workflow that has flowpose as a module may have changed its directory since.
    for path in filter(os.path.isfile, paths):
        # JSON may be indented with tabs, which YAML forbids.
        check_unique_keys(Path(path).read_bytes().replace(b"\t", b" "), path)


def _describe_state(path: Path | str) -> str:
    """Summarise the metadata of a file or folder as a string that changes with every edit.

    The string is used to tell whether a cached hash of the content is still valid. It has the form
    `<ctime>-<hash of the metadata>`, where ctime is the latest inode change time in ns. It is empty
    if the path cannot be read.
    """
    try:
        states = [
            (name, item.st_ino, item.st_size, item.st_mtime_ns, item.st_ctime_ns)
            for name, item in _stat(Path(path))
        ]
    except OSError:
        return ""
    latest = max(state[-1] for state in states)
    return f"{latest}-{hashlib.sha256(repr(states).encode()).hexdigest()[:32]}"


def _stat(path: Path, name: str = "") -> Iterator[tuple[str, os.stat_result]]:
    """Yield the relative name and the `stat` of a path and of every non-hidden entry below it."""
    yield name, (status := path.stat())
    for entry in sorted(path.glob("[!.]*")) if stat.S_ISDIR(status.st_mode) else ():
        yield from _stat(entry, f"{name}/{entry.name}")


def digest_file(path: Path | str) -> str | None:
    """Compute the SHA-256 of a file or a folder, or return None if it cannot be read.

    Videos and flows can have many gigabytes, so the hash is cached on disk, and is computed again
    only if the file's metadata have changed.
    """
    if not (state := _describe_state(path)):
        return None
    cached = Path(_DIGESTS, state)
    with suppress(OSError):
        if len(digest := cached.read_text()) == 64:
            return digest
    is_settled, digest = time.time_ns() - int(state.partition("-")[0]) > _SETTLED_NS, None
    with suppress(OSError):
        digest = sha256(path)
        if is_settled:
            cached.parent.mkdir(parents=True, exist_ok=True)
            cached.write_text(digest)
    return digest


def digest_user_code(functions: Mapping[str, Sequence[str]]) -> dict[str, str]:
    """Hash a user's Python files, their local imports and their data files, to detect changes.

    Args:
        functions: A dictionary from a function's name, such as `my.py:build`, to the data files and
            folders that this function reads.

    Returns:
        The hash of each file, by its path.
    """
    digests: dict[str, str] = {}
    for function, files in functions.items():
        digests |= digest_network(function, files, digest_file)
    return digests
