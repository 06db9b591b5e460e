"""Repeat a computation on a GPU as a CUDA graph, so that the GPU never waits for Python."""

from collections.abc import Callable
from functools import cache

import torch
from torch import Tensor


class CudaGraph:
    """A recording of the kernels that a function starts, which is replayed for other inputs.

    The function must have run once on the stream `get_stream`, so that all libraries have chosen
    their kernels. Recording it computes nothing. A replay runs none of its Python code, and
    overwrites the same memory each time, such as that of the weights' gradients. That memory stays
    taken as long as this object, or one of those gradients, exists.

    Args:
        function: Maps tensors to a tensor, without waiting for the GPU.
        examples: Inputs on the GPU, with the shapes and types of all later inputs.
    """

    def __init__(self, function: Callable[..., Tensor], *examples: Tensor) -> None:
        self._inputs, self._graph = [each.clone() for each in examples], torch.cuda.CUDAGraph()
        stream = get_stream(examples[0].device)
        # Other threads go on uploading frames.
        with torch.cuda.graph(self._graph, stream=stream, capture_error_mode="thread_local"):
            self._output = function(*self._inputs)

    def __call__(self, *inputs: Tensor) -> Tensor:
        """Compute the function's result for new inputs."""
        for recorded, given in zip(self._inputs, inputs, strict=True):
            recorded.copy_(given)
        self._graph.replay()
        return self._output.clone()


@cache
def get_stream(device: torch.device) -> torch.cuda.Stream:
    """Return the stream on which a GPU's graphs are recorded. cuBLAS keeps memory for each one."""
    return torch.cuda.Stream(device)


def warm_up(function: Callable[..., Tensor], *inputs: Tensor) -> None:
    """Run a function once on the stream on which it will be recorded, and wait for it."""
    torch.cuda.synchronize()
    with torch.cuda.stream(get_stream(inputs[0].device)):
        function(*inputs)
    torch.cuda.synchronize()
