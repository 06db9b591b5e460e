"""Poses whose positions in the image are easy to compute."""

import numpy as np

from flowpose.geometry.frames import CropTransform
from flowpose.geometry.weak_perspective import CROP_SIZE, SquareCrop
from flowpose.types.pose import Pose

# Frames that have the pixels of their video.
UNSCALED = CropTransform((0, 0, 1000, 1000))


def whole_image(n_frames, width, height):
    """The crop whose longer side is the image's, the same for all frames."""
    scale = CROP_SIZE / max(width, height)
    middle = np.array([width / 2, height / 2]) * scale
    return SquareCrop(np.full(n_frames, scale), np.tile(middle, (n_frames, 1)))


def far_pose(joints, px_per_m, middle, missing=()):
    """A pose that is so far away that all joints have the same scale.

    Args:
        joints: METRO_14 joints, (T, 14, 3), m.
        px_per_m: px of the frames for a metre.
        middle: x and y of the joints' origin in the frames, px.
        missing: frames without an estimate.
    """
    origin = np.tile([0.0, 0.0, 1000.0], (len(joints), 1))
    return Pose(joints, origin, px_per_m * joints[..., :2] + middle, missing)
