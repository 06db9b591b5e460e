"""RAFT's inference in int8, with OpenVINO on a CPU. It needs no PyTorch."""

import importlib
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property, partial
from typing import Any

import numpy as np

from flowpose._utils.memory import count_parallel_pairs
from flowpose.flow.networks.disk_cache import Cache, hash_arrays
from flowpose.flow.networks.int8.compiled import Int8Raft, OpenVinoModel
from flowpose.flow.networks.raft.estimator import RaftEstimator, RaftParts

_TELEMETRY = "openvino_telemetry"
# OpenVINO allocates two more buffers for an input of a fixed shape. That is too much for the
# pyramid of a large image, so its number of maps stays open (-1).
_MAX_FIXED_MAPS = 4096


def import_openvino() -> Any:
    """Import OpenVINO without its telemetry, which would report each import to its makers.

    If the user's own program has imported OpenVINO before, its choice about the telemetry stays.

    Raises:
        ImportError: It is not installed.
    """
    # The import of a module that is None fails. Then OpenVINO uses a stub that does nothing.
    loaded = sys.modules.get(_TELEMETRY)
    sys.modules[_TELEMETRY] = None  # type: ignore[assignment]
    try:
        return importlib.import_module("openvino")
    finally:
        del sys.modules[_TELEMETRY]
        if loaded is not None:
            sys.modules[_TELEMETRY] = loaded


class OpenVinoEstimator(RaftEstimator):
    """RAFT in OpenVINO.

    Args:
        raft: The result of `compile_raft`, which has its networks.
        iterations: The most recurrent iterations for a flow that starts from zero.
        cache: Where the encoded frames are kept for the finetunings.
    """

    precision = "int8"

    def __init__(
        self, raft: Int8Raft, iterations: int, threads: int = 1, cache: Cache | None = None
    ) -> None:
        parts = RaftParts(
            partial(self.encode_once, "features"),
            partial(self.encode_once, "context"),
            *(partial(self._call, name) for name in RaftParts._fields[2:]),
        )
        super().__init__(parts, iterations, threads)
        self._models = raft.parts
        self._folder = cache.open_encodings(f"{raft.encoders} int8") if cache else None
        self._compiled: dict[object, Any] = {}
        self._lock, self._thread = threading.Lock(), threading.local()
        self._n_pairs = 1

    def encode_once(self, kind: str, frame: np.ndarray) -> Sequence[np.ndarray]:
        """Get the "features" or the "context" of a padded frame: from the cache, if possible."""

        def encode() -> np.ndarray:
            # That halves the cache, and is much finer than int8.
            return self._call(f"encode_{kind}", frame)[0].astype(np.float16)

        encoded = self._folder.get(hash_arrays(kind, [frame]), encode) if self._folder else encode()
        return [encoded.astype(np.float32)]

    @cached_property
    def _core(self) -> Any:
        """A job that finds all its frames in the cache does not import OpenVINO."""
        return import_openvino().Core()

    def _call(self, name: str, *inputs: np.ndarray) -> Sequence[np.ndarray]:
        """Run a network, with a request that this thread keeps for it."""
        shapes = tuple(array.shape for array in inputs)
        key, requests = (name, shapes), vars(self._thread).setdefault("requests", {})
        # The pyramid is too large to copy. It is not needed after the thread's next call.
        options = {"share_inputs": True, "share_outputs": name == "correlate"}
        if key in requests:
            return requests[key].infer(inputs, **options).to_tuple()
        # The first call stays within the lock. Without that, a job has hung in OpenVINO 2026.5.
        with self._lock:
            if key not in self._compiled:
                self._compiled[key] = self._specialise(self._models[name], shapes)
            requests[key] = self._compiled[key].create_infer_request()
            return requests[key].infer(inputs, **options).to_tuple()

    def _specialise(self, model: OpenVinoModel, shapes: Sequence[tuple[int, ...]]) -> Any:
        """Generate the machine code for inputs of fixed shapes, which is faster than for any."""
        network = self._core.read_model(model.graph, model.weights)
        sizes = [[count if count <= _MAX_FIXED_MAPS else -1, *others] for count, *others in shapes]
        network.reshape(dict(enumerate(sizes)))
        options = {
            "INFERENCE_NUM_THREADS": self.threads,
            "NUM_STREAMS": self._n_pairs,
            # For the layers that are not in int8. Some CPUs would get 16 bits, too few for a flow.
            "INFERENCE_PRECISION_HINT": "f32",
            # Otherwise all jobs on a machine would choose the same cores.
            "ENABLE_CPU_PINNING": False,
        }
        return self._core.compile_model(network, "CPU", options)

    @contextmanager
    def _share_threads(self, area_px: int) -> Iterator[int]:
        """Each pair gets one of OpenVINO's streams."""
        self._n_pairs = count_parallel_pairs(self.threads, area_px)
        yield self._n_pairs
