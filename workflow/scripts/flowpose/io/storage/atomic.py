"""Atomic writes, checksums, and clear errors for full disks and damaged files."""

import hashlib
import io
import os
import shutil
import zipfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from errno import EDQUOT, ENOSPC
from functools import lru_cache
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError, check

# If a write fails with fewer free bytes than this, the disk is full.
_MIN_FREE_BYTES = 100_000


def sha256(path: Path | str) -> str:
    """Compute the SHA-256 of a file, or of the names and contents of the files in a folder."""
    if Path(path).is_dir():
        # Without the hidden file that Snakemake writes to folders.
        return hash_named_files(sorted(Path(path).glob("[!.]*")), sha256)
    with Path(path).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def hash_file(file: Path | str) -> str:
    """Compute the SHA-256 of a file, and remember it until the file system reports a change.

    Comparing two results tells cheaply whether a file's content has changed. New permissions, a tag
    or a new date make this function read the file again, but give the same result.

    Returns:
        The SHA-256 in hexadecimal digits, or an empty text if there is no such file.

    Raises:
        FlowposeError: The disk fails, or the permission is missing.
    """
    return _hash_in_state(Path(file).absolute(), read_state(file))


# The cache has room for the images of an hour of video.
@lru_cache(maxsize=2**17)
def _hash_in_state(file: Path, state: tuple[int, ...]) -> str:
    """Compute the SHA-256 of a file. `state`, from `read_state`, only serves as the cache's key."""
    try:
        return sha256(file) if state else ""
    except OSError:
        check_readable(file)
        raise


def hash_named_files(files: Iterable[Path], digest: Callable[[Path], str] = hash_file) -> str:
    """Compute one SHA-256 of the names and the contents of some files. `digest` hashes one file."""
    listing = "".join(f"{digest(file)}  {file.name}\n" for file in files)
    return hashlib.sha256(os.fsencode(listing)).hexdigest()


@contextmanager
def atomic_write(path: Path | str) -> Iterator[Path]:
    """Write a file or folder completely or not at all. Missing parent folders are created.

    Yields:
        A temporary path to write to. It replaces `path` if the block succeeds, and is deleted
        otherwise.

    Raises:
        FlowposeError: The disk is full, or another program has the file open on Windows.
    """
    check_closed(path := Path(path))
    path.parent.mkdir(parents=True, exist_ok=True)
    # Always the same name, so that the next job deletes what a killed one has remaining.
    temporary = path.with_name(f".{path.name}.part")
    _delete(temporary)
    try:
        with wrap_disk_full(path):
            yield temporary
            if temporary.is_dir():
                _delete(path)
            else:
                with temporary.open("rb+") as stream:
                    os.fsync(stream.fileno())
            temporary.replace(path)
    finally:
        _delete(temporary)


def write_text(path: Path | str, text: str) -> None:
    """Write a text file atomically, in UTF-8. Windows gets the same line ends as other systems."""
    with atomic_write(path) as temporary:
        temporary.write_bytes(text.encode())


def check_closed(path: Path) -> None:
    """Check that no other program prevents a file from being replaced or deleted.

    On Windows, programs such as Excel and video players do that while they show the file.

    Raises:
        InputError: The file is open in another program. A missing file is not an error.
    """
    try:
        # This changes nothing, but Windows refuses it whenever it would refuse a deletion.
        path.rename(path)
    except OSError as error:
        problem = "flowpose must replace this file, but another program, such as Excel, has it open"
        remedy = "close the file, and run the same command again"
        check(not isinstance(error, PermissionError), path, problem, remedy)


def check_no_files(folder: Path) -> None:
    """Raise an InputError if a new folder would replace any file."""
    is_free = not folder.exists() or (folder.is_dir() and not any(folder.iterdir()))
    check(is_free, folder, "this path exists already", "delete it, or name a new folder")


def _delete(path: Path) -> None:
    """Delete a file or folder, if there is one."""
    if path.is_dir():
        shutil.rmtree(path, ignore_errors=True)
    else:
        path.unlink(missing_ok=True)


@contextmanager
def wrap_disk_full(path: Path) -> Iterator[None]:
    """Report errors that a full disk causes, with a remedy. Other errors pass through.

    Raises:
        FlowposeError: The block failed, and the disk is full or the quota is used up.
    """
    try:
        yield
    except Exception as error:
        free_bytes = shutil.disk_usage(path.parent).free
        code = getattr(error, "errno", None)
        # HDF5 and PyTorch raise the same errors for a full disk as for other failures.
        if free_bytes < _MIN_FREE_BYTES or code in (ENOSPC, EDQUOT):
            problem = "your disk quota is exceeded" if code == EDQUOT else "the disk is full"
            remedy = "free some space, or put the results on another disk"
            raise FlowposeError(f"{path}: {problem}: {remedy}; then run it again") from error
        raise


class DeferredErrorFile(io.FileIO):
    """A file that raises write errors only when it is closed, because they can crash HDF5.

    Attributes:
        error: The first write error, if any.
    """

    error: OSError | None = None

    def write(self, data: Any, /) -> int:
        """Write all data, or discard it after an error. Return its size in bytes in both cases."""
        remaining = memoryview(data).cast("B")
        while remaining and self.error is None:
            try:
                remaining = remaining[super().write(remaining) :]
            except OSError as error:
                self.error = error
        return memoryview(data).nbytes

    def __exit__(self, error_type: type[BaseException] | None, *details: Any) -> None:
        super().__exit__(error_type, *details)
        if self.error and error_type is None:
            raise self.error


@contextmanager
def wrap_read_errors(path: Path | str) -> Iterator[None]:
    """Report read errors with the file's name, and tell a damaged file from a failing disk.

    Raises:
        InputError: The file's content is damaged.
        FlowposeError: The file cannot be read.
    """
    try:
        yield
    except (OSError, RuntimeError, KeyError, ValueError, zipfile.BadZipFile) as error:
        # HDF5 raises the same errors for a failing disk.
        check_readable(path)
        remedy = "delete the file, and run the same command again"
        raise InputError(f"{path}: damaged: {error} ({remedy})") from error


def check_readable(path: Path | str) -> None:
    """Check that a file can be read to its end. A missing file is not an error.

    Raises:
        FlowposeError: The disk fails, or the permission is missing.
    """
    try:
        sha256(path)
    except FileNotFoundError:
        return
    except OSError as error:
        remedy = "check the disk and the permissions"
        raise FlowposeError(f"{path}: cannot be read: {error.strerror} ({remedy})") from error


def measure_free(folder: Path | str) -> int:
    """Measure the free bytes of the disk on which a folder is, or will be."""
    path = Path(folder).resolve()
    return shutil.disk_usage(next(filter(Path.exists, [path, *path.parents]))).free


def format_size(n_bytes: float) -> str:
    """Write a size in MB or GB."""
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"


def read_state(file: Path | str) -> tuple[int, ...]:
    """Read a file's inode, size and dates. A missing file gives an empty tuple.

    An edit changes these numbers, but so does a `chmod` or a tag in the Finder. So equal states
    show that a file is unchanged, and only `hash_file` shows that it has changed.
    """
    if not Path(file).exists():
        return ()
    status = Path(file).stat()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns
