"""Where optical flow can be trusted, and what it says about the joints."""

from functools import partial

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from flowpose._utils.streams import Stream
from flowpose.arrays import FbErrorMap, Flows, Joints2D, Pixels, Times, Values, Vectors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.skeletons import ANKLES
from flowpose.geometry.vectors import is_finite, norm

# The forward-backward error at which the trust is one half, m at the person.
_HALF_M = 0.03
# An ankle that moves less than this within 0.1 s, m, probably rests on the ground.
_STILL_M = 0.02
_linear = partial(map_coordinates, order=1, mode="nearest")
FlowTrust = Float[np.ndarray, "T-1 14"]  # 0 to 1
# The joints of each frame, followed along the flow for one frame, for two, and so on.
Carried = Float[np.ndarray, "steps T 14 2"]


def trust_in_flow(
    joints: Joints2D, fb_errors: Stream[FbErrorMap] | None, size: tuple[int, int], px_per_m: Values
) -> FlowTrust:
    """Trust in the flow of a `size` (height, width) at each joint: Geman and McClure's weight."""
    if fb_errors is None:
        return is_finite(joints[:-1]).astype(float)
    cells = np.array(fb_errors[0].shape[::-1]) / size[::-1]
    points = ((np.nan_to_num(joints[:-1]) + 0.5) * cells - 0.5).astype(np.float32)
    found = [_linear(fb_errors[t], at.T[::-1]) for t, at in enumerate(points)]
    miss_m = np.array(found) / px_per_m[:-1, None]
    return np.where(is_finite(joints[:-1]), 1 / (1 + (miss_m / _HALF_M) ** 2), 0)


def resting(
    places: Joints2D,
    moved: Pixels,
    trust: FlowTrust,
    origin: Vectors,
    camera: PinholeCamera,
    time: Times,
) -> Float[np.ndarray, "T-1 2"]:
    """How surely ANKLES rest, 0 to 1: the flow there (`moved`), or the detection, hardly moves."""
    rays, pace = camera.unproject(places), 0.1 / np.diff(time)[:, None]
    followed = camera.select_frames(slice(1, None)).unproject(places[:-1] + np.nan_to_num(moved))

    def speed(to: Float[np.ndarray, "n 14 2"]) -> Float[np.ndarray, "n 2"]:
        """M per 0.1 s, if the person's distance does not change."""
        return norm(to - rays[:-1])[:, ANKLES] * origin[:-1, 2:] * pace

    by_flow = trust[:, ANKLES] * np.exp(-((speed(followed) / _STILL_M) ** 2))
    by_detection = np.exp(-((speed(rays[1:]) / _STILL_M) ** 2))
    return np.maximum(by_flow, by_detection)


def carry(flow: Flows, points: Joints2D, steps: int) -> Carried:
    """Follow points along the flow, until they leave the image. Each field is read once."""
    carried = np.full((steps, *points.shape), np.nan, np.float32)
    for t in range(len(points) - 1):
        # The points of the last frames have reached frame t, and all move on together.
        ago = np.arange(min(steps, t + 1))
        now = np.stack([points[t], *carried[ago[:-1], t - ago[1:]]])
        carried[ago, t - ago] = now + sample_flow(flow[t], now)
    return carried
