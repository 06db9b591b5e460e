"""RAFT's exact forward pass on a GPU: faster layers, CUDA graphs, and compiled kernels.

The pass itself is `training.predict_flow`, as on a CPU. docs/explanations/gpu.md has the gains.
"""

import logging
import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

import torch
from torch import Tensor

from flowpose.arrays import Frames
from flowpose.errors import describe_full_gpu
from flowpose.flow.networks.cuda_graph import CudaGraph, warm_up
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.raft.gpu_layers import adapt_to_gpu
from flowpose.flow.networks.raft.training import ExactPass
from flowpose.flow.networks.tensors import preserve_buffers

# Recording a graph takes as long as a few plain calls.
MIN_CALLS_TO_RECORD = 10
# Compiling takes a minute, which so many steps times megapixels repay. Flows alone never do.
MIN_WORK_TO_COMPILE = 1500

_log = logging.getLogger(__name__)


class GpuPass(ExactPass):
    """The exact pass of a RAFT that is on a GPU. The arguments are those of `ExactPass`."""

    def __init__(self, raft: Network, frames: Frames, memory_mb: float | None = None) -> None:
        super().__init__(raft, frames, memory_mb)
        self._layers = adapt_to_gpu(self.model)

    def accelerate(
        self, function: Callable[..., Tensor], n_calls: int, *, trains: bool
    ) -> Callable[..., Tensor]:
        """Record `function` as a CUDA graph at its first call, if `n_calls` repay that."""
        # A graph cannot give back memory between its kernels, so it needs more.
        if n_calls < MIN_CALLS_TO_RECORD or self.recompute:
            return function
        compiles = trains and n_calls * math.prod(self._shape) / 1e6 >= MIN_WORK_TO_COMPILE
        graph: CudaGraph | None = None

        def call_with_tensors(frame: Tensor, next_frame: Tensor, *others: Tensor) -> Tensor:
            return function((frame, next_frame), *others)

        def replay(inputs: tuple[Tensor, ...], *others: Tensor) -> Tensor:
            nonlocal graph
            graph = graph or self._record(call_with_tensors, (*inputs, *others), compiles)
            return graph(*inputs, *others)

        return replay

    def _record(
        self, function: Callable[..., Tensor], examples: tuple[Tensor, ...], compiles: bool
    ) -> CudaGraph:
        """Record a function that calls `predict`. The network stays as it is."""
        if compiles:
            _log.info("compiling RAFT for this GPU")
            try:
                with self._compile():
                    return self._record(function, examples, compiles=False)
            except Exception as error:
                if describe_full_gpu(error):
                    raise
                reason = str(error).strip().partition("\n")[0]
                _log.warning("the training is slower, because compiling has failed: %s", reason)
        with preserve_buffers(self.model):
            warm_up(function, *examples)
        return CudaGraph(function, *examples)

    @contextmanager
    def _compile(self) -> Iterator[None]:
        """Within a `with` block, compile RAFT's parts, and let cuDNN time its algorithms."""
        cudnn = torch.backends.cudnn
        before = self._compiler, cudnn.benchmark, cudnn.deterministic
        self._compiler = partial(torch.compile, dynamic=False)
        # The gradient of the lookup is summed in any order, so no training repeats exactly anyway.
        cudnn.benchmark, cudnn.deterministic = True, False
        try:
            yield
        finally:
            self._compiler, cudnn.benchmark, cudnn.deterministic = before
