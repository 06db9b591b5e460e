"""The halo of a flow around a person's outline. It needs a mask, but no true flow."""

from scipy.ndimage import distance_transform_edt

from flowpose.arrays import Flow, Mask
from flowpose.geometry.vectors import norm

# The second to the sixth pixel from the outline count. A hand-drawn mask errs in the first.
_BAND_PX = 1.4, 6
# From this distance on, the reference flow is trusted to be that of the background.
_BACKGROUND_PX = 15
# A few lost pixels must not outweigh all others.
MAX_ERROR_PX = 10


class Outline:
    """The outline of a person in the first frame of a pair.

    Args:
        reference: A good flow, px. It is only read far from the person.

    Attributes:
        band: The pixels that are just outside the outline.
    """

    def __init__(self, mask: Mask, reference: Flow) -> None:
        distance = distance_transform_edt(~mask) - 0.5
        self.band = (distance > _BAND_PX[0]) & (distance < _BAND_PX[1])
        _, (rows, columns) = distance_transform_edt(distance <= _BACKGROUND_PX, return_indices=True)
        self._background = reference[rows, columns]

    def measure_halo(self, flow: Flow) -> float:
        """Measure how differently the band moves from the nearest background, px."""
        return float(norm(flow - self._background)[self.band].clip(max=MAX_ERROR_PX).mean())
