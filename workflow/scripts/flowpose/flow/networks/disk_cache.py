"""A disk cache for the outputs of RAFT's encoders, shared between processes.

The encoders of RAFT turn each video frame into feature maps. The same feature maps are needed for
the first flow estimate, and again for each finetuning that keeps the encoders frozen. So they are
stored and reused. The cache only saves time, and never changes a result. It may take gigabytes, and
may be deleted at any time.
"""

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

# A full folder is shrunk to this fraction of its limit, so that the slow eviction is rarely needed.
_FRACTION_AFTER_EVICTION = 0.9
# The exceptions that reading a missing or damaged npz file can raise.
_UNUSABLE = OSError, EOFError, KeyError, ValueError, RuntimeError, zipfile.BadZipFile, zlib.error


class Cache(NamedTuple):
    """The location of the disk cache that speeds up RAFT.

    The cache holds int8-quantised copies of the network, and the feature maps that its encoders
    have computed for video frames.

    Attributes:
        folder: The root folder of the cache. Deleting it is safe at any time.
        code: A hash of the network's source code. It is part of the cache keys, so a change of the
            code invalidates the entries.
        frames: The video frames whose feature maps are cached. None disables the caching of feature
            maps.
    """

    folder: Path
    code: str
    frames: Frames | None = None

    def open_encodings(self, encoders: str) -> "FolderCache | None":
        """Open the disk cache for the feature maps that RAFT's encoders compute from `self.frames`.

        Args:
            encoders: An identifier of the encoders, such as a hash of their weights and their
                precision. It is part of the cache key, so different encoders never share entries.

        Returns:
            The cache. None if `self.frames` is None, which disables the caching of feature maps.
        """
        if self.frames is None:
            return None
        # Two frames tell sequences apart well enough, as each key has the hash of its own frame.
        samples = [self.frames[t] for t in (0, len(self.frames) // 2)]
        group = hash_arrays(f"{self.code} {encoders}", samples)
        return FolderCache(self.folder / "encodings", group)


def hash_arrays(text: str, arrays: Iterable[np.ndarray]) -> str:
    """Hash a text together with the shapes and values of some arrays, to make a cache key.

    Args:
        text: Any text that should distinguish the key, such as the kind of the cached result.
        arrays: The arrays to include. There may be none.

    Returns:
        The first 32 hexadecimal digits of the SHA-256.
    """
    digest = hashlib.sha256(text.encode())
    for array in arrays:
        digest.update(str(array.shape).encode() + array.tobytes())
    return digest.hexdigest()[:32]


class FolderCache:
    """A size-limited cache of NumPy arrays in a folder that several processes share.

    The size limit is `MAX_CACHE_BYTES` or half of the available disk space, whichever is smaller.
    When the cache is full, the least recently used arrays are deleted. Deleting the whole folder is
    safe at any time.

    Two kinds of array are never deleted by this object: those of its own `group`, and those used
    since the object was created. Without this rule, a video too long for the cache would have each
    of its frames deleted just before the frame is needed again.

    Args:
        folder: The folder of the cache. It is created when the first array is stored.
        group: A name for arrays that are used together, such as the encoded frames of one sequence.
    """

    def __init__(self, folder: Path, group: str) -> None:
        self._folder, self._prefix = folder, f"{group}-"
        self._opened, self._is_full = time.time(), False

    def get(self, key: str, compute: Callable[[], np.ndarray]) -> np.ndarray:
        """Return the cached array for a key, or compute it and cache it if there is room.

        A damaged cache file is treated as missing, and a failure to write is ignored.

        Args:
            key: The name of the array. It becomes part of the cache file's name.
            compute: A function that computes the array if it is not in the cache.

        Returns:
            The cached or the newly computed array.
        """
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
        """Store an array in the cache if there is room, under a lock shared by all processes."""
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
        """Try to make room for a new file of `n_bytes` in the cache, and return whether it fits.

        Old cache files are deleted if necessary. If the new file fits, `n_bytes` is added to the
        counter that tracks the cache's total size.
        """
        # Listing the folder each time would be slow, so its size is stored in a file. The stored
        # size may be too high, but is never too low.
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
        """Delete the least recently used cache files until the folder has at most `target_bytes`.

        Files that are probably still needed are never deleted: those with this object's file name
        prefix, and those used since this object was created. So the folder may stay above the
        target.

        Returns:
            The remaining size of the cache in bytes.
        """
        files = {path: path.stat() for path in self._folder.glob("*.npz")}
        used = sum(status.st_size for status in files.values())
        for path, status in sorted(files.items(), key=lambda item: item[1].st_mtime):
            if used <= target_bytes or status.st_mtime >= self._opened:
                break
            if not path.name.startswith(self._prefix):
                path.unlink(missing_ok=True)
                used -= status.st_size
        return used
