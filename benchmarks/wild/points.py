"""The error of a flow at TAP-Vid's tracks of points."""

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose.arrays import Flow
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.vectors import is_finite, norm

# The first nine frames were used for experiments. RAFT would take too long for all later pairs.
PAIRS = range(9, 31, 3)


def score_points(flow: Flow, points: Float[np.ndarray, "2 n 2"]) -> pd.DataFrame:
    """Compare a flow with the steps of points from its first frame to its second.

    Args:
        points: Their positions in both frames, px. They are NaN where they are hidden.

    Returns:
        A row for each point that both frames show: its true `motion` and the flow's `error`, px.
    """
    start, end = points[:, is_finite(points).all(0)]
    height, width = flow.shape[:2]
    # A label can lie beyond the centre of the outermost pixel.
    estimate = sample_flow(flow, start.clip(0, [width - 1, height - 1]))
    return pd.DataFrame({"motion": norm(end - start), "error": norm(start + estimate - end)})
