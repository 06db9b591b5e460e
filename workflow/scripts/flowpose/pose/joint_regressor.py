"""From MediaPipe's landmarks to the centres of joints, by a linear map that knows the pose."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Joints3D
from flowpose.geometry.skeletons import HIPS, NECK, SHOULDERS
from flowpose.geometry.vectors import body_axes, left_to_right, norm, root_relative
from flowpose.io.npz import read_npz

# training/learn_joint_centres.py has learned it from five people.
FILE = Path(__file__).with_suffix(".npz")
# The map does not know neck and head, the last two joints.
N = 12
# Poses unlike those that it learned from, such as a handstand, must not get large corrections.
_MOST_DEVIATIONS = 2.5


@dataclass(frozen=True)
class JointRegressor:
    """A linear regression from the `features` of a pose to the offsets of its joints."""

    mean: Float[np.ndarray, "45"]  # of the features
    spread: Float[np.ndarray, "45"]  # their standard deviation
    offsets: Float[np.ndarray, "36"]  # the mean offsets, in the axes and in lengths of the trunk
    slopes: Float[np.ndarray, "45 36"]  # how they change with the standardised features


def features(joints: Joints3D) -> Float[np.ndarray, "T 45"]:
    """The joints in the axes and in lengths of the trunk, and these axes in those of the camera."""
    axes, length = trunk(joints)
    own = root_relative(joints)[:, :N] @ axes.swapaxes(1, 2)
    return np.hstack([own.reshape(-1, 3 * N) / length, axes.reshape(-1, 9)])


def regress_joint_centres(joints: Joints3D, learned: JointRegressor | None = None) -> Joints3D:
    """A pose of MediaPipe with corrected joints; by default, with the map in FILE."""
    learned = learned or JointRegressor(**read_npz(FILE))
    axes, length = trunk(joints)
    unusual = (features(joints) - learned.mean) / learned.spread
    offsets = learned.offsets + unusual.clip(-_MOST_DEVIATIONS, _MOST_DEVIATIONS) @ learned.slopes
    centres = joints.copy()
    centres[:, :N] += (length * offsets).reshape(-1, N, 3) @ axes
    # The head moves with the neck.
    centres[:, NECK:] += centres[:, SHOULDERS].mean(1, keepdims=True) - joints[:, NECK, None]
    return centres


def trunk(joints: Joints3D) -> tuple[Float[np.ndarray, "T 3 3"], Float[np.ndarray, "T 1"]]:
    """The axes of the trunk (left, up and forward), and its length, m."""
    up = root_relative(joints)[:, NECK]
    right = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    forward, upward, right = body_axes(up, right).swapaxes(0, 1)
    return np.stack([-right, upward, forward], axis=1), norm(up)[:, None]
