"""What the training loop needs of a network."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.arrays import Flow
from flowpose.flow.disk_cache import DiskCache
from flowpose.flow.tensors import as_array


class ForwardPass(ABC):
    """How a network predicts the flows of a sequence while it is trained.

    Attributes:
        model: The network. All weights that get a gradient are trained.
        dtype: The type in which the loss is computed.
    """

    model: nn.Module
    dtype: type[np.floating]

    def prepare(self, pairs: Iterable[int], cache: DiskCache) -> None:  # noqa: B027
        """Compute what the steps on these pairs share, if anything, before `load` is called."""

    def estimate(self, pairs: Iterable[int]) -> Iterator[Flow]:
        """Run the network on each pair without training it, and yield its flow, px."""
        for t in pairs:
            with torch.no_grad():
                flow = self.predict(t, self.load(t))
            yield as_array(flow)

    @abstractmethod
    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the inputs of pair t for `predict` onto the network's device.

        This runs in a background thread. It should not compute with PyTorch, which would start too
        many threads.
        """

    @abstractmethod
    def predict(self, t: int, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Compute the flow of pair t from the result of `load`, in px and with gradients."""
