"""Where optical flow can be trusted, and what it says about the joints."""

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.flow.sampling import FlowPatches, sample_flow
from flowpose.pose.camera import Camera
from flowpose.refinement.energy import FEET
from flowpose.runtime.streams import Stream

# The forward-backward error at which the trust is one half, m at the person.
_HALF_M = 0.03
# An ankle that moves less than this within 0.1 s, m, probably rests on the ground.
_STILL_M = 0.02


def flow_at(
    joints: Float[np.ndarray, "T 14 2"], flow: Stream[Float[np.ndarray, "H W 2"]]
) -> Float[np.ndarray, "T-1 14 2"]:
    """The flow at joints, px; NaN where a joint is not known or outside the image.

    Args:
        joints: px.
        flow: from each frame to the next, px.
    """
    places = joints[:-1]
    moved, inside = sample_flow(FlowPatches(flow, places, margin=1), places)
    return np.where(inside[..., None], moved, np.nan)


def trust_in_flow(
    joints: Float[np.ndarray, "T 14 2"],
    misses: Float[np.ndarray, "T-1 r c"],
    size: tuple[int, int],
    px_per_m: Float[np.ndarray, "T"],
) -> Float[np.ndarray, "T-1 14"]:
    """Trust in the flow at each joint, 0 to 1: the weight of Geman and McClure's robust estimator.

    Args:
        joints: px; NaN where unknown, which gives 0.
        misses: forward-backward error of the flow, px, as the mean over cells of equal size.
        size: height and width of the frames, px.
        px_per_m: scale of the person.
    """
    cells = np.array(misses.shape[:0:-1]) / size[::-1]
    points = ((np.nan_to_num(joints[:-1]) + 0.5) * cells - 0.5).astype(np.float32)
    found = [
        cv2.remap(miss, x[None], y[None], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)[0]
        for miss, (x, y) in zip(misses, points.transpose(0, 2, 1), strict=True)
    ]
    miss_m = np.array(found) / px_per_m[:-1, None]
    return np.where(np.isfinite(joints[:-1]).all(-1), 1 / (1 + (miss_m / _HALF_M) ** 2), 0)


def resting(
    places: Float[np.ndarray, "T 14 2"],
    moved: Float[np.ndarray, "T-1 14 2"],
    flow_trust: Float[np.ndarray, "T-1 14"],
    origin: Float[np.ndarray, "T 3"],
    camera: Camera,
    time: Float[np.ndarray, "T"],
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
        return np.linalg.norm(to - rays[:-1], axis=-1)[:, FEET] * origin[:-1, 2:] * pace

    by_flow = flow_trust[:, FEET] * np.exp(-((speed(followed) / _STILL_M) ** 2))
    by_detection = np.exp(-((speed(rays[1:]) / _STILL_M) ** 2))
    return np.maximum(by_flow, by_detection)
