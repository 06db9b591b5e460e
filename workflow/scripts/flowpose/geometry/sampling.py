"""Sampling flow fields at points, and compensating the motion of a tracking crop."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose.arrays import Flow, Flows, Pixels, Points2D
from flowpose.errors import check
from flowpose.geometry.frames import CropTransform, TrackingCrop


def compensate_crop_motion(flow: Flow, transform: CropTransform | TrackingCrop, t: int) -> Flow:
    """Subtract the flow that is caused by the motion of the crop.

    Args:
        flow: The flow from frame t to frame t + 1 in px, shape (H, W, 2).

    Returns:
        The flow in px of the frames. It is zero for what is static in the video.
    """
    if isinstance(transform, CropTransform):
        return flow
    rows, columns = np.indices(flow.shape[:2], np.float32)
    grid = np.stack([columns, rows], -1)
    crop_flow = transform.to_next_frame(t, grid) - grid
    return flow - crop_flow.astype(flow.dtype)


def sample_flow(flow: Flow, points: Pixels) -> Pixels:
    """Sample a flow field bilinearly.

    Args:
        flow: The field in px, shape (H, W, 2).
        points: Positions in px, shape (..., 2).

    Returns:
        The flow at the points, shape (..., 2). It is NaN for points that are not finite, or are
        beyond the outermost pixel centres.
    """
    coordinates = np.where(np.isfinite(points), points, -1).T[::-1]
    components = [
        map_coordinates(flow[..., axis], coordinates, float, order=1, cval=np.nan)
        for axis in (0, 1)
    ]
    return np.array(components).T


def sample_flow_at_joints(joints: Points2D, flows: Flows) -> Float[np.ndarray, "T-1 J 2"]:
    """Sample the flow at the joints of every frame but the last.

    Args:
        joints: Positions in px, shape (T, J, 2).
        flows: The T-1 fields from each frame to the next.

    Returns:
        The flow at the joints in px, shape (T-1, J, 2); NaN as in `sample_flow`.

    Raises:
        InputError: The number of fields is not T-1.
    """
    check(len(flows) == len(joints) - 1, "flow", f"{len(flows)} fields for {len(joints)} frames")
    return np.stack([sample_flow(flows[t], points) for t, points in enumerate(joints[:-1])])
