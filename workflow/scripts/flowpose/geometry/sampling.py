"""Sampling flow fields at points, and removing the motion of the view."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose.arrays import Flow, Flows, Pixels, Points2D
from flowpose.errors import check
from flowpose.geometry.frames import CropTransform, TrackingCrop


def compensate_crop_motion(flow: Flow, view: CropTransform | TrackingCrop, t: int) -> Flow:
    """The flow of pair `t` without the motion of the view, px."""
    if isinstance(view, CropTransform):
        return flow
    rows, columns = np.indices(flow.shape[:2], np.float32)
    places = np.stack([columns, rows], -1)
    return flow - (view.to_next_frame(t, places) - places).astype(flow.dtype)


def sample_flow(flow: Flow, points: Pixels) -> Pixels:
    """The bilinear flow at points; NaN outside the outermost pixel centres."""
    at = np.where(np.isfinite(points), points, -1).T[::-1]
    parts = [map_coordinates(flow[..., i], at, float, order=1, cval=np.nan) for i in (0, 1)]
    return np.array(parts).T


def sample_flow_at_joints(joints: Points2D, flows: Flows) -> Float[np.ndarray, "T-1 J 2"]:
    """The same at the joints of each frame but the last."""
    check(len(flows) == len(joints) - 1, "flow", f"{len(flows)} fields for {len(joints)} frames")
    return np.stack([sample_flow(flows[t], places) for t, places in enumerate(joints[:-1])])
