"""Sharpen the motion boundaries of an optical flow field.

flowpose refines the flow around a person at a reduced resolution, which blurs the boundaries. This
module then restores them at the full resolution. Each pixel near a boundary gets a weighted mean of
nine flow vectors: its own and those of eight nearby pixels. A small neural network predicts the
weights.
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
    """Align the motion boundaries of an optical flow with the edges of the images.

    Each pixel near a boundary gets a weighted mean of the flows around it. A trained network
    chooses the weights by how well each of those flows matches the images.

    Args:
        images: The two RGB images, each of shape (H, W, 3).
        flow: The flow from the first image to the second in pixels, shape (H, W, 2).
        choose: The network that weights the flows: a `FusionNetwork` with the `EDGE_WEIGHTS`.

    Returns:
        A copy of the flow with sharper boundaries.
    """
    result = flow.copy()
    for pixels, candidates, features in describe_edges(images, flow):
        result.reshape(-1, 2)[pixels] = choose(candidates, features)
    return result


def describe_edges(
    images: tuple[Frame, Frame], flow: Flow
) -> Iterator[tuple[Int[np.ndarray, "h w"], Candidates, Features]]:
    """Compute the inputs of the network that sharpens the motion boundaries of an optical flow.

    For each pixel near a boundary, the network weights nine candidate flow vectors: the pixel's
    own, and those of eight nearby pixels. The boundary pixels are processed in batches of 2048,
    each stored as a 32 x 64 array.

    Args:
        images: The two RGB images, each of shape (H, W, 3).
        flow: The flow from the first image to the second in pixels, shape (H, W, 2).

    Yields:
        For each batch: the indices of its pixels in the flattened image, shape (32, 64); the
        candidate flows in pixels, shape (2, 9, 32, 64); and five features for each candidate, shape
        (45, 32, 64).
    """
    pixels, block_size = _find_edges(flow), int(np.prod(_BLOCK))
    first, second = (cv2.GaussianBlur(image, (3, 3), 0) for image in stretch_contrast(images))
    for start in range(0, len(pixels), block_size):
        # The last block is filled up by repeating its pixels.
        block = np.resize(pixels[start : start + block_size], block_size)
        y, x = np.array(np.divmod(block, flow.shape[1]), np.float32)
        # The following arrays have a row for each offset, and a column for each pixel.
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
            # If the pixel and its neighbour move toward each other, one of them becomes occluded.
            np.tanh((u * OFFSETS[:, :1] + v * OFFSETS[:, 1:]) / 10),
        ]
        shape = -1, *_BLOCK
        yield block.reshape(_BLOCK), candidates.reshape(2, *shape), np.reshape(features, shape)


def _find_edges(flow: Flow) -> Int[np.ndarray, "n"]:
    """Find the pixels near the strongest motion boundaries of a flow, as flat indices.

    These are the pixels around which the flow varies by at least 1.5 pixels, limited to about 8 %
    of the image.
    """
    halved = cv2.resize(flow, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_NEAREST)
    ranges = cv2.morphologyEx(halved, cv2.MORPH_GRADIENT, np.ones((5, 5)))
    jumps = ranges[..., 0] + ranges[..., 1]
    limit = max(_MIN_JUMP_PX, float(np.quantile(jumps[::2, ::2], 1 - _MAX_FRACTION)))
    return np.flatnonzero(cv2.resize(jumps, flow.shape[1::-1]) >= limit)
