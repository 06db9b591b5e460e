"""The pose that a network sees in 2D joints, with all joints of METRO_14."""

from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.pose.camera import Camera
from flowpose.pose.lifting import WEIGHTS, lift
from flowpose.pose.skeletons import HEAD_ABOVE_NECK, HIPS, METRO_14

# The network does not know neck and head, the last two joints.
_N = 12
# If the network expects this error, m, MediaPipe's joint counts as much as its own. This is more
# than MediaPipe's usual error, because the network has already used MediaPipe's depths.
_ESTIMATE_M = 0.15
_NECK, _SHOULDERS = METRO_14.index["neck"], [METRO_14.index[f"{side}_shoulder"] for side in "rl"]


def lifted(
    detections: Float[np.ndarray, "T 14 2"],
    weights: Float[np.ndarray, "T 14"],
    camera: Camera,
    time: Float[np.ndarray, "T"],
    estimate: Float[np.ndarray, "T 14 3"] | None = None,
    network: Path | str = WEIGHTS,
) -> Float[np.ndarray, "T 14 3"]:
    """A person's pose by a network that has learned from motion capture how people move.

    Args:
        detections: px of the frames; NaN where there is none.
        weights: of the detections, 0 to 1.
        time: of each frame, s.
        estimate: an estimate to correct, m, in the axes of a camera that points at the person.
            Without one, the person gets the size of an average adult, and joints that were not
            detected in some frames are interpolated.
        network: the file with its weights.

    Returns:
        M, relative to the hips, in the axes of a camera that points at the person.
    """
    rays = np.pad(camera.rays(detections[:, :_N]), ((0, 0), (0, 0), (0, 1)), constant_values=1)
    if estimate is None:
        joints, _ = lift(*_without_gaps(rays, weights[:, :_N], time), time, None, network)
    else:
        known = estimate[:, :_N] - estimate[:, :_N].mean(1, keepdims=True)
        joints, error = lift(rays, weights[:, :_N], time, estimate[:, :_N], network)
        # Both poses count by how sure they are.
        part = _ESTIMATE_M**2 / (_ESTIMATE_M**2 + error**2)
        joints = known + part[..., None] * (joints - known)
    joints = joints - joints[:, HIPS].mean(1, keepdims=True)
    neck = joints[:, _SHOULDERS].mean(1)
    head = HEAD_ABOVE_NECK * neck
    if estimate is not None:
        head = estimate[:, -1] - estimate[:, _NECK]
    return np.concatenate([joints, neck[:, None], (neck + head)[:, None]], axis=1)


def _without_gaps(
    rays: Float[np.ndarray, "T 12 3"],
    weights: Float[np.ndarray, "T 12"],
    time: Float[np.ndarray, "T"],
) -> tuple[Float[np.ndarray, "T 12 3"], Float[np.ndarray, "T 12"]]:
    """Interpolate joints, and their weights, over frames in which they were not detected."""
    values = np.dstack([rays, weights])
    for joint in values.transpose(1, 2, 0):
        known = np.isfinite(joint).all(0) & (joint[-1] > 0)
        if known.any():
            joint[:] = [np.interp(time, time[known], row[known]) for row in joint]
    return values[..., :3], values[..., 3]
