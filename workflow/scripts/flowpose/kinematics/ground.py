"""Estimating the ground plane from the foot contacts of a pose."""

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Points3D, Times
from flowpose.geometry.skeletons import ANKLES, HIPS, NECK
from flowpose.geometry.vectors import norm, normalize, orthonormal_axes

# The height of the ankle joint above the ground.
_ANKLE_HEIGHT_M = 0.08
# A foot is in contact with the ground if its ankle is slower than this,
_MAX_CONTACT_SPEED_M_S = 0.3
# and at most this much higher than the other ankle.
_MAX_CONTACT_HEIGHT_M = 0.08
# Contacts in the same grid cell of this size count as one footprint.
_CELL_SIZE_M = 0.3
# The typical error of an ankle's height.
_HEIGHT_SIGMA_M = 0.05
# The typical error of the camera's tilt, as a slope.
_SLOPE_SIGMA = 0.1
# A plane that differs more from the prior is a staircase or a hill.
_MAX_SLOPE_DEVIATION = 2.5 * _SLOPE_SIGMA
# A body is straight if the cosine between its legs and its trunk is above this.
_MIN_STRAIGHT_COSINE = 0.94
# A straight body is upright if it leans by less than this slope in the image plane,
_MAX_SIDEWAYS_SLOPE = 0.2
# and by less than this slope in depth, which includes the tilt of the camera.
_MAX_DEPTH_SLOPE = 0.8


def align_to_ground(joints: Points3D, time: Times) -> Points3D:
    """Transform joints from camera coordinates to world coordinates with a level ground.

    The ground is the plane through the foot contacts. A person who stays in place shows only its
    height. Then the camera is assumed to be tilted so that the person stands upright.

    Args:
        joints: METRO_14 or WITH_FEET in camera coordinates in m, shape (T, J, 3). The hips and
            ankles must be finite.
        time: The time of each frame in s, shape (T,).

    Returns:
        The joints in m, shape (T, J, 3). x is right as the camera sees it, y is up, and z points
        toward the camera. The ground is at y = 0, and the hips start at x = z = 0.
    """
    ankles = joints[:, ANKLES]
    ankle_y = ankles[..., 1]  # y is down, so the lower ankle has the larger value
    is_slow = norm(np.gradient(ankles, time, axis=0)) < _MAX_CONTACT_SPEED_M_S
    is_low = ankle_y > ankle_y.max(1, keepdims=True) - _MAX_CONTACT_HEIGHT_M
    in_contact = is_slow & is_low
    if in_contact.any():
        contacts = ankles[in_contact]
    else:
        contacts = ankles[range(len(ankles)), ankle_y.argmax(1)]

    prior_slopes = np.array([0, _estimate_tilt(joints, in_contact)])
    slope_x, slope_z = _fit_slopes(contacts, prior_slopes)
    normal = np.array([[slope_x, -1, slope_z]])
    up, right, forward = orthonormal_axes(normal, np.eye(1, 3))[0]

    world = joints @ np.column_stack([right, up, -forward])
    # The median is robust to jumps and to outliers.
    world[..., 1] += _ANKLE_HEIGHT_M - np.median(contacts @ up)
    world[..., [0, 2]] -= world[0, HIPS].mean(0)[[0, 2]]
    return world


def _fit_slopes(
    contacts: Float[np.ndarray, "n 3"], prior_slopes: Float[np.ndarray, "2"]
) -> Float[np.ndarray, "2"]:
    """Return a and b of the plane y = a x + b z + c, by ridge regression toward a prior."""
    # A foot has the same error throughout a contact, for example because its heel is up. So each
    # footprint has the same total weight.
    cells = (contacts[:, [0, 2]] / _CELL_SIZE_M).round()
    _, cell_index = np.unique(cells, axis=0, return_inverse=True)
    weights = 1 / np.bincount(cell_index)[cell_index]

    centred = contacts - np.average(contacts, axis=0, weights=weights)
    A = centred[:, [0, 2]]
    AtW = weights * A.T
    ridge = (_HEIGHT_SIGMA_M / _SLOPE_SIGMA) ** 2 * np.eye(2)
    slopes = np.linalg.solve(AtW @ A + ridge, AtW @ centred[:, 1] + ridge @ prior_slopes)
    if np.linalg.norm(slopes - prior_slopes) > _MAX_SLOPE_DEVIATION:
        return prior_slopes
    return slopes


def _estimate_tilt(joints: Points3D, in_contact: Bool[np.ndarray, "T 2"]) -> float:
    """Return the slope by which the upright person leans away from the camera; 0 if unknown."""
    ankles = joints[:, ANKLES].mean(1)
    hips = joints[:, HIPS].mean(1)
    neck = joints[:, NECK]
    cosine = (normalize(hips - ankles) * normalize(neck - hips)).sum(-1)
    x, y, z = (neck - ankles).T
    height = -y
    upright = (
        (cosine > _MIN_STRAIGHT_COSINE)
        & in_contact.any(1)
        & (np.abs(x) < _MAX_SIDEWAYS_SLOPE * height)
        & (np.abs(z) < _MAX_DEPTH_SLOPE * height)
    )
    return float(np.median(z[upright] / height[upright])) if upright.any() else 0.0
