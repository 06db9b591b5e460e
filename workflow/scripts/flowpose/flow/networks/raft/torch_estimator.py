"""RAFT's inference with PyTorch as the backend, on a CPU or a GPU, in 32 or 16 bits."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from typing import Any

import numpy as np
import torch
from torch import Tensor

from flowpose._utils.memory import count_parallel_pairs
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.raft.encoders import Encoders
from flowpose.flow.networks.raft.estimator import Part, RaftEstimator, RaftParts
from flowpose.flow.networks.raft.parts import split_raft
from flowpose.flow.networks.tensors import upload


class TorchEstimator(RaftEstimator):
    """An optical flow estimator that runs RAFT in PyTorch.

    Args:
        raft: The RAFT network in evaluation mode, with its number of iterations and its precision.
        threads: The number of CPU threads.
        encoders: A replacement for RAFT's feature and context encoders, such as a version quantised
            to int8. None uses RAFT's own encoders.

    Attributes:
        modules: RAFT, split into six PyTorch modules. They are exposed so that they can be
            quantised to int8.
    """

    def __init__(self, raft: Network, threads: int = 1, encoders: Encoders | None = None) -> None:
        assert raft.iterations is not None
        self.precision, self.device = raft.precision, raft.device
        with torch.no_grad():
            self.modules = modules = split_raft(raft.model)
        self._device = next(raft.model.parameters()).device
        encoders = encoders or Encoders(raft)
        upsample = self._wrap(modules.upsample, raft.autocast)
        parts = RaftParts(
            # 16 bits are too coarse for the correlation.
            self._wrap(lambda frame: [encoders.encode("features", frame).float()], nullcontext),
            self._wrap(lambda frame: [encoders.encode("context", frame)], nullcontext),
            self._wrap(modules.prepare, raft.autocast),
            self._wrap(modules.correlate, nullcontext),
            self._wrap(modules.update, raft.autocast),
            lambda *inputs: [flow.cpu().numpy() for flow in upsample(*inputs)],
        )
        super().__init__(parts, raft.iterations, threads)

    def _wrap(self, module: Part, autocast: Callable[[], AbstractContextManager[Any]]) -> Part:
        """Wrap a sub-network of RAFT so that it accepts NumPy arrays and runs without gradients.

        Arrays are copied to the network's device. Each call runs inside the context manager that
        `autocast` returns, which sets the precision.
        """

        @torch.no_grad()
        def call(*inputs: np.ndarray | Tensor) -> Any:
            tensors = [x if torch.is_tensor(x) else upload(x, self._device) for x in inputs]
            with autocast():
                return module(*tensors)

        return call

    @contextmanager
    def _share_threads(self, area_px: int) -> Iterator[int]:
        """Decide how many image pairs to process in parallel, and yield that number.

        `area_px` is the pixel count of one image. On a GPU, or for large images, the number is 1.
        For small images on a CPU, it is the number of threads, and PyTorch is then set to
        single-threaded inside the `with` block. This setting affects the whole process, so two such
        blocks must not overlap.
        """
        n_pairs = count_parallel_pairs(self.threads, area_px) if self._device.type == "cpu" else 1
        with ExitStack() as stack:
            if n_pairs > 1:
                stack.callback(torch.set_num_threads, torch.get_num_threads())
                torch.set_num_threads(1)
            yield n_pairs
