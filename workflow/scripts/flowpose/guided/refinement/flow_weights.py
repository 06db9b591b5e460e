"""The measurements that the pose refinement takes from the optical flow.

`sample_joint_flow` tracks the keypoints through a dense flow, and `compute_flow_weights` rates how
reliable the flow at each keypoint is.
"""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Values
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.vectors import is_finite
from flowpose.types.flow import TRACK_STEPS, JointFlow

# The forward-backward error at which the flow gets the weight 1/2, in metres at the person's depth.
_FB_ERROR_SCALE_M = 0.03


def sample_joint_flow(
    flow: Flows, keypoints: Joints2D, fb_errors: Stream[FbErrorMap] | None = None
) -> JointFlow:
    """Track the keypoints of every frame through the next three frames of a dense optical flow.

    Each flow field is read only once, so the fields can be streamed from a file.

    Args:
        flow: The T-1 flow fields, each of shape (H, W, 2), in pixels of the frames.
        keypoints: The starting points of the tracks in the same pixels, shape (T, 14, 2); NaN where
            undetected.
        fb_errors: T-1 maps of the flow's forward-backward error in the same pixels, at any
            resolution. If None, the error is taken to be 0.

    Returns:
        The tracks, which become NaN after they have left the image, and the forward-backward error
        at each keypoint.
    """
    tracks = np.full((TRACK_STEPS, *keypoints.shape), np.nan, np.float32)
    fb_error = np.zeros(keypoints[:-1].shape[:2])
    for t in range(len(keypoints) - 1):
        field = flow[t]
        # The tracks that started 0, 1, ... frames ago are now in frame t, and move on together.
        age = np.arange(min(TRACK_STEPS, t + 1))
        positions = np.stack([keypoints[t], *tracks[age[:-1], t - age[1:]]])
        tracks[age, t - age] = positions + sample_flow(field, positions)
        if fb_errors is not None:
            errors = fb_errors[t]
            cells_per_px = np.divide(errors.shape, field.shape[:2])[::-1]  # x and y
            cells = ((np.nan_to_num(keypoints[t]) + 0.5) * cells_per_px - 0.5).astype(np.float32)
            fb_error[t] = map_coordinates(errors, cells.T[::-1], order=1, mode="nearest")
    return JointFlow(tracks, fb_error)


def compute_flow_weights(flow: JointFlow, px_per_m: Values) -> Float[np.ndarray, "pairs 14"]:
    """Weight the optical flow at each keypoint by its forward-backward consistency.

    The forward-backward error e is converted from pixels to metres at the person, and gives the
    weight 1 / (1 + (e / 0.03 m)²) (Geman-McClure).

    Args:
        flow: The flow tracks of the keypoints in T frames, with their forward-backward errors.
        px_per_m: The scale of the person in each frame, in pixels per metre, shape (T,).

    Returns:
        Weights from 0 to 1, shape (T-1, 14); 0 where the keypoint or its flow is missing.
    """
    fb_error_m = flow.fb_error / px_per_m[:-1, None]
    weights = 1 / (1 + (fb_error_m / _FB_ERROR_SCALE_M) ** 2)
    return np.where(is_finite(flow.tracks[0, :-1]), np.nan_to_num(weights), 0)
