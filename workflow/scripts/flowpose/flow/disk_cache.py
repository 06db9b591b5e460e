"""Temporary files for the arrays of a finetuning, which may take gigabytes."""

import shutil
import tempfile
import threading
import zipfile
from collections.abc import Callable, Hashable
from contextlib import suppress
from pathlib import Path
from typing import Self

import numpy as np

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.arrays import File
from flowpose.storage.atomic import wrap_disk_full


class DiskCache:
    """Keeps arrays on disk like a dictionary, within a `with`. Even a killed job leaves no file.

    Args:
        beside: The temporary file is in the folder of this file. None is the system's folder.
    """

    def __init__(self, beside: File | None = None) -> None:
        self._path = Path(beside or Path(tempfile.gettempdir(), "arrays"))
        self._offsets: dict[Hashable, int] = {}
        # Several threads may read, and the file has only one position.
        self._lock = threading.Lock()

    def __enter__(self) -> Self:
        # Without a buffer, a full disk is noticed where an array is written.
        self._file = tempfile.TemporaryFile(dir=self._path.parent, buffering=0)
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()

    def __setitem__(self, key: Hashable, array: np.ndarray) -> None:
        with wrap_disk_full(self._path):
            self._offsets[key] = self._file.seek(0, 2)
            np.save(self._file, array)

    def __len__(self) -> int:
        return len(self._offsets)

    def __getitem__(self, key: Hashable) -> np.ndarray:
        with self._lock:
            self._file.seek(self._offsets[key])
            return np.load(self._file)


class FolderCache:
    """Keeps arrays in a folder, for this process and for later ones.

    Anybody may delete the folder at any time. It takes at most `MAX_CACHE_BYTES`, and at most half
    of the free disk.
    """

    def __init__(self, folder: Path) -> None:
        self._folder, self._free_bytes = folder, 0.0
        with suppress(OSError):
            folder.mkdir(parents=True, exist_ok=True)
            used_bytes = sum(path.stat().st_size for path in folder.iterdir())
            available_bytes = used_bytes + shutil.disk_usage(folder).free
            self._free_bytes = min(MAX_CACHE_BYTES, available_bytes / 2) - used_bytes

    def get(self, key: str, compute: Callable[[], np.ndarray]) -> np.ndarray:
        """Read the array of a key. If it is not there, compute it, and keep it if there is room."""
        # This format has a checksum, so a file that a killed job has left incomplete is not used.
        path = self._folder / f"{key}.npz"
        unusable = OSError, EOFError, KeyError, ValueError, zipfile.BadZipFile
        with suppress(*unusable), path.open("rb") as stream:
            return np.load(stream)["array"]
        array = compute()
        if array.nbytes <= self._free_bytes:
            self._free_bytes -= array.nbytes
            with suppress(OSError):
                np.savez(path, array=array)
        return array
