"""Writing files completely or not at all, and reading them with checks for damage."""

import hashlib
import io
import os
import shutil
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from errno import EDQUOT, ENOSPC
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError

# If a write fails with fewer free bytes than this, the disk is full.
_ALMOST_NOTHING = 100_000


def sha256(path: Path | str) -> str:
    """SHA-256 of a file's content, or of the names and contents of a folder's files."""
    if Path(path).is_dir():
        # Without the hidden file that Snakemake writes to folders.
        names = sorted(file.name for file in Path(path).glob("[!.]*"))
        listing = "".join(f"{sha256(Path(path) / name)}  {name}\n" for name in names)
        return hashlib.sha256(listing.encode()).hexdigest()
    with Path(path).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


@contextmanager
def atomic_write(path: Path | str) -> Iterator[Path]:
    """A temporary path for a new file or folder, which replaces `path` unless the body fails.

    Raises a FlowposeError if the disk is full.
    """
    path = Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    # Always the same name, so that the next job deletes what a killed one has left.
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
    """Replace a file by a text."""
    with atomic_write(path) as temporary:
        temporary.write_text(text, "utf-8")


def _delete(path: Path) -> None:
    """Delete a file or folder, if there is one."""
    if path.is_dir():
        shutil.rmtree(path, ignore_errors=True)
    else:
        path.unlink(missing_ok=True)


@contextmanager
def wrap_disk_full(path: Path) -> Iterator[None]:
    """Raise a FlowposeError in place of any error that a full disk causes."""
    try:
        yield
    except Exception as error:
        free, code = shutil.disk_usage(path.parent).free, getattr(error, "errno", None)
        # HDF5 and PyTorch raise the same errors for a full disk as for other failures.
        if free < _ALMOST_NOTHING or code in (ENOSPC, EDQUOT):
            what = "your quota is used up" if code == EDQUOT else "the disk is full"
            remedy = "free some space, or set results to a folder on another disk"
            raise FlowposeError(f"{path}: {what}: {remedy}; then run it again") from error
        raise


class FileForHdf5(io.FileIO):
    """A file that raises errors only at the end: HDF5 may crash when a write fails."""

    error: OSError | None = None

    def write(self, data: Any, /) -> int:
        """Write all data, unless an error occurred."""
        left = memoryview(data).cast("B")
        while left and self.error is None:
            try:
                left = left[super().write(left) :]
            except OSError as error:
                self.error = error
        return memoryview(data).nbytes

    def __exit__(self, kind: type[BaseException] | None, *details: Any) -> None:
        super().__exit__(kind, *details)
        if self.error and kind is None:
            raise self.error


@contextmanager
def wrap_read_errors(path: Path | str) -> Iterator[None]:
    """Name the file in errors of reading: an InputError if damaged, else see `check_readable`."""
    try:
        yield
    except (OSError, RuntimeError, KeyError, ValueError, zipfile.BadZipFile) as error:
        # HDF5 raises the same errors for a failing disk.
        check_readable(path)
        raise InputError(
            f"{path}: damaged: {error} (delete it, and run the workflow to make it again)"
        ) from error


def check_readable(path: Path | str) -> None:
    """Raise a FlowposeError if a file exists but cannot be read to its end."""
    try:
        sha256(path)
    except FileNotFoundError:
        return
    except OSError as error:
        raise FlowposeError(
            f"{path}: cannot be read: {error.strerror} (check the disk and the permissions)"
        ) from error
