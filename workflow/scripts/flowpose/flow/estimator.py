"""What the stages need of an estimator of the dense flow."""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Generator, Iterable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from itertools import pairwise
from typing import Any, Literal

from flowpose._utils.streams import Result, prefetch_map
from flowpose.arrays import Flow, Frame, Frames, Mask

# An image in the form that an estimator needs. Each image is encoded once, for both of its pairs.
Encoded = Any
# A start near the result needs only this fraction of a recurrent network's iterations.
_FRACTION_FROM_START = 2 / 3
# Its backward flow starts from the negative forward flow. More iterations do not improve poses.
BACKWARD_ITERATIONS = 2


class Estimator(ABC):
    """An estimator that is ready to run. Its flows are in px, and have the size of the images.

    Attributes:
        precision: That in which its network runs. It is empty without a network.
        device: The name of the GPU, or "cpu".
        is_exact: Whether RAFT runs all its iterations, even if the flow has settled.
        activate: See `open_estimator`.
    """

    threads: int = 1
    precision: Literal["", "float32", "tf32", "bfloat16", "int8"] = ""
    device: str = "cpu"
    is_exact: bool = False
    activate: Callable[[], AbstractContextManager[Any]] = nullcontext

    def encode(self, image: Frame) -> Encoded:
        """Prepare an RGB image for the other methods. Most estimators take it as it is."""
        return image

    @abstractmethod
    def estimate(self, image: Encoded, next_image: Encoded) -> tuple[Flow, Flow]:
        """Estimate the flow from an encoded image to the next, and the flow back, px."""

    @abstractmethod
    def estimate_forward(
        self, image: Encoded, next_image: Encoded, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate only the flow from an encoded image to the next, px.

        Args:
            initial_flow: A flow near the result, px. An estimator may start from it.
        """

    def continue_flow(
        self, image: Encoded, next_image: Encoded, earlier_flow: Flow, near_person: Mask
    ) -> Flow:
        """Estimate the flow after a fast finetuning, in the way in which that ran the network, px.

        Args:
            earlier_flow: The flow before the finetuning, px. Only RAFT starts from it.
            near_person: The only pixels that RAFT changes.
        """
        return self.estimate_forward(image, next_image)

    def map_pairs(
        self, function: Callable[[int, Encoded, Encoded], Result], images: Frames
    ) -> Generator[Result, None, None]:
        """Call a function on each pair of consecutive images.

        Each thread gets its own pair. That is faster than sharing the work of one pair, because
        threads do not wait for each other. If you stop early, close the result: until then,
        PyTorch has another number of threads.

        Args:
            function: Takes the number t of a pair, and its two encoded images.
            images: The T images, RGB.

        Yields:
            The T-1 results, in order.
        """
        loaded = prefetch_map(images.__getitem__, range(len(images)), threads=1)
        return self.map_items(function, self.encode, loaded, math.prod(images[0].shape[:2]))

    def map_items(
        self,
        function: Callable[[int, Encoded, Encoded], Result],
        encode: Callable[[Any], Encoded],
        items: Iterable[Any],
        area_px: int,
    ) -> Generator[Result, None, None]:
        """Do the same for any items, from which `encode` makes images of up to this area."""
        with self._share_threads(area_px) as n_pairs:
            parallel_map: Any = partial(prefetch_map, threads=n_pairs) if n_pairs > 1 else map
            pairs = enumerate(pairwise(parallel_map(encode, items)))
            yield from parallel_map(lambda item: function(item[0], *item[1]), pairs)

    def _share_threads(self, area_px: int) -> AbstractContextManager[int]:
        """Give a `with` how many pairs of images with this area are computed at the same time."""
        return nullcontext(self.threads)


def count_iterations_from_start(iterations: int) -> int:
    """Say how many of its iterations a recurrent network needs if it starts near the result."""
    return math.ceil(_FRACTION_FROM_START * iterations)
