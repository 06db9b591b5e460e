"""The flow estimator that needs no neural network: dense inverse search (DIS)."""

from flowpose.arrays import Flow, Frame
from flowpose.flow.estimator import Estimator
from flowpose.geometry.inverse_search import search_flow


class DenseInverseSearch(Estimator):
    """The flow estimator that uses OpenCV's dense inverse search (DIS), and needs no network.

    Args:
        threads: How many pairs of images are computed in parallel.
    """

    def __init__(self, threads: int = 1) -> None:
        self.threads = threads

    def estimate(self, image: Frame, next_image: Frame) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward flow between two images by dense inverse search.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.

        Returns:
            The flow from the first image to the second, and the flow from the second to the first.
            Both are in pixels, shape (H, W, 2).
        """
        return search_flow(image, next_image), search_flow(next_image, image)

    def estimate_forward(
        self, image: Frame, next_image: Frame, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate only the forward flow between two images by dense inverse search.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.
            initial_flow: The flow from which the search starts, in pixels. None starts from zero.

        Returns:
            The flow from the first image to the second in pixels, shape (H, W, 2).
        """
        return search_flow(image, next_image, initial_flow)
