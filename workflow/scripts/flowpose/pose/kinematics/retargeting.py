"""Giving a refined pose back in the skeleton of its estimator."""

import numpy as np

from flowpose.arrays import Joints3D, Points3D
from flowpose.geometry.skeletons import HIPS, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import fit_similarity, norm, root_relative

# A neighbour's weight falls with this power of its distance. So only the nearest ones count.
_DISTANCE_POWER = 4
# A joint that is refined itself is nearer to one than this.
_MIN_DISTANCE_M = 1e-6


def retarget_pose(
    given: Points3D, skeleton: Skeleton, estimate: Joints3D, refined: Joints3D
) -> Points3D:
    """Move the joints of any skeleton as the refinement has moved its METRO_14 joints.

    Any other joint turns and grows with the whole body, and then follows its nearest neighbours.

    Args:
        given: The estimator's joints without gaps, m, shape (T, J, 3).
        estimate: Their METRO_14 joints after they were turned into the camera's axes, m.
        refined: The refined joints in those axes, m.

    Returns:
        The joints in m, shape (T, J, 3). They have the axes of `given`, and its middle of the hips.
    """
    main = convert_joints(given, skeleton, METRO_14)
    hips = main[:, HIPS].mean(1, keepdims=True)
    # A head that the skeleton lacks was only guessed.
    has_joint = np.isfinite(main).all((0, 2))
    given, main = given - hips, (main - hips)[:, has_joint]
    estimate, refined = (root_relative(joints)[:, has_joint] for joints in (estimate, refined))
    refined = refined @ fit_similarity(estimate.reshape(-1, 3), main.reshape(-1, 3))

    body = fit_similarity(main, refined)
    distances = np.median(norm(given[:, :, None] - main[:, None]), axis=0)  # (J, 14)
    weights = np.maximum(distances, _MIN_DISTANCE_M) ** -_DISTANCE_POWER
    weights /= weights.sum(1, keepdims=True)
    return np.asarray(hips + given @ body + weights @ (refined - main @ body))
