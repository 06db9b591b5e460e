"""RAFT's inference in 8-bit integers, with OpenVINO on a CPU. This module needs no PyTorch."""

import importlib
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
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
    """Import OpenVINO with its telemetry disabled, which would otherwise report each import.

    If the user's program has already imported OpenVINO, its telemetry setting is left as it is.

    Returns:
        The module `openvino`.

    Raises:
        ImportError: OpenVINO is not installed.
    """
    # A None in sys.modules makes the import fail. OpenVINO then uses a stub that does nothing.
    loaded = sys.modules.get(_TELEMETRY)
    sys.modules[_TELEMETRY] = None  # type: ignore[assignment]
    try:
        return importlib.import_module("openvino")
    finally:
        del sys.modules[_TELEMETRY]
        if loaded is not None:
            sys.modules[_TELEMETRY] = loaded


@cache
def _get_core() -> Any:
    """Get OpenVINO's runtime object, of which a process should have only one.

    With one for each estimator, OpenVINO 2026.5 has crashed the process. The object is created on
    first use, so that a job whose outputs are all in the disk cache does not import OpenVINO.
    """
    return import_openvino().Core()


class OpenVinoEstimator(RaftEstimator):
    """An optical flow estimator that runs RAFT in 8-bit integers with OpenVINO on a CPU.

    Args:
        raft: The quantised network. The quantisation must have succeeded.
        iterations: The maximum number of iterations of RAFT when there is no initial flow to start
            from.
        threads: The number of CPU threads.
        cache: A disk cache for the outputs of RAFT's encoders, so that a later finetuning on the
            same frames can reuse them. None turns the caching off.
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
        """Encode a frame with one of RAFT's int8 encoders, or read the result from the disk cache.

        Args:
            kind: The encoder to run, "features" or "context".
            frame: A padded 8-bit RGB frame, shape (1, h, w, 3).

        Returns:
            A list with one float32 feature map of shape (1, channels, h / 8, w / 8). The values are
            rounded to float16, whether they come from the cache or not.
        """

        def encode() -> np.ndarray:
            # float16 halves the size of the cache, and is still much more precise than int8.
            return self._call(f"encode_{kind}", frame)[0].astype(np.float16)

        encoded = self._folder.get(hash_arrays(kind, [frame]), encode) if self._folder else encode()
        return [encoded.astype(np.float32)]

    def _call(self, name: str, *inputs: np.ndarray) -> Sequence[np.ndarray]:
        """Run the sub-network of RAFT called `name` in OpenVINO, and return its outputs.

        The sub-network is compiled on the first call for each set of input shapes. Each thread has
        its own inference request, so several threads may call this method at once.
        """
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
        """Compile an OpenVINO model for fixed input shapes, which makes it run faster."""
        network = _get_core().read_model(model.graph, model.weights)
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
        return _get_core().compile_model(network, "CPU", options)

    @contextmanager
    def _share_threads(self, area_px: int) -> Iterator[int]:
        """Decide how many image pairs to process in parallel, and yield this number.

        The number depends on the available CPU threads and on `area_px`, the pixel count of an
        image. It is also stored, to set the number of OpenVINO's inference streams when a network
        is compiled.
        """
        self._n_pairs = count_parallel_pairs(self.threads, area_px)
        yield self._n_pairs
