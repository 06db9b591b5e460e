"""Measure the halo of an optical flow: motion that bleeds from a person onto the background.

The pixels just outside the person's mask should move like the background a little farther out. So
the measure needs a mask and a good estimate of the background's flow, but no ground-truth flow.
"""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import distance_transform_edt

from flowpose.arrays import Flow, Mask
from flowpose.geometry.vectors import norm

# The band of the second to the sixth pixel outside the outline is scored. The first is left out,
# because a hand-drawn mask is not that exact.
_BAND_PX = 1.4, 6
# Only every 13th pixel of the band is used, so that the stored background flows stay small.
_STEP = 13
# From this distance on, the reference flow is trusted to be that of the background.
_BACKGROUND_PX = 15
# Errors are capped at this value, so that a few gross errors do not outweigh all others.
MAX_ERROR_PX = 10

Background = Float[np.ndarray, "n 2"]


class Outline:
    """A sample of the background pixels that lie about 2 to 6 pixels outside a person's mask.

    These pixels show whether an estimated flow bleeds from the person onto the background.

    Args:
        mask: The person's mask in the first frame of a pair, shape (H, W).
    """

    def __init__(self, mask: Mask) -> None:
        self._distance = distance_transform_edt(~mask) - 0.5
        rows, columns = np.nonzero((self._distance > _BAND_PX[0]) & (self._distance < _BAND_PX[1]))
        self._pixels = rows[::_STEP], columns[::_STEP]

    def read_background(self, reference: Flow) -> Background:
        """Look up the background's motion for each sampled pixel beside the person's outline.

        The motion is read at the nearest pixel that is more than 15 pixels away from the person.

        Args:
            reference: A flow that is accurate on the background, such as RAFT's, shape (H, W, 2).

        Returns:
            The flow in pixels as float16, shape (n, 2).
        """
        is_near = self._distance <= _BACKGROUND_PX
        _, (rows, columns) = distance_transform_edt(is_near, return_indices=True)
        return reference[rows, columns][self._pixels].astype(np.float16)

    def measure_halo(self, flow: Flow, background: Background) -> float:
        """Measure how much a flow bleeds from the person onto the background beside the outline.

        Args:
            flow: The flow to score in pixels, shape (H, W, 2).
            background: The background's motion at the sampled pixels, from `read_background`.

        Returns:
            The mean endpoint error of the sampled pixels against the background's motion, in
            pixels. Each pixel's error is capped at 10.
        """
        return float(norm(flow[self._pixels] - background).clip(max=MAX_ERROR_PX).mean())
