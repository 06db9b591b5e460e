"""Write files atomically, and give clear errors for full disks and damaged files.

An atomic write goes to a temporary file that is renamed on success. A crashed or killed job
therefore never leaves a half-written result that a later run could take for a complete one.
"""

import io
import os
import shutil
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from errno import EACCES, EAGAIN, EDQUOT, EIO, EMFILE, ENOLCK, ENOMEM, ENOSPC, ESTALE
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError, check

# If a write fails with fewer free bytes than this, the disk is full.
_MIN_FREE_BYTES = 100_000
# A lock, or a passing failure of the machine, says nothing about a file's content.
_NOT_DAMAGE = EACCES, EAGAIN, EIO, EMFILE, ENOLCK, ENOMEM, ESTALE


@contextmanager
def atomic_write(path: Path | str) -> Iterator[Path]:
    """Provide a temporary path whose content replaces a file or folder only if writing succeeds.

    Use this as a context manager, so that a failure never leaves a half-written result.

    Args:
        path: The final location of the file or folder. Missing parent folders are created.

    Yields:
        A temporary path to write to. It is renamed to `path` if the `with` block succeeds, and
        deleted otherwise.

    Raises:
        FlowposeError: The disk is full, or another program has the file open on Windows.
    """
    check_closed(path := Path(path))
    path.parent.mkdir(parents=True, exist_ok=True)
    # The name is fixed, so that the next job deletes whatever a killed job has left behind.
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
    """Write a text file in UTF-8, so that it appears either completely or not at all.

    Args:
        path: The file to create or replace. Missing parent folders are created.
        text: The content. Line endings are written unchanged, also on Windows.

    Raises:
        FlowposeError: The disk is full.
    """
    with atomic_write(path) as temporary:
        temporary.write_bytes(text.encode())


def check_closed(path: Path) -> None:
    """Check that a file is not open in another program that would prevent replacing or deleting it.

    On Windows, programs such as Excel and video players lock a file while they show it.

    Args:
        path: The file that is about to be replaced or deleted. It need not exist.

    Raises:
        InputError: The file is open in another program.
    """
    try:
        # This changes nothing, but Windows refuses it whenever it would refuse a deletion.
        path.rename(path)
    except OSError as error:
        problem = "flowpose must replace this file, but another program, such as Excel, has it open"
        remedy = "close the file, and run the same command again"
        check(not isinstance(error, PermissionError), path, problem, remedy)


def check_no_files(folder: Path) -> None:
    """Check that a path for a new output folder does not exist yet, or is an empty folder.

    Raises:
        InputError: The path is a file or a folder with content, which would be overwritten.
    """
    is_free = not folder.exists() or (folder.is_dir() and not any(folder.iterdir()))
    check(is_free, folder, "this path exists already", "delete it, or name a new folder")


def _delete(path: Path) -> None:
    """Delete a file, or a folder with all its content. A path that does not exist is ignored."""
    if path.is_dir():
        shutil.rmtree(path, ignore_errors=True)
    else:
        path.unlink(missing_ok=True)


@contextmanager
def wrap_disk_full(path: Path) -> Iterator[None]:
    """Convert an error in a `with` block into a clear "disk full" error if that is its cause.

    All other errors pass through unchanged.

    Args:
        path: The file that the block writes. The free space of its disk is measured after an error.

    Raises:
        FlowposeError: The block failed, and the disk is full or the user's quota is used up.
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
    """A binary file that postpones write errors until the end of its `with` block.

    HDF5 files are written through this class, because a failing write (for example on a full disk)
    can crash the HDF5 library.

    Attributes:
        error: The first write error, or None if all writes have succeeded.
    """

    error: OSError | None = None

    def write(self, data: Any, /) -> int:
        """Write bytes to the file, and store any error in `error` instead of raising it.

        Args:
            data: A bytes-like object. After the first error, all further data is discarded.

        Returns:
            The size of `data` in bytes, even if it could not be written.
        """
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
    """Convert errors from reading a result file in a `with` block into messages that name the file.

    After an error, the file is read once more as plain bytes, to distinguish damaged content from a
    failing disk.

    Args:
        path: The file that the block reads.

    Raises:
        InputError: The file is missing, or its content is damaged.
        FlowposeError: The file cannot be read, because of the disk, a permission or a lock.
    """
    try:
        yield
    except (OSError, RuntimeError, KeyError, ValueError, zipfile.BadZipFile) as error:
        check(not isinstance(error, FileNotFoundError), path, "no such file")
        # HDF5 raises the same errors for a failing disk as for damaged content, so test the disk.
        check_readable(path)
        if (code := getattr(error, "errno", None)) in _NOT_DAMAGE:
            remedy = "close any program that writes the file, check the disk, and try again"
            raise FlowposeError(
                f"{path}: cannot be read: {os.strerror(code)} ({remedy})"
            ) from error
        remedy = "delete the file, and run the same command again"
        raise InputError(f"{path}: damaged: {error} ({remedy})") from error


def check_readable(path: Path | str) -> None:
    """Check that the operating system can read a file from start to end.

    Callers use this after a parser has failed, to distinguish a disk failure from damaged content.

    Args:
        path: The file to read. A missing file is not an error.

    Raises:
        FlowposeError: The file cannot be read, because of a disk failure or a missing permission.
    """
    try:
        with Path(path).open("rb") as stream:
            while stream.read(2**20):
                pass
    except FileNotFoundError:
        return
    except OSError as error:
        remedy = "check the disk and the permissions"
        raise FlowposeError(f"{path}: cannot be read: {error.strerror} ({remedy})") from error


def measure_free(folder: Path | str) -> int:
    """Return the free space in bytes on the disk that holds a folder, which need not exist yet."""
    path = Path(folder).resolve()
    return shutil.disk_usage(next(filter(Path.exists, [path, *path.parents]))).free


def format_size(n_bytes: float) -> str:
    """Format a number of bytes for a message, such as "250 MB" or "1.5 GB"."""
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"
