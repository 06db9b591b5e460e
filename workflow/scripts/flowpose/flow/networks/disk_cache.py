"""The encoded frames that RAFT keeps on disk. They only save time, and may take gigabytes."""

import hashlib
import io
import os
import shutil
import time
import zipfile
import zlib
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

import numpy as np
from filelock import FileLock

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.arrays import Frames

# A full folder is emptied to this fraction of its limit, so that it is rarely listed.
_FRACTION_AFTER_EVICTION = 0.9
# What reading a missing or damaged archive raises.
_UNUSABLE = OSError, EOFError, KeyError, ValueError, RuntimeError, zipfile.BadZipFile, zlib.error


class Cache(NamedTuple):
    """Where RAFT keeps its compiled networks and its encoded frames for later processes.

    Attributes:
        folder: Anybody may delete it at any time.
        code: A digest of the network's code. What other code has computed is never used.
        frames: The sequence whose encoded frames are kept. None keeps none.
    """

    folder: Path
    code: str
    frames: Frames | None = None

    def open_encodings(self, encoders: str) -> "FolderCache | None":
        """Open the encoded frames of the sequence. `encoders` identifies what has encoded them."""
        if self.frames is None:
            return None
        # Two frames tell sequences apart well enough, as each key has the hash of its own frame.
        samples = [self.frames[t] for t in (0, len(self.frames) // 2)]
        group = hash_arrays(f"{self.code} {encoders}", samples)
        return FolderCache(self.folder / "encodings", group)


def hash_arrays(text: str, arrays: Iterable[np.ndarray]) -> str:
    """Hash a text and some arrays with their shapes, as 32 hexadecimal digits."""
    digest = hashlib.sha256(text.encode())
    for array in arrays:
        digest.update(str(array.shape).encode() + array.tobytes())
    return digest.hexdigest()[:32]


class FolderCache:
    """Keeps arrays in a folder that all processes share. Anybody may delete it at any time.

    The folder takes at most `MAX_CACHE_BYTES`, and at most half of the free disk. If it is full,
    the least recently used arrays are deleted. Those of the own group stay: otherwise a long
    sequence would delete each frame before it is needed again. For the same reason, an array stays
    if another process has used it since this object was made.

    Args:
        group: A name for arrays that are used together, such as those of a sequence.
    """

    def __init__(self, folder: Path, group: str) -> None:
        self._folder, self._prefix = folder, f"{group}-"
        self._opened, self._is_full = time.time(), False

    def get(self, key: str, compute: Callable[[], np.ndarray]) -> np.ndarray:
        """Read the array of a key. If it is not there, compute it, and keep it if there is room."""
        # This format has a checksum, so a file that a killed job has left incomplete is not used.
        path = self._folder / f"{self._prefix}{key}.npz"
        with suppress(*_UNUSABLE), path.open("rb") as stream:
            array = np.load(stream)["array"]
            os.utime(path)
            return array
        array = compute()
        if not (self._is_full and self._folder.exists()):
            with suppress(OSError):
                self._write(path, array)
        return array

    def _write(self, path: Path, array: np.ndarray) -> None:
        """Write an array if there is room. One process writes at a time."""
        content = io.BytesIO()
        np.savez(content, array=array)
        self._folder.mkdir(parents=True, exist_ok=True)
        lock = FileLock(self._folder / ".lock", fallback_to_soft=False)
        with ExitStack() as stack:
            # Some file systems have no locks.
            with suppress(OSError):
                stack.enter_context(lock.acquire(poll_interval=0.005))
            self._is_full = not self._reserve(content.getbuffer().nbytes)
            if not self._is_full:
                path.write_bytes(content.getbuffer())

    def _reserve(self, n_bytes: int) -> bool:
        """Make room for a file, and count it. Say whether it fits."""
        # Listing the folder for each file would be slow. This count may be too high, but not low.
        counter = self._folder / ".bytes"
        try:
            used = int(counter.read_text())
        except (OSError, ValueError):
            used = self._shrink(MAX_CACHE_BYTES)
        limit = min(MAX_CACHE_BYTES, (used + shutil.disk_usage(self._folder).free) / 2)
        if used + n_bytes > limit:
            used = self._shrink(_FRACTION_AFTER_EVICTION * limit - n_bytes)
        fits = used + n_bytes <= limit
        counter.write_text(str(used + n_bytes if fits else used))
        return fits

    def _shrink(self, target_bytes: float) -> int:
        """Delete old files until the folder has this size, if possible. Return its size, bytes."""
        files = {path: path.stat() for path in self._folder.glob("*.npz")}
        used = sum(status.st_size for status in files.values())
        for path, status in sorted(files.items(), key=lambda item: item[1].st_mtime):
            if used <= target_bytes or status.st_mtime >= self._opened:
                break
            if not path.name.startswith(self._prefix):
                path.unlink(missing_ok=True)
                used -= status.st_size
        return used
