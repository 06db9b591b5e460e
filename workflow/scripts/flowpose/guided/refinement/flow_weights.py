"""The measurements that the pose refinement takes from the optical flow.

`sample_joint_flow` tracks the keypoints through a dense flow, `compute_flow_weights` rates how
reliable the flow at each keypoint is, and `add_foot_contact` detects when the feet are on the
ground.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Joints3D, Values, Vectors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import is_finite, norm
from flowpose.guided.refinement.energy import Observations
from flowpose.types.camera import Rotations
from flowpose.types.flow import TRACK_STEPS, JointFlow

# The forward-backward error at which the flow gets the weight 1/2, in metres at the person's depth.
_FB_ERROR_SCALE_M = 0.03
# An ankle that is slower than this speed, in m/s, is probably on the ground.
_CONTACT_M_S = 0.2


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


def add_foot_contact(
    observations: Observations,
    joints: Joints3D,
    root: Vectors,
    camera: PinholeCamera,
    rotation: Rotations | None,
) -> Observations:
    """Estimate when each foot is on the ground, from how slowly its ankle moves in the image.

    The ankle's speed v is measured twice, from the optical flow and from consecutive keypoints,
    after the camera's rotation is removed. Each speed gives the contact score exp(-(v / 0.2 m/s)²).
    The flow-based score is multiplied by the flow's reliability (0 to 1). The result is the larger
    of the two scores.

    Args:
        observations: The keypoints of T frames and their flow. A flow of NaN counts as no motion.
        joints: The 3D joints relative to the root in metres, shape (T, 14, 3). Their projection
            stands in for missing keypoints.
        root: The root translation in camera coordinates in metres, shape (T, 3). The root's depth
            converts speeds from pixels to metres.
        camera: The intrinsics of each frame.
        rotation: The rotations from the axes of each frame's camera to fixed axes, shape (T, 3, 3),
            or None for a static camera.

    Returns:
        A copy of the observations with `foot_contact`: scores from 0 to 1 for the right and the
        left foot between consecutive frames, shape (T-1, 2).
    """
    keypoints, projected = observations.keypoints, camera.project(joints + root[:, None])
    ankles = np.where(np.isfinite(keypoints), keypoints, projected)[:, ANKLES]
    next_camera = camera.select_frames(slice(1, None))

    def measure_contact(ends: Float[np.ndarray, "pairs 2 2"]) -> Float[np.ndarray, "pairs 2"]:
        """Score from 0 to 1 whether each foot is on the ground: the slower its ankle, the higher.

        `ends` holds the pixel positions of both ankles in the second frame of each pair of
        consecutive frames. Their positions in the first frame come from the enclosing function.
        """
        if rotation is not None:
            ends = next_camera.rotate_pixels(ends, rotation[:-1].mT @ rotation[1:])
        # Compare viewing rays, because pixels would also shift when the crop follows the person.
        steps = next_camera.unproject(ends) - camera.unproject(ankles)[:-1]
        speed = norm(steps) * root[:-1, 2:] / np.diff(observations.time)[:, None]
        return np.exp(-((speed / _CONTACT_M_S) ** 2))

    by_flow = measure_contact(ankles[:-1] + np.nan_to_num(observations.joint_flow[:, ANKLES]))
    by_keypoint = measure_contact(ankles[1:])
    contact = np.maximum(observations.flow_weights[:, ANKLES] * by_flow, by_keypoint)
    return replace(observations, foot_contact=contact)
