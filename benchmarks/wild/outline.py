"""The halo of a flow around a person's outline. It needs a mask, but no true flow."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import distance_transform_edt

from flowpose.arrays import Flow, Mask
from flowpose.geometry.vectors import norm

# The second to the sixth pixel from the outline count. A hand-drawn mask errs in the first.
_BAND_PX = 1.4, 6
# Only one in so many of these pixels is read, so that their background is small enough to store.
_STEP = 13
# From this distance on, the reference flow is trusted to be that of the background.
_BACKGROUND_PX = 15
# A few lost pixels must not outweigh all others.
MAX_ERROR_PX = 10

Background = Float[np.ndarray, "n 2"]


class Outline:
    """Some pixels just outside a person's outline, in the first frame of a pair."""

    def __init__(self, mask: Mask) -> None:
        self._distance = distance_transform_edt(~mask) - 0.5
        rows, columns = np.nonzero((self._distance > _BAND_PX[0]) & (self._distance < _BAND_PX[1]))
        self._pixels = rows[::_STEP], columns[::_STEP]

    def read_background(self, reference: Flow) -> Background:
        """Read how the background nearest to each pixel moves in a good flow, px."""
        is_near = self._distance <= _BACKGROUND_PX
        _, (rows, columns) = distance_transform_edt(is_near, return_indices=True)
        return reference[rows, columns][self._pixels].astype(np.float16)

    def measure_halo(self, flow: Flow, background: Background) -> float:
        """Measure how differently the pixels move from their background, px."""
        return float(norm(flow[self._pixels] - background).clip(max=MAX_ERROR_PX).mean())
