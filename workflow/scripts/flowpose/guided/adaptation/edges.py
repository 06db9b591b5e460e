"""The last step, at the full size: pixels at motion edges choose among the flows around them.

A perceptron does that for each pixel alone, so the rest of the image costs nothing. The factors in
this module only bring its features to a range of about 0 to 3.
"""

from collections.abc import Iterator

import cv2
import numpy as np
from jaxtyping import Int

from flowpose.arrays import Flow, Frame
from flowpose.guided.adaptation.features import compute_colour_residual, sample, stretch_contrast
from flowpose.guided.adaptation.fusion import WEIGHTS, Candidates, Chooser, Features

EDGE_WEIGHTS = WEIGHTS.with_name("edges.onnx")
# The candidates are the flows at these offsets: x and y, px.
OFFSETS = np.array(
    [(0, 0), (2, 2), (-2, 2), (2, -2), (-2, -2), (6, 0), (-6, 0), (0, 6), (0, -6)], np.float32
)
N_EDGE_FEATURES = 5 * len(OFFSETS)
# At an edge, the flow changes by at least this much within a few px.
_MIN_JUMP_PX = 1.5
# Only the strongest edges are taken, up to this fraction of the image.
_MAX_FRACTION = 0.08
# The pixels are processed in blocks of this shape, which fit into the processor's cache.
_BLOCK = 32, 64


def sharpen_edges(images: tuple[Frame, Frame], flow: Flow, choose: Chooser) -> Flow:
    """Move the edges of a flow (px) to those of its two RGB images.

    Args:
        choose: A `FusionNetwork` with the `EDGE_WEIGHTS`.
    """
    result = flow.copy()
    for pixels, candidates, features in describe_edges(images, flow):
        result.reshape(-1, 2)[pixels] = choose(candidates, features)
    return result


def describe_edges(
    images: tuple[Frame, Frame], flow: Flow
) -> Iterator[tuple[Int[np.ndarray, "h w"], Candidates, Features]]:
    """Yield blocks of edge pixels: their flat indices, candidates in px, and features."""
    pixels, block_size = _find_edges(flow), int(np.prod(_BLOCK))
    first, second = (cv2.GaussianBlur(image, (3, 3), 0) for image in stretch_contrast(images))
    for start in range(0, len(pixels), block_size):
        # The last block is filled with repetitions.
        block = np.resize(pixels[start : start + block_size], block_size)
        y, x = np.array(np.divmod(block, flow.shape[1]), np.float32)
        # These have a row for each offset.
        here = np.tile(np.column_stack([x, y]), (len(OFFSETS), 1, 1))
        there = cv2.merge([x + OFFSETS[:, :1], y + OFFSETS[:, 1:]])
        flows, colours = (sample(item, there, cv2.INTER_NEAREST) for item in (flow, first))
        own_colours = np.tile(colours[0], (len(OFFSETS), 1, 1))
        candidates = np.array(cv2.split(flows))
        u, v = candidates - candidates[:, :1]
        features = [
            compute_colour_residual(own_colours, colours),
            compute_colour_residual(own_colours, sample(second, here + flows)),
            compute_colour_residual(colours, sample(second, there + flows)),
            np.log(1 + u * u + v * v) / 2,
            # Where the two move toward each other, one of them gets hidden.
            np.tanh((u * OFFSETS[:, :1] + v * OFFSETS[:, 1:]) / 10),
        ]
        shape = -1, *_BLOCK
        yield block.reshape(_BLOCK), candidates.reshape(2, *shape), np.reshape(features, shape)


def _find_edges(flow: Flow) -> Int[np.ndarray, "n"]:
    """Find the flat indices of the pixels near the strongest motion edges."""
    halved = cv2.resize(flow, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_NEAREST)
    ranges = cv2.morphologyEx(halved, cv2.MORPH_GRADIENT, np.ones((5, 5)))
    jumps = ranges[..., 0] + ranges[..., 1]
    limit = max(_MIN_JUMP_PX, float(np.quantile(jumps[::2, ::2], 1 - _MAX_FRACTION)))
    return np.flatnonzero(cv2.resize(jumps, flow.shape[1::-1]) >= limit)
