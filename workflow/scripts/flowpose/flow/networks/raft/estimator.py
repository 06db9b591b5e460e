"""The inference loop of RAFT (Teed and Deng, ECCV 2020), independent of the backend.

`RaftEstimator` calls RAFT's six sub-networks, which may run in PyTorch (`torch_estimator`) or in
OpenVINO (`int8.estimator`). This module imports neither. A "cell" is one position of RAFT's coarse
grid, and covers 8 x 8 pixels.
"""

import math
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Frame, Mask
from flowpose.flow.estimator import BACKWARD_ITERATIONS, Estimator, count_iterations_from_start
from flowpose.flow.networks.padding import CELL_PX, Window, find_window, in_px, locate_image, pad

# RAFT stops early once an iteration changes this fraction of the cells by less than this distance.
_SETTLED_FRACTION, _SETTLED_PX = 0.995, 1.0
# A slow motion would stop after one iteration, long before its flow is accurate.
_MIN_ITERATIONS = 4
# The number of iterations that continue an earlier flow, both during and after a fast finetuning.
CONTINUED_ITERATIONS = 3
# The continued flow and the earlier one have partly independent errors, so their weighted mean is
# better than both. Smaller changes than this distance are mostly noise, and are not taken at all.
_CONTINUED_WEIGHT, _MIN_CHANGE_PX = 2 / 3, 0.1
# RAFT takes the border of a window for the border of the image, and draws false motion near it. So
# the window reaches this many cells beyond the person, both here and in the fast finetuning.
CONTEXT_CELLS = 5

# A sub-network of RAFT. It takes NumPy arrays or the outputs of sub-networks, and those outputs
# stay on their device.
Part = Callable[..., Sequence[Any]]


class RaftParts(NamedTuple):
    """The six stages of RAFT, each as a callable.

    Every stage returns its outputs as a sequence of arrays or tensors.

    Attributes:
        encode_features: Maps a padded RGB frame to the features that are correlated.
        encode_context: Maps a padded RGB frame to its context features.
        prepare: Maps the context features to the GRU's initial hidden state and its constant
            inputs.
        correlate: Maps the features of two frames to the levels of their correlation pyramid.
        update: Runs one iteration. It takes the hidden state, the coarse flow, the coordinate grid,
            the pyramid and the constant inputs, and returns the new hidden state and flow.
        upsample: Maps the coarse flow and the hidden state to the flow in pixels, shape (1, h, w,
            2).
    """

    encode_features: Part
    encode_context: Part
    prepare: Part
    correlate: Part
    update: Part
    upsample: Part


class RaftEncoding(NamedTuple):
    """The outputs of RAFT's two encoders for one image.

    Attributes:
        shape: The height and width of the image before padding, in pixels.
        features: The feature map that is correlated with the other image's. It is an array or a
            tensor of shape (1, channels, rows, columns), at 1/8 of the padded resolution.
        context: The context encoder's feature map, from which the GRU's initial hidden state and
            constant inputs are computed.
    """

    shape: tuple[int, int]
    features: Any
    context: Any


