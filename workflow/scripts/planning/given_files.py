"""Compute content hashes of the input files that a config names, such as videos and user code.

With these hashes, Snakemake reruns a job if the content of an input changes, but not if the file is
merely moved or touched. The module also has `exit_on_input_error`, which replaces the traceback for
bad input by a short message.
"""

import json
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, TypeVar

from flowpose.errors import FlowposeError
from flowpose.io.storage.hashes import hash_file
from flowpose.io.storage.user_files import digest_network
from flowpose.settings.config_file import parse_config

HASH_CACHE = Path(".snakemake/flowpose/sha256")
_OUTLINE_CACHE = Path(".snakemake/flowpose/outlines")

_Outline = TypeVar("_Outline")


@contextmanager
def exit_on_input_error() -> Iterator[None]:
    """Exit with a short message instead of a traceback if the enclosed code finds bad input.

    This handles `FlowposeError`, and the `OSError` or `SyntaxError` of a file that cannot be read.
    """
    try:
        yield
    except FlowposeError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))
    except (SyntaxError, OSError) as error:
        sys.exit(f"{type(error).__name__}: {error}")


def check_config_files(paths: Iterable[Path | str]) -> list[dict[str, Any]]:
    """Return the keys of each of Snakemake's config files, unless `parse_config` refuses one."""
    # A workflow that has flowpose as a module may have changed its directory since.
    return [parse_config(Path(path).read_bytes(), path) for path in filter(os.path.isfile, paths)]


def digest_file(path: Path | str) -> str:
    """Hash a file or a folder with the workflow's cache, or return "" if it cannot be read."""
    # The job that needs the file will report the error. The jobs of other videos can still run.
    with suppress(OSError, FlowposeError):
        return hash_file(path, HASH_CACHE)
    return ""


def remember(read: Callable[[Path], _Outline], path: Path) -> _Outline:
    """Return `read(path)`, which JSON must be able to hold, and keep it until the file changes.

    Every run and every job on a cluster plans anew, and should not unpack a large file for that.
    """
    if not (digest := digest_file(path)):
        return read(path)
    entry = _OUTLINE_CACHE / f"{read.__name__}-{digest}.json"
    with suppress(OSError, ValueError):
        saved: _Outline = json.loads(entry.read_bytes())
        return saved
    outline = read(path)
    with suppress(OSError):
        entry.parent.mkdir(parents=True, exist_ok=True)
        entry.write_text(json.dumps(outline))
    return outline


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
