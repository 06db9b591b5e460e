"""The interface through which the finetuning loop runs a flow network on a sequence.

Each kind of network subclasses `ForwardPass`, so that one training loop serves them all.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow
from flowpose.flow.networks.tensors import as_array


class ForwardPass(ABC):
    """The base class for running a flow network on the frame pairs of a sequence during training.

    Loading is separate from predicting, so that the next pair can be loaded in a background thread.

    Attributes:
        model: The PyTorch module. All of its weights that get a gradient are trained.
        dtype: The floating-point type in which the training loss is computed.
        recompute: Whether `predict` saves memory by gradient checkpointing. It may be switched on
            between two steps. None if the network has no gradient checkpointing.
        is_float16: Whether the layers run in float16, whose gradients need a scaled loss.
    """

    model: nn.Module
    dtype: type[np.floating]
    recompute: bool | None = None
    is_float16 = False

    def estimate(self, pairs: Sequence[int]) -> Iterator[Flow]:
        """Estimate the optical flow of frame pairs without computing gradients.

        Args:
            pairs: The index of the first frame of each pair.

        Yields:
            The flow of each pair in pixels, shape (H, W, 2).
        """
        predict = self.accelerate(self.predict, len(pairs), trains=False)
        for inputs in self.prefetch(self.load, pairs):
            with torch.no_grad():
                flow = predict(inputs)
            yield as_array(flow)

    def prefetch(self, load: Callable[[int], Any], indices: Sequence[int]) -> Iterator[Any]:
        """Call `load` for each index in the background, and yield the results in order."""
        # A GPU may finish a pair faster than a single thread can load the next one.
        on_cpu = all(weights.is_cpu for weights in self.model.parameters())
        return prefetch_map(load, indices, threads=1 if on_cpu else torch.get_num_threads())

    def accelerate(
        self, function: Callable[..., Tensor], n_calls: int, *, trains: bool
    ) -> Callable[..., Tensor]:
        """Prepare a function that calls `predict` for many calls. This base class does nothing.

        Args:
            function: Takes the inputs for `predict` and any further tensors, and returns a tensor.
                It may replace the weights' gradients, but must change nothing else.
            n_calls: The number of calls to come.
            trains: Whether the function computes gradients.

        Returns:
            A function with the same results.
        """
        return function

    def load_step(self, t: int, target: Flow) -> tuple[Any, Float[np.ndarray, "_ _ 2"]]:
        """Load one frame pair for training, and crop the target flow to match the prediction.

        A subclass may train on only a part of the frame. This base implementation uses the whole
        frame.

        Args:
            t: The index of the first frame of the pair.
            target: The flow that the network should learn, for the whole frame, in pixels, shape
                (H, W, 2).

        Returns:
            The inputs for the method `predict`, and the part of `target` that the predicted flow
            will cover.
        """
        return self.load(t), target

    @abstractmethod
    def load(self, t: int) -> Any:
        """Load the network's inputs for the frames `t` and `t + 1` onto its device.

        The result is passed to `predict`. This method runs in a background thread, so it should not
        compute with PyTorch, which would start too many threads.
        """

    @abstractmethod
    def predict(self, inputs: Any) -> Float[Tensor, "1 2 H W"]:
        """Run the flow network on one frame pair, and return the flow in pixels, with gradients.

        `inputs` is the frame pair as the method `load` or `load_step` has prepared it.
        """
