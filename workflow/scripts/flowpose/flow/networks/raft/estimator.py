"""RAFT's loop of iterations (Teed and Deng, ECCV 2020), for any library that runs its networks."""

import math
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Frame, Mask
from flowpose.flow.estimator import BACKWARD_ITERATIONS, Estimator, count_iterations_from_start
from flowpose.flow.networks.padding import CELL_PX, Window, find_window, in_px, locate_image, pad

# A flow has settled if an iteration moves this fraction of the cells by less than this distance.
_SETTLED_FRACTION, _SETTLED_PX = 0.995, 1.0
# A slow motion meets that condition at once, long before its flow is accurate.
_MIN_ITERATIONS = 4
# The fast finetuning continues the earlier flow for this many iterations, and so does its estimate.
CONTINUED_ITERATIONS = 3
# The continued flow and the earlier one have partly independent errors, so their weighted mean is
# better than both. Smaller changes than this distance are mostly noise, and are not taken at all.
_CONTINUED_WEIGHT, _MIN_CHANGE_PX = 2 / 3, 0.1

# A part takes arrays, and its own or the other parts' results. These stay on its device.
Part = Callable[..., Sequence[Any]]


class RaftParts(NamedTuple):
    """RAFT as six networks. parts.py defines them, and says what they take and return."""

    encode_features: Part
    encode_context: Part
    prepare: Part
    correlate: Part
    update: Part
    upsample: Part


class RaftEncoding(NamedTuple):
    """The results of RAFT's encoders for an image.

    Attributes:
        shape: Height and width of the image before its padding, px.
        features: What is correlated with the features of the other image.
        context: What the first hidden state and the inputs of the gates are made from.
    """

    shape: tuple[int, int]
    features: Any
    context: Any


class RaftEstimator(Estimator):
    """RAFT as an `Estimator`.

    Args:
        iterations: The most recurrent iterations for a flow that starts from zero.
    """

    def __init__(self, parts: RaftParts, iterations: int, threads: int = 1) -> None:
        self.parts, self.iterations, self.threads = parts, iterations, threads

    def encode(self, image: Frame) -> RaftEncoding:
        """Pad an RGB image, and run the encoders."""
        padded = pad(image)[None]
        (features,) = self.parts.encode_features(padded)
        (context,) = self.parts.encode_context(padded)
        return RaftEncoding((image.shape[0], image.shape[1]), features, context)

    def estimate(self, image: RaftEncoding, next_image: RaftEncoding) -> tuple[Flow, Flow]:
        """Estimate the forward flow, and in a few iterations the backward flow, px."""
        forward = self.run(image, next_image, self.iterations)
        return forward, self.run(next_image, image, BACKWARD_ITERATIONS, -forward)

    def estimate_forward(
        self, image: RaftEncoding, next_image: RaftEncoding, initial_flow: Flow | None = None
    ) -> Flow:
        """Start from zero flow, or with fewer iterations from an initial flow, px."""
        if initial_flow is None:
            return self.run(image, next_image, self.iterations)
        iterations = count_iterations_from_start(self.iterations)
        return self.run(image, next_image, iterations, initial_flow)

    def continue_flow(
        self, image: RaftEncoding, next_image: RaftEncoding, earlier_flow: Flow, near_person: Mask
    ) -> Flow:
        """Run a few iterations from the earlier flow, and move that toward the result, px.

        The network sees only a window around the mask, and no other pixel changes.
        """
        if not near_person.any():
            return earlier_flow
        window, flow = find_window(pad(near_person[..., None])[..., 0]), pad(earlier_flow)
        iterations = min(self.iterations, CONTINUED_ITERATIONS)
        flow[in_px(window)] = self._iterate(image, next_image, iterations, earlier_flow, window)
        change = flow[locate_image(image.shape)] - earlier_flow
        is_taken = near_person & (np.linalg.norm(change, axis=-1) >= _MIN_CHANGE_PX)
        return earlier_flow + _CONTINUED_WEIGHT * change * is_taken[..., None]

    def run(
        self,
        image: RaftEncoding,
        next_image: RaftEncoding,
        iterations: int,
        initial_flow: Flow | None = None,
    ) -> Flow:
        """Iterate from the initial flow (None is zero) until it has settled, and upsample, px."""
        flow = self._iterate(image, next_image, iterations, initial_flow, np.s_[:, :])
        return np.array(flow[locate_image(image.shape)])

    def _iterate(
        self,
        image: RaftEncoding,
        next_image: RaftEncoding,
        iterations: int,
        initial_flow: Flow | None,
        window: Window,
    ) -> Float[np.ndarray, "_ _ 2"]:
        """Do the same in a window of the padded image. Its cells may move to any other place."""
        cells = (..., *window)
        grid = np.indices(image.features.shape[2:], np.float32)[None, ::-1][cells].copy()
        flow = np.zeros_like(grid) if initial_flow is None else _to_cells(initial_flow)[cells]
        pyramid = self.parts.correlate(image.features[cells], next_image.features)
        hidden_state, *context_terms = self.parts.prepare(image.context[cells])
        for iteration in range(1, iterations + 1):
            previous_flow = flow
            hidden_state, flow = self.parts.update(
                hidden_state, flow, grid, *pyramid, *context_terms
            )
            may_stop = not self.is_exact and _MIN_ITERATIONS <= iteration < iterations
            if may_stop and _has_settled(flow - previous_flow):
                break
        (upsampled,) = self.parts.upsample(hidden_state, flow)
        return upsampled[0]


def _has_settled(change: Any) -> bool:
    """Judge the change of a flow in an iteration: an array or a tensor (1, 2, rows, columns)."""
    is_small = (change**2).sum(1) < (_SETTLED_PX / CELL_PX) ** 2
    # This waits for a GPU, but takes less time than the iterations that it saves.
    return bool(is_small.sum() >= _SETTLED_FRACTION * math.prod(is_small.shape))


def _to_cells(flow: Flow) -> Float[np.ndarray, "1 2 rows columns"]:
    """Pad a flow, and reduce it to RAFT's resolution. Its unit becomes a cell."""
    means = cv2.resize(
        pad(flow), None, fx=1 / CELL_PX, fy=1 / CELL_PX, interpolation=cv2.INTER_AREA
    )
    return np.ascontiguousarray(means.transpose(2, 0, 1)[None] / CELL_PX, np.float32)
