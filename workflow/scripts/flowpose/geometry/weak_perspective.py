"""The weak-perspective camera of a person crop, as HMR and METRO estimate it.

The image is scaled by `scale`, and a square of `CROP_SIZE` px with its centre at `start` is cut
out. A camera (s, tx, ty) projects a joint to s (X_xy + t) in the crop, whose sides are at -1 and 1.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points2D, Points3D

CROP_SIZE = 224


@dataclass(frozen=True)
class Crop:
    """The person crop of each frame."""

    scale: Float[np.ndarray, "T"]  # crop px per image px
    start: Float[np.ndarray, "T 2"]  # x, y of the crop's middle in the scaled image, px
    size: int = CROP_SIZE  # side of the crop that `start` refers to, px (METRO: 224)

    @property
    def inverse_scale(self) -> Float[np.ndarray, "T 1 1"]:
        """Image px per crop px, in float32."""
        return (1 / self.scale.astype(float)).astype(np.float32)[:, None, None]

    def project(self, joints: Points3D, camera: Float[np.ndarray, "T 3"]) -> Points2D:
        """Image px of joints, in the reference's order of operations (docs/paper.md, 4)."""
        unit = camera[:, None, :1] * (joints[..., :2] + camera[:, None, 1:])
        shifted = (unit + 1) * 0.5 * CROP_SIZE + self.start.astype(np.float32)[:, None]
        return (shifted - self.size // 2) * self.inverse_scale


@dataclass(frozen=True)
class WeakCamera:
    """The parameters s, tx, ty of each frame, and the crops that they refer to."""

    parameters: Float[np.ndarray, "T 3"]
    crop: Crop

    def project(self, joints: Points3D) -> Points2D:
        """Image pixels of joints, m, computed in float32."""
        return self.crop.project(joints.astype(np.float32), self.parameters.astype(np.float32))
