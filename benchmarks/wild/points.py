"""Measure the endpoint error of an optical flow at TAP-Vid's labelled point tracks."""

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose.arrays import Flow
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.vectors import is_finite, norm

# The first frames of the scored pairs. Frames 0 to 8 were used during development, and RAFT would
# take too long for all later pairs.
PAIRS = range(9, 31, 3)


def score_points(flow: Flow, points: Float[np.ndarray, "2 n 2"]) -> pd.DataFrame:
    """Measure the endpoint error of a flow at labelled points that are visible in both frames.

    Args:
        flow: The estimated flow from the first frame to the second in pixels, shape (H, W, 2).
        points: The true positions in both frames, in pixels; NaN where a point is hidden.

    Returns:
        A row for each such point, with the length of its true displacement (`motion`) and the
        flow's endpoint `error`, both in pixels.
    """
    start, end = points[:, is_finite(points).all(0)]
    height, width = flow.shape[:2]
    # A label can lie beyond the centre of the outermost pixel.
    estimate = sample_flow(flow, start.clip(0, [width - 1, height - 1]))
    return pd.DataFrame({"motion": norm(end - start), "error": norm(start + estimate - end)})
