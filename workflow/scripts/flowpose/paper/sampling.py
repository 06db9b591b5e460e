"""The authors' lookup of the flow."""


import numpy as np
from jaxtyping import Int

from flowpose.arrays import Flows, Points2D
from flowpose.errors import check


class FlowSampler:
    """The authors' lookup of the flow, in a square of each field around each point.

    For 1,000 fields of 1000 x 1000 px and 14 joints, this takes 300 MB instead of 8 GB. If a point
    moves by more than `margin` px, its field is read again. Most move less than the default.
    """

    def __init__(self, flows: Flows, n_points: int, margin: int | None = None) -> None:
        self.size, self._flows = np.array(flows[0].shape[1::-1]), flows
        self._margin = round(self.size.max() / 40) if margin is None else margin
        shape, side = (len(flows), n_points), 2 * self._margin + 2
        # The upper left corners. At first, no point is in its square.
        self._origin = np.full((*shape, 2), -2 * side)
        self._values = np.empty((*shape, side, side, 2), np.float32)

    def __call__(self, points: Points2D) -> Points2D:
        """The flow at points; raises an InputError where the authors' code fails.

        Indices are clipped before the weights are computed, so a point on the last row or column,
        or outside, gets 0. A point whose coordinates are both whole numbers below the width and
        height reads that pixel, and negative ones count from the opposite border.
        """
        n, size, exact = len(self._flows), self.size, points.astype(np.float64)
        check(n == len(points), "flow", f"{n} fields for {len(points)} pairs of frames")
        low = np.floor(exact)
        whole = ((low == exact) & (exact < size)).all(-1, keepdims=True)
        problem = "a joint is too far outside the image for the reference's lookup of the flow"
        check(not (whole & (low < -size)).any(), "pose", problem, "use mode: default")
        a, b, c, d = self._corners(np.where(whole, low % size, low.clip(-1, size - 1)).astype(int))
        left, up = np.split(np.clip(low + 1, 0, size - 1) - exact, 2, -1)
        right, down = np.split(exact - np.clip(low, 0, size - 1), 2, -1)
        value = a * (left * up) + b * (right * up) + c * (left * down) + d * (right * down)
        return np.where(whole, a, value).astype(points.dtype)

    def _corners(self, pixels: Int[np.ndarray, "T J 2"]) -> list[Points2D]:
        """The flow at pixels, right of them, below them, and both. The border is repeated."""
        side, local = self._values.shape[2], pixels - self._origin
        for t in np.flatnonzero(((local < 0) | (local > side - 2)).any((1, 2))).tolist():
            self._origin[t], local[t] = pixels[t] - self._margin, self._margin
            along = np.clip(self._origin[t, :, None] + np.arange(side)[:, None], 0, self.size - 1)
            self._values[t] = self._flows[t][along[:, :, None, 1], along[:, None, :, 0]]
        # One index into all values is faster than one for each axis.
        at = np.arange(local.size // 2).reshape(local.shape[:2]) * side**2 + local @ [1, side]
        return [self._values.reshape(-1, 2).take(at + by, axis=0) for by in (0, 1, side, side + 1)]
