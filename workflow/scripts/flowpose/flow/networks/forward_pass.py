"""The interface through which the finetuning loop runs a flow network on a sequence.

Each kind of network subclasses `ForwardPass`, so that one training loop serves them all.
"""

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
    """The base class for running a flow network on the frame pairs of a sequence during training.

    Loading is separate from predicting, so that the next pair can be loaded in a background thread.

    Attributes:
        model: The PyTorch module. All of its weights that get a gradient are trained.
        dtype: The floating-point type in which the training loss is computed.
        recompute: Whether `predict` saves memory by gradient checkpointing. It may be switched on
            between two steps. None if the network has no gradient checkpointing.
        scales_loss: Whether the loss must be scaled, because the layers run in float16.
    """

    model: nn.Module
    dtype: type[np.floating]
    recompute: bool | None = None
    scales_loss = False

    def estimate(self, pairs: Iterable[int]) -> Iterator[Flow]:
        """Estimate the optical flow of frame pairs without computing gradients.

        Args:
            pairs: The index of the first frame of each pair.

        Yields:
            The flow of each pair in pixels, shape (H, W, 2).
        """
        for t in pairs:
            with torch.no_grad():
                flow = self.predict(self.load(t))
            yield as_array(flow)

    def load_step(self, t: int, *targets: Flow) -> tuple[Any, Float[np.ndarray, "_ _ 2"]]:
        """Load one frame pair for training, and crop the target flow to match the prediction.

        A subclass may train on only a part of the frame. This base implementation uses the whole
        frame.

        Args:
            t: The index of the first frame of the pair.
            *targets: The flow that the network should learn, for the whole frame, in pixels, shape
                (H, W, 2). Any further flows only help a subclass to choose its part.

        Returns:
            The inputs for the method `predict`, and the part of the first target that the predicted
            flow will cover.
        """
        return self.load(t), targets[0]

    def locate(self, inputs: Any) -> tuple[int, int]:
        """Return the frame's row and column at which the flow for `load_step`'s inputs begins.

        They are negative if that flow begins in the frame's padding.
        """
        return 0, 0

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
