"""What the optical flow tells about the joints: its reliability, foot contacts and point tracks."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Pixels, Times, Values, Vectors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import is_finite, norm
from flowpose.pose.refinement.energy import TIME_UNIT_S

# The forward-backward error at which the flow gets the weight 1/2, in m at the person.
_FB_ERROR_SCALE_M = 0.03
# An ankle that moves less than this in 0.1 s is probably on the ground.
_CONTACT_SPEED_M = 0.02

FlowWeights = Float[np.ndarray, "T-1 14"]  # 0 to 1
# `tracks[k, t]` is where the flow has moved the points of frame t by frame t + k + 1, px.
Tracks = Float[np.ndarray, "steps T 14 2"]


def compute_flow_weights(
    keypoints: Joints2D,
    fb_errors: Stream[FbErrorMap] | None,
    *,
    image_shape: tuple[int, int],
    px_per_m: Values,
) -> FlowWeights:
    """Weight the flow at each keypoint by its forward-backward consistency.

    An error e gives the weight 1 / (1 + (e / 0.03 m)²) (Geman-McClure).

    Args:
        keypoints: Positions in px, shape (T, 14, 2); NaN where undetected.
        fb_errors: T-1 maps of the forward-backward error in px, at any resolution.
            If None, every detected keypoint gets the weight 1.
        image_shape: Height and width of the frames in px.
        px_per_m: Scale of the person in each frame, shape (T,).

    Returns:
        Weights from 0 to 1, shape (T-1, 14); 0 for undetected keypoints.
    """
    is_detected = is_finite(keypoints[:-1])
    if fb_errors is None:
        return is_detected.astype(float)
    cells_per_px = np.array(fb_errors[0].shape[::-1]) / image_shape[::-1]  # x and y
    cells = ((np.nan_to_num(keypoints[:-1]) + 0.5) * cells_per_px - 0.5).astype(np.float32)
    fb_error_px = [
        map_coordinates(fb_errors[t], xy.T[::-1], order=1, mode="nearest")
        for t, xy in enumerate(cells)
    ]
    fb_error_m = np.array(fb_error_px) / px_per_m[:-1, None]
    return np.where(is_detected, 1 / (1 + (fb_error_m / _FB_ERROR_SCALE_M) ** 2), 0)


def detect_foot_contact(
    keypoints: Joints2D,
    joint_flow: Pixels,
    flow_weights: FlowWeights,
    root: Vectors,
    camera: PinholeCamera,
    time: Times,
) -> Float[np.ndarray, "T-1 2"]:
    """Detect when the feet are on the ground: the ankle's flow or its keypoint hardly moves.

    A speed v gives the contact exp(-(v / 0.2 m/s)²). That of the flow is multiplied by its weight,
    and the larger of the two counts.

    Args:
        keypoints: Positions in px without gaps, shape (T, 14, 2).
        joint_flow: The flow at the keypoints, px, shape (T-1, 14, 2). NaN counts as no motion.
        flow_weights: The reliability of that flow, 0 to 1, shape (T-1, 14).
        root: The root translation, m, shape (T, 3). Its depth converts px to m.
        camera: The camera of the T frames.
        time: The time of each frame, s.

    Returns:
        The contact of the right and the left foot from frame t to t+1, 0 to 1, shape (T-1, 2).
    """
    inv_dt = TIME_UNIT_S / np.diff(time)[:, None]
    # Unlike px, rays do not change when the crop follows the person.
    rays = camera.unproject(keypoints)
    next_camera = camera.select_frames(slice(1, None))
    rays_after_flow = next_camera.unproject(keypoints[:-1] + np.nan_to_num(joint_flow))

    def compute_contact(next_rays: Float[np.ndarray, "n 14 2"]) -> Float[np.ndarray, "n 2"]:
        # In m per 0.1 s, for ankles at the depth of the root.
        speed = norm(next_rays - rays[:-1])[:, ANKLES] * root[:-1, 2:] * inv_dt
        return np.exp(-((speed / _CONTACT_SPEED_M) ** 2))

    contact_by_flow = flow_weights[:, ANKLES] * compute_contact(rays_after_flow)
    contact_by_keypoints = compute_contact(rays[1:])
    return np.maximum(contact_by_flow, contact_by_keypoints)


def propagate_points(flow: Flows, points: Joints2D, n_steps: int) -> Tracks:
    """Track the points of every frame along the flow. Each flow field is read once.

    Args:
        flow: The T-1 flow fields, px.
        points: Where the tracks start in each frame, px, shape (T, 14, 2).
        n_steps: For how many frames a point is tracked.

    Returns:
        The tracks, px, shape (n_steps, T, 14, 2). Element [k, t] is in frame t + k + 1. It is NaN
        if the track has left the image before, or if the sequence has ended.
    """
    tracks = np.full((n_steps, *points.shape), np.nan, np.float32)
    for t in range(len(points) - 1):
        # The tracks that started 0, 1, ... frames ago are now in frame t, and move on together.
        age = np.arange(min(n_steps, t + 1))
        positions = np.stack([points[t], *tracks[age[:-1], t - age[1:]]])
        tracks[age, t - age] = positions + sample_flow(flow[t], positions)
    return tracks
