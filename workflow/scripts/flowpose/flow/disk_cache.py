"""A temporary file for the arrays of a finetuning, which may take gigabytes."""

import tempfile
from collections.abc import Hashable
from pathlib import Path
from typing import Self

import numpy as np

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

    def __contains__(self, key: Hashable) -> bool:
        return key in self._offsets

    def __len__(self) -> int:
        return len(self._offsets)

    def __getitem__(self, key: Hashable) -> np.ndarray:
        self._file.seek(self._offsets[key])
        return np.load(self._file)
