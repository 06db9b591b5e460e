"""A temporary file for the flows that an export has computed, so that no export repeats them."""

import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from itertools import groupby
from tempfile import TemporaryFile, gettempdir
from typing import IO, Any

import numpy as np

from flowpose.arrays import Flow
from flowpose.io.storage.atomic import measure_free
from flowpose.types.flow import FlowResult

# A function `(pairs, backward)` that yields the forward and, if asked, the backward flow of each
# pair of frames.
Compute = Callable[[range, bool], Iterator[list[FlowResult]]]


class KeptFlows:
    """A function that computes flows, wrapped so that it skips the flows that were kept.

    The flows are kept without loss, in a file that is deleted with this object. The file never
    takes more than half of the disk's free space. Further flows are computed each time.

    Args:
        compute: The function that computes the flows.
    """

    def __init__(self, compute: Compute) -> None:
        self._compute, self._lock = compute, threading.Lock()
        self._file: IO[bytes] | None = None
        # For each pair, the start, the length and the shape of its flow in each kept direction.
        self._places: dict[int, list[tuple[int, int, tuple[int, ...]]]] = {}

    def __call__(self, pairs: range, backward: bool) -> Iterator[list[FlowResult]]:
        """Yield the flows of some pairs, and keep no new one."""
        return self._read(pairs, backward, keeps=False)

    def keep(self, pairs: range, backward: bool) -> Iterator[list[FlowResult]]:
        """Yield the flows of some pairs, and keep those that are computed."""
        return self._read(pairs, backward, keeps=True)

    def _read(self, pairs: range, backward: bool, *, keeps: bool) -> Iterator[list[FlowResult]]:
        """Yield the kept flows from the file, and compute each run of other pairs in one pass."""
        n_directions = 1 + backward
        states = [len(self._places.get(t, ())) >= n_directions for t in pairs]
        for is_kept, states_of_run in groupby(states):
            length = len(list(states_of_run))
            run, pairs = pairs[:length], pairs[length:]
            if is_kept:
                for t in run:
                    yield [FlowResult(self._load(*at)) for at in self._places[t][:n_directions]]
                continue
            computed: Any = self._compute(run, backward)
            with closing(computed):
                for t, results in zip(run, computed, strict=True):
                    # A full or read-only temporary folder costs only time.
                    with suppress(OSError):
                        if keeps:
                            self._store(t, [result.flow for result in results])
                    yield results

    def _store(self, t: int, flows: list[Flow]) -> None:
        """Append the compressed flows of one pair to the file, if there is room."""
        # Imported here, so that other callers start faster.
        from isal import isal_zlib

        with self._lock:
            if self._file is None:
                self._file = TemporaryFile(prefix="flowpose-")  # noqa: SIM115
                weakref.finalize(self, _close, self._file)
            if self._file.seek(0, 2) >= measure_free(gettempdir()):
                return
            places = []
            for flow in flows:
                # The same byte of all numbers in a row compresses far better.
                planes = np.ascontiguousarray(flow, np.float32).view(np.uint8).reshape(-1, 4).T
                start, content = self._file.tell(), isal_zlib.compress(planes.tobytes())
                places.append((start, self._file.write(content), flow.shape))
            self._file.flush()
            self._places[t] = places

    def _load(self, start: int, length: int, shape: tuple[int, ...]) -> Flow:
        """Read one flow from the file."""
        from isal import isal_zlib

        assert self._file is not None
        with self._lock:
            self._file.seek(start)
            content = self._file.read(length)
        planes = np.frombuffer(isal_zlib.decompress(content), np.uint8).reshape(4, -1)
        return planes.T.copy().view(np.float32).reshape(shape)


def _close(file: IO[bytes]) -> None:
    """Close a temporary file, which deletes it, even if a full disk refuses its last bytes."""
    with suppress(OSError):
        file.close()
