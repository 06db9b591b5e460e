"""Read an optical flow field at given points, and remove the motion of a moving crop from it."""

import numpy as np
import scipy  # Its submodules load lazily, and few jobs need them.
from jaxtyping import Float

from flowpose.arrays import Flow, Flows, Pixels, Points2D
from flowpose.errors import check, format_count
from flowpose.geometry.frames import CropTransform, TrackingCrop


def compensate_crop_motion(flow: Flow, transform: CropTransform | TrackingCrop, t: int) -> Flow:
    """Remove from an optical flow the apparent motion that a moving crop causes.

    If the frames are cropped by a window that follows a person, even the static background seems to
    move. In the result, everything that is static in the video has a flow of zero.

    Args:
        flow: The flow from frame t to frame t + 1 in pixels of the cropped frames, shape (H, W, 2).
        transform: How each frame was cropped from the video. If the crop does not move, `flow` is
            returned unchanged.
        t: The index of the first frame of the pair.

    Returns:
        The compensated flow, with its vectors in pixels of frame t + 1, shape (H, W, 2).
    """
    if isinstance(transform, CropTransform):
        return flow
    rows, columns = np.indices(flow.shape[:2], np.float32)
    grid = np.stack([columns, rows], -1)
    crop_flow = transform.to_next_frame(t, grid) - grid
    return flow - crop_flow.astype(flow.dtype)


def sample_flow(flow: Flow, points: Pixels) -> Pixels:
    """Read an optical flow field at arbitrary positions, by bilinear interpolation.

    Args:
        flow: The flow field in pixels, shape (H, W, 2).
        points: The positions (x, y) in pixels, shape (..., 2).

    Returns:
        The flow at the points, shape (..., 2). It is NaN for points that are not finite, or that
        lie beyond the outermost pixel centres.
    """
    coordinates = np.where(np.isfinite(points), points, -1).T[::-1]
    components = [
        scipy.ndimage.map_coordinates(flow[..., axis], coordinates, float, order=1, cval=np.nan)
        for axis in (0, 1)
    ]
    return np.array(components).T


def sample_flow_at_joints(joints: Points2D, flows: Flows) -> Float[np.ndarray, "T-1 J 2"]:
    """Read the optical flow at the joints of a sequence, in every frame but the last.

    Args:
        joints: Positions in pixels of the frames, shape (T, J, 2).
        flows: The T-1 flow fields from each frame to the next, each of shape (H, W, 2).

    Returns:
        The bilinearly interpolated flow in pixels, shape (T-1, J, 2). It is NaN for joints that are
        missing or outside the image.

    Raises:
        InputError: The number of flow fields is not T-1.
    """
    problem = f"{format_count(len(flows), 'flow field')} for {format_count(len(joints), 'frame')}"
    remedy = "give one for each pair of consecutive frames, so one fewer than there are frames"
    check(len(flows) == len(joints) - 1, "flow", problem, remedy)
    return np.stack([sample_flow(flows[t], points) for t, points in enumerate(joints[:-1])])
