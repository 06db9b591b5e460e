"""The interface that all estimators of dense optical flow implement.

The rest of the library uses only this interface, so it works alike with DIS, RAFT and a user's own
network.
"""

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
# With a good initial flow, a recurrent network needs only this fraction of its iterations.
_FRACTION_FROM_START = 2 / 3
# A recurrent network starts the backward flow from the negated forward flow, and runs this many
# iterations. More of them do not improve the refined poses.
BACKWARD_ITERATIONS = 2


class Estimator(ABC):
    """The base class of the estimators of dense optical flow, loaded and ready to run.

    First pass each image through `encode`, and then pass two encoded images to `estimate` or
    `estimate_forward`. `map_pairs` does the encoding for a whole sequence. All flows are in pixels,
    and have the size of the images.

    Attributes:
        threads: The number of CPU threads that the estimator may use.
        precision: The number format in which the network runs. It is empty if there is no network.
        device: The name of the GPU, or "cpu".
        is_exact: For RAFT, whether early stopping is off. With early stopping, RAFT's iterations
            end once the flow hardly changes.
        activate: A function that returns a context manager, inside which PyTorch has the global
            settings that the network needs. You need it only for an estimator from
            `open_estimator(..., is_lazy=True)`: compute each of its flows inside `with
            estimator.activate()`.
    """

    threads: int = 1
    precision: Literal["", "float32", "tf32", "float16", "bfloat16", "int8"] = ""
    device: str = "cpu"
    is_exact: bool = False
    activate: Callable[[], AbstractContextManager[Any]] = nullcontext

    def encode(self, image: Frame) -> Encoded:
        """Precompute what the flow estimator needs from one image, such as RAFT's feature maps.

        A video frame belongs to two frame pairs, so this saves doing the work twice. This base
        implementation returns the image unchanged.

        Args:
            image: An RGB image, shape (H, W, 3).

        Returns:
            The image in the form that this estimator's other methods take.
        """
        return image

    @abstractmethod
    def estimate(self, image: Encoded, next_image: Encoded) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward optical flow between two images.

        Args:
            image: The first image, as `encode` has prepared it.
            next_image: The second image, as `encode` has prepared it.

        Returns:
            The flow from the first image to the second, and the flow from the second to the first.
            Both are in pixels, shape (H, W, 2).
        """

    @abstractmethod
    def estimate_forward(
        self, image: Encoded, next_image: Encoded, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate only the forward optical flow between two images.

        Args:
            image: The first image, as `encode` has prepared it.
            next_image: The second image, as `encode` has prepared it.
            initial_flow: An approximation of the result in pixels, shape (H, W, 2). An estimator
                may start from it, or ignore it.

        Returns:
            The flow from the first image to the second in pixels, shape (H, W, 2).
        """

    def continue_flow(
        self, image: Encoded, next_image: Encoded, earlier_flow: Flow, near_person: Mask
    ) -> Flow:
        """Estimate the flow of an image pair again after finetuning, reusing the earlier flow.

        This is used with the finetuning setting `mode: fast`, which trains RAFT to improve an
        existing flow in a few iterations. Only the subclass for RAFT reuses the earlier flow. This
        base implementation ignores `earlier_flow` and `near_person`, and estimates the flow from
        scratch.

        Args:
            image: The first image, as `encode` has prepared it.
            next_image: The second image, as `encode` has prepared it.
            earlier_flow: The flow from before the finetuning in pixels, shape (H, W, 2).
            near_person: The mask of the region around the person, shape (H, W). RAFT updates the
                flow only there.

        Returns:
            The flow from the first image to the second in pixels, shape (H, W, 2).
        """
        return self.estimate_forward(image, next_image)

    def map_pairs(
        self, function: Callable[[int, Encoded, Encoded], Result], images: Frames
    ) -> Generator[Result, None, None]:
        """Call a function on each pair of consecutive images, after preparing each with `encode`.

        Several pairs may be processed in parallel, one per thread. PyTorch may be limited to a
        single thread until the generator ends. So close the generator if you stop iterating early.

        Args:
            function: Called as `function(t, image, next_image)`, with the encoded images t and t +
                1.
            images: The T RGB images, all of the same size.

        Yields:
            The T-1 results of the function, in order.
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
        """Encode arbitrary items, and call a function on each pair of consecutive items.

        This is the general form of `map_pairs`, for callers that make several images from each
        item, such as a frame and the crops of the people in it.

        Args:
            function: Called as `function(t, encoded, next_encoded)`, with the encoded items t and t
                + 1.
            encode: Prepares one item. It is called once for each item.
            items: The items, in order.
            area_px: The pixel count (width x height) of the largest image whose flow will be
                estimated. It determines how many pairs a network processes in parallel.

        Yields:
            The results of the function, in order. There is one fewer than there are items.
        """
        with self._share_threads(area_px) as n_pairs:
            parallel_map: Any = partial(prefetch_map, threads=n_pairs) if n_pairs > 1 else map
            pairs = enumerate(pairwise(parallel_map(encode, items)))
            yield from parallel_map(lambda item: function(item[0], *item[1]), pairs)

    def _share_threads(self, area_px: int) -> AbstractContextManager[int]:
        """Return a context manager that gives the number of image pairs to compute in parallel.

        The default is one pair for each thread. A network may choose fewer pairs, depending on the
        area of the images in pixels.
        """
        return nullcontext(self.threads)


def count_iterations_from_start(iterations: int) -> int:
    """Compute how many iterations a recurrent flow network needs when it has a good initial flow.

    Args:
        iterations: The number of iterations that the network runs when it starts from zero flow.

    Returns:
        Two thirds of that number, rounded up.
    """
    return math.ceil(_FRACTION_FROM_START * iterations)
