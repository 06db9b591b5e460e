"""A linear joint regressor: from MediaPipe's landmarks to the anatomical centres of the joints.

The offset from a landmark to its joint centre depends on the pose and on the direction of view.
training/learn_joint_centres.py has fitted it to five people by ridge regression (docs/lifter.md).
"""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose._utils.batches import in_batches
from flowpose.arrays import Joints3D
from flowpose.geometry.skeletons import HIPS, NECK, SHOULDERS
from flowpose.geometry.vectors import body_axes, left_to_right, norm, root_relative
from flowpose.readers.npz import read_npz

REGRESSOR_FILE = Path(__file__).with_suffix(".npz")
# The regressor has the joints of the limbs, but not neck and head, the last two of METRO_14.
N_LIMB_JOINTS = 12
# Features are clipped to this many standard deviations. Poses unlike those of the training data,
# such as a handstand, would otherwise get large corrections.
_MAX_Z_SCORE = 2.5


@dataclass(frozen=True)
class JointRegressor:
    """A linear regression from the features of a pose to the offsets of its joints.

    The names of the attributes are the keys of `REGRESSOR_FILE`.

    Attributes:
        mean: The mean of each feature.
        spread: The standard deviation of each feature.
        offsets: The intercept: the mean offsets, in the axes of the trunk and in its lengths.
        slopes: The coefficients: how the offsets change with the standardised features.
    """

    mean: Float[np.ndarray, "45"]
    spread: Float[np.ndarray, "45"]
    offsets: Float[np.ndarray, "36"]
    slopes: Float[np.ndarray, "45 36"]


@in_batches
def regress_joint_centres(joints: Joints3D, regressor: JointRegressor | None = None) -> Joints3D:
    """Move MediaPipe's landmarks to the centres of the joints; both in m, shape (T, 14, 3).

    Args:
        regressor: None is the one in `REGRESSOR_FILE`.
    """
    regressor = regressor or JointRegressor(**read_npz(REGRESSOR_FILE))
    axes, length = compute_trunk_frame(joints)
    z_scores = (compute_features(joints) - regressor.mean) / regressor.spread
    offsets = regressor.offsets + z_scores.clip(-_MAX_Z_SCORE, _MAX_Z_SCORE) @ regressor.slopes
    centres = joints.copy()
    centres[:, :N_LIMB_JOINTS] += (length * offsets).reshape(-1, N_LIMB_JOINTS, 3) @ axes
    # The neck stays between the shoulders, and the head moves with it.
    centres[:, NECK:] += centres[:, SHOULDERS].mean(1, keepdims=True) - joints[:, NECK, None]
    return centres


def compute_features(joints: Joints3D) -> Float[np.ndarray, "T 45"]:
    """Compute the regressor's input, which describes the pose and the direction of view.

    Args:
        joints: METRO_14 joints in the camera's axes, m, shape (T, 14, 3).

    Returns:
        For each frame, the 12 joints of the limbs in the axes of the trunk and in its lengths, and
        then these three axes; shape (T, 45).
    """
    axes, length = compute_trunk_frame(joints)
    in_trunk_axes = root_relative(joints)[:, :N_LIMB_JOINTS] @ axes.swapaxes(1, 2)
    return np.hstack([in_trunk_axes.reshape(-1, 3 * N_LIMB_JOINTS) / length, axes.reshape(-1, 9)])


def compute_trunk_frame(
    joints: Joints3D,
) -> tuple[Float[np.ndarray, "T 3 3"], Float[np.ndarray, "T 1"]]:
    """Compute the regressor's coordinate frame from METRO_14 joints in m, shape (T, 14, 3).

    Returns:
        The axes of the trunk as rows (left, up and forward), shape (T, 3, 3), and its length from
        the hips to the neck, m, shape (T, 1).
    """
    spine = root_relative(joints)[:, NECK]
    across = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    forward, up, right = body_axes(spine, across).swapaxes(0, 1)
    return np.stack([-right, up, forward], axis=1), norm(spine)[:, None]
