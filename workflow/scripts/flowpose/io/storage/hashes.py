"""The hashes of files and settings, by which flowpose tells that an input has changed.

A video can have many gigabytes, so `hash_file` reads a file again only if its metadata has changed.
Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import hashlib
import json
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from flowpose.io.storage.atomic import check_readable

# The hash of a younger file is not cached, because that file could be edited again within the
# resolution of its timestamps.
_SETTLED_NS = 10**8

# A file's inode, its size in bytes, and its times of modification and of status change in ns.
State = tuple[int, ...]


def digest_value(value: object) -> str:
    """Hash any JSON-serialisable value with SHA-256, and return the first 16 hexadecimal digits."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:16]


def sha256(file: Path | str) -> str:
    """Read a whole file, and return its SHA-256 hash as 64 hexadecimal digits."""
    with Path(file).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def hash_file(path: Path | str, cache: Path | None = None) -> str:
    """Hash the content of a file or a folder, or look the hash up if nothing has changed.

    Args:
        path: A file, or a folder, which stands for the files that `list_files_below` finds.
        cache: A folder in which the hash is also kept for other processes. That folder is safe to
            delete at any time. With None, only this process remembers the hash.

    Returns:
        The SHA-256 hash as 64 hexadecimal digits, or an empty string if the path does not exist.

    Raises:
        FlowposeError: A file cannot be read, because of a disk failure or a missing permission.
    """
    path = Path(path).absolute()
    if path.is_dir():
        return hash_folder(path, sorted(list_files_below(path)), cache)
    if cache:
        return _keep_on_disk(cache, path, [path], lambda: hash_file(path))
    if not (state := read_state(path)):
        return ""
    return _keep_in_memory(path, state) if _is_settled(state) else _read_hash(path)


def hash_folder(folder: Path, files: Sequence[Path], cache: Path | None = None) -> str:
    """Hash the names and the contents of some files below a folder, such as a video's images.

    The names count because some formats, such as OpenPose's, have the frame number in the name.
    `hash_file` describes `cache`, the result and the errors.
    """
    if cache:
        return _keep_on_disk(cache, folder.absolute(), files, lambda: hash_folder(folder, files))
    listing = [(file.relative_to(folder).as_posix(), hash_file(file)) for file in files]
    return hashlib.sha256(json.dumps(listing).encode()).hexdigest()


def list_files_below(path: Path) -> list[Path]:
    """List all files in a folder recursively, except hidden files and `__pycache__` folders.

    If `path` is not a folder, the list contains only `path` itself.
    """
    if not path.is_dir():
        return [path]
    entries = (entry for entry in path.glob("[!.]*") if entry.name != "__pycache__")
    return [file for entry in entries for file in list_files_below(entry)]


def read_state(path: Path | str) -> State:
    """Read the metadata that changes whenever a file is edited, or () if the file is missing.

    Another state does not prove an edit, because a `chmod` or a tag in the macOS Finder also
    changes the metadata.
    """
    if not Path(path).exists():
        return ()
    status = Path(path).stat()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _is_settled(state: State) -> bool:
    """Tell whether a file exists, and another edit would give it another state."""
    # A camera with a wrong clock dates its files in the future.
    return bool(state) and abs(time.time_ns() - state[-1]) > _SETTLED_NS


def _read_hash(file: Path) -> str:
    """Hash a file, with a clear error if it cannot be read."""
    try:
        return sha256(file)
    except OSError:
        check_readable(file)
        raise


# The cache has room for the images of an hour of video.
@lru_cache(maxsize=2**17)
def _keep_in_memory(file: Path, _state: State) -> str:
    """Hash a file once for each of its states."""
    return _read_hash(file)


def _keep_on_disk(
    cache: Path, path: Path, files: Sequence[Path], compute: Callable[[], str]
) -> str:
    """Read the hash of `path` from a cache, or compute and save it if its `files` have changed."""
    states = {str(file): read_state(file) for file in files}
    entry, version = cache / digest_value(str(path)), digest_value(states)
    with suppress(OSError, ValueError):
        saved_version, digest = json.loads(entry.read_bytes())
        if saved_version == version:
            return str(digest)
    is_settled, digest = all(map(_is_settled, states.values())), compute()
    if is_settled:
        with suppress(OSError):
            cache.mkdir(parents=True, exist_ok=True)
            entry.write_text(json.dumps([version, digest]))
    return digest