class RaftEstimator(Estimator):
    """An optical flow estimator that runs RAFT's recurrent iterations with any backend.

    Unless the attribute `is_exact` is set, the iterations stop early once the flow hardly changes.

    Args:
        parts: RAFT's six sub-networks, in PyTorch or in OpenVINO.
        iterations: The maximum number of iterations for a flow that starts from zero.
        threads: The number of CPU threads.
    """

    def __init__(self, parts: RaftParts, iterations: int, threads: int = 1) -> None:
        self.parts, self.iterations, self.threads = parts, iterations, threads

    def encode(self, image: Frame) -> RaftEncoding:
        """Pad an RGB image (H, W, 3), and run RAFT's feature and context encoders on it."""
        padded = pad(image)[None]
        (features,) = self.parts.encode_features(padded)
        (context,) = self.parts.encode_context(padded)
        return RaftEncoding((image.shape[0], image.shape[1]), features, context)

    def estimate(self, image: RaftEncoding, next_image: RaftEncoding) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward optical flow between two images with RAFT.

        The backward flow starts from the negated forward flow, and gets only two iterations.

        Args:
            image: The first image, as `encode` returns it.
            next_image: The second image, as `encode` returns it.

        Returns:
            The flow from `image` to `next_image`, and the flow back, each (H, W, 2), in pixels.
        """
        forward = self.run(image, next_image, self.iterations)
        return forward, self.run(next_image, image, BACKWARD_ITERATIONS, -forward)

    def estimate_forward(
        self, image: RaftEncoding, next_image: RaftEncoding, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate the optical flow from one image to the next with RAFT.

        Args:
            image: The first image, as `encode` returns it.
            next_image: The second image, as `encode` returns it.
            initial_flow: An approximate flow to start from, in pixels, shape (H, W, 2). RAFT then
                runs at most two thirds of its iterations. None starts from zero.

        Returns:
            The flow in pixels, shape (H, W, 2).
        """
        if initial_flow is None:
            return self.run(image, next_image, self.iterations)
        iterations = count_iterations_from_start(self.iterations)
        return self.run(image, next_image, iterations, initial_flow)

    def continue_flow(
        self, image: RaftEncoding, next_image: RaftEncoding, earlier_flow: Flow, near_person: Mask
    ) -> Flow:
        """Update an existing optical flow near a person, with a few iterations of a finetuned RAFT.

        This is much cheaper than estimating the flow again after finetuning. RAFT starts from
        `earlier_flow`, and runs at most three iterations on the region around the person. The
        result is 2/3 of the new flow plus 1/3 of the earlier flow. Pixels outside `near_person`
        keep their earlier flow, and so do pixels where RAFT changes it by less than 0.1 px.

        Args:
            image: The first image, as `encode` returns it.
            next_image: The second image, as `encode` returns it.
            earlier_flow: The flow from before the finetuning, in pixels, shape (H, W, 2). It is not
                modified.
            near_person: The mask of the pixels that may change, shape (H, W).

        Returns:
            The updated flow in pixels, shape (H, W, 2).
        """
        if not near_person.any():
            return earlier_flow
        window = find_window(pad(near_person[..., None])[..., 0], CONTEXT_CELLS)
        flow, iterations = pad(earlier_flow), min(self.iterations, CONTINUED_ITERATIONS)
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
        """Compute the flow between two images with a given maximum number of RAFT iterations.

        Args:
            image: The first image, as `encode` returns it.
            next_image: The second image, as `encode` returns it.
            iterations: The maximum number of iterations. Unless `is_exact` is set, RAFT stops
                earlier once the flow hardly changes.
            initial_flow: The flow to start from, in pixels, shape (H, W, 2). None starts from zero.

        Returns:
            The flow in pixels, shape (H, W, 2).
        """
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
        """Run RAFT's iterations on a rectangular region of the first image, and return its flow.

        Returns:
            The flow of the region at full resolution, in pixels.
        """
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
        (upsampled,) = self.parts.upsample(flow, hidden_state)
        return upsampled[0]


def _has_settled(change: Any) -> bool:
    """Check whether RAFT's iterations have converged, so that they can stop early.

    The flow has converged if the last iteration changed 99.5 % of its vectors by less than 1 pixel.
    `change` is the update of the coarse flow in that iteration, in cells of 8 x 8 pixels. It is an
    array or a tensor of shape (1, 2, rows, columns).
    """
    is_small = (change**2).sum(1) < (_SETTLED_PX / CELL_PX) ** 2
    # This waits for a GPU, but takes less time than the iterations that it saves.
    return bool(is_small.sum() >= _SETTLED_FRACTION * math.prod(is_small.shape))


def _to_cells(flow: Flow) -> Float[np.ndarray, "1 2 rows columns"]:
    """Pad a flow field, and downsample it to RAFT's coarse grid of 8 x 8 pixel cells.

    The vectors are averaged in each cell, and converted from pixels to cells.
    """
    means = cv2.resize(
        pad(flow), None, fx=1 / CELL_PX, fy=1 / CELL_PX, interpolation=cv2.INTER_AREA
    )
    return np.ascontiguousarray(means.transpose(2, 0, 1)[None] / CELL_PX, np.float32)
