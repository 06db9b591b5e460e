"""Two errors of a flow at a person's outline. They need masks, but no true flow."""

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import distance_transform_edt

from flowpose.arrays import Flow, Mask
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import warp

# The second to the sixth pixel from the outline count. A hand-drawn mask errs in the first.
_BAND_PX = 1.4, 6
# From this distance on, the reference flow is trusted to be that of the background.
_BACKGROUND_PX = 15
# A few lost pixels must not outweigh all others.
_MAX_ERROR_PX = 10


def compute_signed_distance(mask: Mask) -> Float[np.ndarray, "H W"]:
    """Compute each pixel's distance from the outline of a mask, px. It is negative outside."""
    inside, outside = distance_transform_edt(mask), distance_transform_edt(~mask)
    return np.where(mask, inside - 0.5, 0.5 - outside).astype(np.float32)


class Outline:
    """The outline of a person in a pair of frames.

    Args:
        masks: The person in both frames.
        reference: A good flow, px. It is only read far from the person.

    Attributes:
        inner_band: The pixels of the first frame that are just inside the outline.
        outer_band: Those that are just outside it.
    """

    def __init__(self, masks: Bool[np.ndarray, "2 H W"], reference: Flow) -> None:
        self._distance, self._next_distance = map(compute_signed_distance, masks)
        in_band = (abs(self._distance) > _BAND_PX[0]) & (abs(self._distance) < _BAND_PX[1])
        self.inner_band, self.outer_band = in_band & masks[0], in_band & ~masks[0]
        is_near = self._distance >= -_BACKGROUND_PX
        _, (rows, columns) = distance_transform_edt(is_near, return_indices=True)
        self._background = reference[rows, columns]

    def score(self, flow: Flow) -> dict[str, float]:
        """Compute both errors of a flow, px.

        Returns:
            `inside`: a pixel of the inner band should arrive equally deep in the next mask.
            `halo`: a pixel of the outer band should move like the nearest background.
        """
        inside = abs(warp(self._next_distance, flow) - self._distance)[self.inner_band]
        halo = norm(flow - self._background)[self.outer_band]
        return {
            "inside": float(inside.clip(max=_MAX_ERROR_PX).mean()),
            "halo": float(halo.clip(max=_MAX_ERROR_PX).mean()),
        }
