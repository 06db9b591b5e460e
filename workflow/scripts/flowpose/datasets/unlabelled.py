"""Videos without ground truth."""

import numpy as np

from flowpose.pose.skeletons import METRO_14
from flowpose.pose.truth_file import Labels


def read_labels() -> Labels:
    """Labels in which no frame has joints."""
    n = len(METRO_14)
    return Labels(
        "no truth", np.empty((0, n, 3)), METRO_14, np.empty((0, n, 2)), METRO_14, may_end_early=True
    )
