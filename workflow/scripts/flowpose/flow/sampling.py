"""Sampling flow fields at points with little memory, and removing the motion of the view."""

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Flow, Flows, JointMask, Points2D
from flowpose.errors import check
from flowpose.video.frames_file import FollowingView, View

# Fraction of the image's longer side. During the refinement, most joints move less.
_MARGIN = 1 / 40


class FlowPatches:
    """A square of each flow field around each point, px.

    For 1,000 fields of 1000 x 1000 px and 14 joints, this takes 300 MB instead of 8 GB. If a pixel
    outside a square is needed, the field is read again, and its squares move there. Outside the
    image, the flow at the border is repeated.
    """

    def __init__(
        self, flows: Flows, points: Float[np.ndarray, "pairs J 2"], margin: int | None = None
    ) -> None:
        """Read squares that reach `margin` px from the points; (0, 0) stands for NaN."""
        counts = f"{len(flows)} fields for {len(points)} pairs of frames"
        check(len(flows) == len(points), "flow", counts)
        height, width = flows[0].shape[:2]
        self.size = width, height
        self._flows = flows
        self._margin = round(_MARGIN * max(height, width)) if margin is None else margin
        self._side = 2 * self._margin + 2
        shape = points.shape[:2]
        self._origin = np.zeros((*shape, 2), np.intp)
        self._values = np.empty((*shape, self._side, self._side, 2), np.float32)
        self._first = np.arange(points[..., 0].size).reshape(shape) * self._side**2
        centres = np.clip(np.nan_to_num(points), 0, np.array(self.size) - 1).astype(np.intp)
        for t in range(len(flows)):
            self._read(t, centres[t])

    def corners(
        self, x: Int[np.ndarray, "pairs J"], y: Int[np.ndarray, "pairs J"]
    ) -> tuple[Float[np.ndarray, "pairs J 2"], ...]:
        """Flow at pixels (x, y), (x + 1, y), (x, y + 1), (x + 1, y + 1) of each field."""
        local_x, local_y = x - self._origin[..., 0], y - self._origin[..., 1]
        last = self._side - 2
        beyond = (np.minimum(local_x, local_y) < 0) | (np.maximum(local_x, local_y) > last)
        if beyond.any():
            for t in np.flatnonzero(beyond.any(1)).tolist():
                self._read(t, np.stack([x[t], y[t]], -1))
            return self.corners(x, y)
        index = self._first + local_y * self._side + local_x
        pixels = self._values.reshape(-1, 2)
        return tuple(
            pixels.take(index + offset, axis=0) for offset in (0, 1, self._side, self._side + 1)
        )

    def _read(self, t: int, centres: Int[np.ndarray, "J 2"]) -> None:
        self._origin[t] = centres - self._margin
        width, height = self.size
        steps = np.arange(self._side)
        columns, rows = (self._origin[t, :, i, None] + steps for i in (0, 1))
        columns, rows = np.clip(columns, 0, width - 1), np.clip(rows, 0, height - 1)
        pixels = self._flows[t].reshape(-1, 2)
        self._values[t] = pixels.take(rows[:, :, None] * width + columns[:, None], axis=0)


def sample_flow(flow: FlowPatches, points: Points2D) -> tuple[Points2D, JointMask]:
    """The bilinear flow at points (x, y), and which are between the outermost pixel centres.

    Pixel centres are at whole numbers. Points that are not finite get a flow of 0.
    """
    limit = np.array(flow.size, points.dtype) - 1
    nearest = np.clip(np.nan_to_num(points), 0, limit)
    corner = nearest.astype(np.intp)
    right, down = np.moveaxis(nearest - corner.astype(points.dtype), -1, 0)[..., None]
    a, b, c, d = flow.corners(corner[..., 0], corner[..., 1])
    top, bottom = a + (b - a) * right, c + (d - c) * right
    known = np.isfinite(points).all(-1, keepdims=True)
    inside = (points == nearest).all(-1)
    return np.where(known, top + (bottom - top) * down, 0), inside


def steady_flow(flow: Flow, view: View | FollowingView, t: int) -> Flow:
    """The flow of pair `t` without the motion of the view, px."""
    if isinstance(view, View):
        return flow
    rows, columns = np.indices(flow.shape[:2], np.float32)
    places = np.stack([columns, rows], -1)
    return flow - (view.in_next(t, places) - places).astype(flow.dtype)
