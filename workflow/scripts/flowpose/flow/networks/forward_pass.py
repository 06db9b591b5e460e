"""What the training loop needs of a network."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.arrays import Flow
from flowpose.flow.networks.tensors import as_array


class ForwardPass(ABC):
    """How a network predicts the flows of a sequence while it is trained.

    Attributes:
        model: The network. All weights that get a gradient are trained.
        dtype: The type in which the loss is computed.
    """

    model: nn.Module
    dtype: type[np.floating]

    def estimate(self, pairs: Iterable[int]) -> Iterator[Flow]:
        """Run the network on each pair without training it, and yield its flow, px."""
        for t in pairs:
            with torch.no_grad():
                flow = self.predict(self.load(t))
            yield as_array(flow)

    def load_step(self, t: int, target: Flow) -> tuple[Any, Float[np.ndarray, "_ _ 2"]]:
        """Load the inputs of a training step on pair t, and select the part of the target to learn.

        By default, that is all of it, px.
        """
        return self.load(t), target

    @abstractmethod
    def load(self, t: int) -> Any:
        """Load the inputs of pair t for `predict` onto the network's device.

        This runs in a background thread. It should not compute with PyTorch, which would start too
        many threads.
        """

    @abstractmethod
    def predict(self, inputs: Any) -> Float[Tensor, "1 2 H W"]:
        """Compute the flow from the inputs that were loaded, in px and with gradients."""
