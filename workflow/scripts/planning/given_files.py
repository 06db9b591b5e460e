"""The files and folders that the config names: do they exist, and have they changed?"""

import hashlib
import os
import stat
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from flowpose.errors import InputError
from flowpose.io.storage.atomic import sha256
from flowpose.io.storage.user_files import digest_network

# The digests of earlier runs. They can be deleted at any time.
_DIGESTS = ".snakemake/flowpose/sha256"
# A file that was changed more recently could be changed again without a new date.
_SETTLED_NS = 10**8


@contextmanager
def exit_on_input_error() -> Iterator[None]:
    """End the run with the message of an InputError or an unreadable file, without a traceback."""
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))
    except (SyntaxError, OSError) as error:
        sys.exit(f"{type(error).__name__}: {error}")


def _describe_state(path: Path | str) -> str:
    """Describe a file, or the files in a folder, by what every change of them alters.

    That includes the time of the last change of the inode, which no program can set. The text
    begins with the latest such time, and is empty if there is no file.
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
    """Yield the relative name and the status of a path, and of all that `sha256` reads in it."""
    yield name, (status := path.stat())
    for entry in sorted(path.glob("[!.]*")) if stat.S_ISDIR(status.st_mode) else ():
        yield from _stat(entry, f"{name}/{entry.name}")


def digest_file(path: Path | str) -> str | None:
    """Get the SHA-256 of a file or a folder, or None if it cannot be read.

    It is read again only when it has changed, as videos and flows may have many gigabytes.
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
    """Hash the files of a user's functions, with the modules that these files import.

    Args:
        functions: Names such as `my.py:build`, each with the further files that it reads.

    Returns:
        The digests, by the paths of the files.
    """
    digests: dict[str, str] = {}
    for function, files in functions.items():
        digests |= digest_network(function, files, digest_file)
    return digests
