"""Standing a pose on the ground, for formats with y up."""

import numpy as np
from jaxtyping import Bool

from flowpose.arrays import Points3D, Times
from flowpose.pose.joint_angles import unit
from flowpose.pose.skeletons import HIPS, METRO_14

_ANKLES = [METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]]
# Height of the ankle joint above the ground, m.
_ANKLE_M = 0.08
# A foot stands if its ankle is slower than this, m/s, and at most this much above the other, m.
_SLOW, _ABOVE_M = 0.3, 0.08
# Feet in the same square of this size, m, are at the same place.
_PLACE_M = 0.3
# The usual errors of an ankle's height, m, and of the camera's tilt, as a slope.
_ERROR_M, _SLOPE = 0.05, 0.1
_STEEPEST = 2.5 * _SLOPE
# A body is straight if the cosine between legs and trunk is above this. It stands if it leans by
# less than these slopes in the image, and toward the camera.
_STRAIGHT, _ASIDE, _TOWARD = 0.94, 0.2, 0.8


def on_ground(joints: Points3D, time: Times) -> Points3D:
    """Joints with y up, on a level ground at y = 0, m.

    The ground is the plane on which the feet stand. A person who stays in place shows only its
    height. Then the camera is assumed to be tilted so that the person stands upright.

    x is right as the camera sees it, and z toward the camera. The person starts at x = z = 0.

    Args:
        joints: METRO_14 or WITH_FEET, in front of the camera (x right, y down, z forward).
        time: of each frame, s.
    """
    ankles = joints[:, _ANKLES]
    speed = np.linalg.norm(np.gradient(ankles, time, axis=0), axis=-1)
    stands = (speed < _SLOW) & (ankles[..., 1] > ankles[..., 1].max(1, keepdims=True) - _ABOVE_M)
    feet = (
        ankles[stands] if stands.any() else ankles[np.arange(len(ankles)), ankles[..., 1].argmax(1)]
    )
    # A foot that stands has the same error in all frames, for example because its heel is up. So
    # each place counts once.
    _, place = np.unique((feet[:, [0, 2]] / _PLACE_M).round(), axis=0, return_inverse=True)
    weights = 1 / np.bincount(place)[place]
    # The plane y = a x + b z + c, by ridge regression of the slopes a and b. With the median, jumps
    # and single errors do not matter for c.
    off = feet - np.average(feet, axis=0, weights=weights)
    across, ridge = off[:, [0, 2]], (_ERROR_M / _SLOPE) ** 2 * np.eye(2)
    weighted = weights * across.T
    upright = np.array([0, _tilt(joints, stands)])
    slopes = np.linalg.solve(weighted @ across + ridge, weighted @ off[:, 1] + ridge @ upright)
    # A steeper plane is a staircase or a hill.
    if np.linalg.norm(slopes - upright) > _STEEPEST:
        slopes = upright
    up = np.array([slopes[0], -1.0, slopes[1]])
    up /= np.linalg.norm(up)
    right = np.array([1.0, 0.0, 0.0]) - up[0] * up
    right /= np.linalg.norm(right)
    level = joints @ np.stack([right, up, np.cross(right, up)], axis=1)
    level[..., 1] += _ANKLE_M - np.median(feet @ up)
    level[..., [0, 2]] -= level[0, HIPS].mean(0)[[0, 2]]
    return level


def _tilt(joints: Points3D, stands: Bool[np.ndarray, "T 2"]) -> float:
    """How far the person leans away from the camera when they stand, as a slope; 0: not known."""
    ankles, hips = joints[:, _ANKLES].mean(1), joints[:, HIPS].mean(1)
    neck = joints[:, METRO_14.index["neck"]]
    straight = (unit(hips - ankles) * unit(neck - hips)).sum(-1) > _STRAIGHT
    x, y, z = (neck - ankles).T
    upright = straight & stands.any(1) & (np.abs(x) < _ASIDE * -y) & (np.abs(z) < _TOWARD * -y)
    return float(np.median(z[upright] / -y[upright])) if upright.any() else 0.0
