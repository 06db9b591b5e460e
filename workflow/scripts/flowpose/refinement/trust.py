"""Where optical flow can be trusted, and what it says about the joints."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose.arrays import Flow, Flows, Joints2D, Miss, Pixels, Times, Vectors
from flowpose.errors import check
from flowpose.pose.camera import Camera
from flowpose.pose.skeletons import ANKLES
from flowpose.runtime.streams import Stream

# The forward-backward error at which the trust is one half, m at the person.
_HALF_M = 0.03
# An ankle that moves less than this within 0.1 s, m, probably rests on the ground.
_STILL_M = 0.02


def flow_at(joints: Joints2D, flow: Flows) -> Float[np.ndarray, "T-1 14 2"]:
    """The flow at joints, px; NaN where a joint is not known or outside the image.

    Args:
        joints: px.
        flow: from each frame to the next, px.
    """
    check(len(flow) == len(joints) - 1, "flow", f"{len(flow)} fields for {len(joints)} frames")
    return np.stack([_sampled(flow[t], places) for t, places in enumerate(joints[:-1])])


def _sampled(field: Flow, points: Pixels) -> Pixels:
    """The bilinear flow at points, px; NaN outside the outermost pixel centres."""
    at = np.nan_to_num([points[..., 1], points[..., 0]], nan=-1)
    parts = [map_coordinates(field[..., i], at, float, order=1, cval=np.nan) for i in (0, 1)]
    return np.stack(parts, -1)


def trust_in_flow(
    joints: Joints2D, misses: Stream[Miss], size: tuple[int, int], px_per_m: Float[np.ndarray, "T"]
) -> Float[np.ndarray, "T-1 14"]:
    """Trust in the flow at each joint, 0 to 1: the weight of Geman and McClure's robust estimator.

    Args:
        joints: px; NaN where unknown, which gives 0.
        misses: forward-backward error of the flow, px, as the mean over cells of equal size.
        size: height and width of the frames, px.
        px_per_m: scale of the person.
    """
    cells = np.array(misses[0].shape[::-1]) / size[::-1]
    points = ((np.nan_to_num(joints[:-1]) + 0.5) * cells - 0.5).astype(np.float32)
    found = [
        map_coordinates(misses[t], at.T[::-1], order=1, mode="nearest")
        for t, at in enumerate(points)
    ]
    miss_m = np.array(found) / px_per_m[:-1, None]
    return np.where(np.isfinite(joints[:-1]).all(-1), 1 / (1 + (miss_m / _HALF_M) ** 2), 0)


def resting(
    places: Joints2D,
    moved: Float[np.ndarray, "T-1 14 2"],
    flow_trust: Float[np.ndarray, "T-1 14"],
    origin: Vectors,
    camera: Camera,
    time: Times,
) -> Float[np.ndarray, "T-1 2"]:
    """How surely the right and left ankle rest from each frame to the next, 0 to 1.

    An ankle rests if the flow there, or the detection itself, hardly moves in the image.

    Args:
        places: joints, px.
        moved: flow at the joints, px.
        flow_trust: trust in it, 0 to 1.
        origin: where the person is in front of the camera, m.
    """
    rays, pace = camera.rays(places), 0.1 / np.diff(time)[:, None]
    followed = camera.part(slice(1, None)).rays(places[:-1] + np.nan_to_num(moved))

    def speed(to: Float[np.ndarray, "n 14 2"]) -> Float[np.ndarray, "n 2"]:
        """M per 0.1 s, if the person's distance does not change."""
        return np.linalg.norm(to - rays[:-1], axis=-1)[:, ANKLES] * origin[:-1, 2:] * pace

    by_flow = flow_trust[:, ANKLES] * np.exp(-((speed(followed) / _STILL_M) ** 2))
    by_detection = np.exp(-((speed(rays[1:]) / _STILL_M) ** 2))
    return np.maximum(by_flow, by_detection)


def carry(flow: Flows, points: Joints2D, steps: int) -> Float[np.ndarray, "{steps} T 14 2"]:
    """Follow each frame's points along the flow to the next frame, the one after it, and so on.

    Each flow field is read once.

    Args:
        flow: from each frame to the next, px.
        points: px; NaN where unknown.
        steps: number of frames to follow them.

    Returns:
        px; NaN where the point is unknown, left the image, or the sequence ends.
    """
    n = len(points)
    carried = np.full((steps, *points.shape), np.nan, np.float32)
    for t in range(n - 1):
        starts = [t - step for step in range(min(steps, t + 1))]
        now = np.stack([points[t], *(carried[t - s - 1, s] for s in starts[1:])])
        moved = now + _sampled(flow[t], now)
        for step, s in enumerate(starts):
            carried[step, s] = moved[step]
    return carried
