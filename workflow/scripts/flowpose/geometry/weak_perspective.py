"""The weak-perspective camera of a person crop, as HMR and METRO estimate it.

The image is scaled by `scale`, and a square of `CROP_SIZE` px with its centre at `start` is cut
out. A camera (s, tx, ty) projects a joint to s (X_xy + t) in the crop, whose sides are at -1 and 1.
"""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points2D, Points3D

# The side of METRO's input in px.
CROP_SIZE = 224


@dataclass(frozen=True)
class SquareCrop:
    """The square crop around the person in each frame.

    Attributes:
        scale: Crop px per image px, shape (T,).
        start: x and y of the crop's centre in px of the scaled image, shape (T, 2).
        size: The side of the crop that `start` refers to, in px.
    """

    scale: Float[np.ndarray, "T"]
    start: Float[np.ndarray, "T 2"]
    size: int = CROP_SIZE

    @property
    def inverse_scale(self) -> Float[np.ndarray, "T 1 1"]:
        """Image px per crop px, in float32."""
        return (1 / self.scale.astype(float)).astype(np.float32)[:, None, None]


@dataclass(frozen=True)
class WeakCamera:
    """A weak-perspective camera for each frame.

    Attributes:
        parameters: s, tx and ty of each frame, shape (T, 3).
    """

    parameters: Float[np.ndarray, "T 3"]
    crop: SquareCrop

    def project(self, joints: Points3D) -> Points2D:
        """Project joints in m (T, J, 3) to px of the image (T, J, 2), in float32.

        The order of operations is that of the paper's code (docs/paper.md, 4).
        """
        joints, camera = joints.astype(np.float32), self.parameters.astype(np.float32)
        normalized = camera[:, None, :1] * (joints[..., :2] + camera[:, None, 1:])
        shifted = (normalized + 1) * 0.5 * CROP_SIZE + self.crop.start.astype(np.float32)[:, None]
        return (shifted - self.crop.size // 2) * self.crop.inverse_scale

    def apply(self, function: Callable[[np.ndarray], np.ndarray]) -> "WeakCamera":
        """Select or resample the frames, with a function that gets each array."""
        crop = SquareCrop(function(self.crop.scale), function(self.crop.start), self.crop.size)
        return WeakCamera(function(self.parameters), crop)
