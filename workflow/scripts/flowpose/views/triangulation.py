"""The joints in which the poses of several cameras agree best.

A camera measures a joint well across its ray, and roughly along it. The distance of the whole
person is still less certain, so in each frame, each camera may shift all joints along their rays.
The result is the weighted least-squares solution. Unlike a plain triangulation, it is also defined
for cameras that face each other, and for joints that only one camera sees.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points3D
from flowpose.geometry.vectors import is_finite, mask_points, norm, normalize

# The typical errors of a joint across and along its ray, and that of the person's distance.
SIGMA_ACROSS_M = 0.02
SIGMA_ALONG_M = 0.07
SIGMA_DISTANCE_M = 0.3
# Keeps the equations regular for joints that no camera has.
_MIN_INFORMATION = 1e-9

ViewPoints = Float[np.ndarray, "V T J 3"]  # the joints as each of V cameras has them
ViewWeights = Float[np.ndarray, "V T J"]
Extrinsics = Float[np.ndarray, "V 4 4"]  # from the world to each camera


@dataclass(frozen=True)
class Triangulation:
    """The joints, and how far each camera is from them.

    Attributes:
        joints: In the world, m, shape (T, J, 3); NaN if no camera has a weight.
        covariance: Their covariance without the shifts, m², shape (T, J, 3, 3).
        across: The residual of each camera across its ray, m, shape (V, T, J, 3).
        along: The residual along its ray, after the shift, m, shape (V, T, J).
        shifts: The correction of the person's distance from each camera, m, shape (V, T).
    """

    joints: Points3D
    covariance: Float[np.ndarray, "T J 3 3"]
    across: ViewPoints
    along: ViewWeights
    shifts: Float[np.ndarray, "V T"]

    @property
    def deviations(self) -> ViewWeights:
        """The Mahalanobis distance of each camera's joints from the result."""
        return np.hypot(norm(self.across) / SIGMA_ACROSS_M, self.along / SIGMA_ALONG_M)


def triangulate(points: ViewPoints, weights: ViewWeights, extrinsics: Extrinsics) -> Triangulation:
    """Combine the joints of V cameras.

    Args:
        points: The joints in the axes of each camera, m, shape (V, T, J, 3); NaN where unknown.
        weights: Factors for their inverse variances, 0 to 1, shape (V, T, J).
        extrinsics: The transform from the world to each camera, shape (V, 4, 4).

    Returns:
        The joints in the world. The residuals of unknown joints are 0.
    """
    known = is_finite(points)
    weights, points = np.where(known, weights, 0), np.where(known[..., None], points, [0, 0, 1])
    rotations, translations = extrinsics[:, None, :3, :3], extrinsics[:, None, None, :3, 3]
    points, rays = (points - translations) @ rotations, normalize(points) @ rotations

    # The inverse covariance of a point is across * I + (along - across) * ray ray'.
    across, along = weights / SIGMA_ACROSS_M**2, weights / SIGMA_ALONG_M**2
    excess = (along - across)[..., None] * rays
    information = (across.sum(0)[..., None, None] + _MIN_INFORMATION) * np.eye(3)
    covariance = np.linalg.inv(information + np.moveaxis(excess, 0, -1) @ np.moveaxis(rays, 0, -2))
    weighted = across[..., None] * points + excess * np.vecdot(rays, points)[..., None]
    joints = np.matvec(covariance, weighted.sum(0))

    # Solve for the shifts with the joints eliminated (Schur complement), and substitute back.
    couplings = along[..., None] * rays
    d_joints = np.matvec(covariance, couplings)
    hessian = (along.sum(2).T[..., None] + 1 / SIGMA_DISTANCE_M**2) * np.eye(len(points))
    hessian -= np.einsum("utjk,vtjk->tuv", couplings, d_joints)
    gradient = np.vecdot(couplings, joints - points).sum(2)
    shifts = np.linalg.solve(hessian, gradient.T[..., None])[..., 0].T
    joints = joints + (shifts[..., None, None] * d_joints).sum(0)

    errors = np.where(known[..., None], joints - points, 0)
    depth = np.vecdot(errors, rays)
    return Triangulation(
        mask_points(joints, np.any(weights > 0, axis=0)),
        covariance,
        errors - depth[..., None] * rays,
        np.where(known, depth - shifts[..., None], 0),
        shifts,
    )
