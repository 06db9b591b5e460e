"""The weak-perspective camera of a person crop, as HMR and METRO estimate it.

The image is scaled by `scale`, and a square of `CROP_SIZE` px with its centre at `start` is cut
out. A camera (s, tx, ty) projects a joint to s (X_xy + t) in the crop, whose sides are at -1 and 1.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points2D, Points3D

CROP_SIZE = 224
_NO_SPREAD = 1e-20


@dataclass(frozen=True)
class Crop:
    """The person crop of each frame."""

    scale: Float[np.ndarray, "T"]  # crop px per image px
    start: Float[np.ndarray, "T 2"]  # x, y of the crop's middle in the scaled image, px
    size: int = CROP_SIZE  # side of the crop that `start` refers to, px (METRO: 224)


@dataclass(frozen=True)
class WeakCamera:
    """The parameters s, tx, ty of each frame, and the crops that they refer to."""

    parameters: Float[np.ndarray, "T 3"]
    crop: Crop

    def project(self, joints: Points3D) -> Points2D:
        """Image pixels of joints, m, computed in float32."""
        parameters = self.parameters.astype(np.float32)
        return WeakPerspective(self.crop)(joints.astype(np.float32), parameters)


class WeakPerspective:
    """Projects joints to image px in float32, in the reference's order (docs/reference.md, 4).

    Attributes:
        px_per_unit: (T, 1, 1) image px per unit of s (X_xy + t).
    """

    def __init__(self, crop: Crop) -> None:
        self._shift = crop.start.astype(np.float32)[:, None]
        self._half = crop.size // 2
        self._inverse_scale = (1 / crop.scale.astype(float)).astype(np.float32)[:, None, None]
        self.px_per_unit = 0.5 * CROP_SIZE * self._inverse_scale

    def __call__(self, joints: Points3D, camera: Float[np.ndarray, "T 3"]) -> Points2D:
        """Image pixels of joints in metres, camera frame (x right, y down, z forward)."""
        unit = camera[:, None, :1] * (joints[..., :2] + camera[:, None, 1:])
        crop_px = (unit + 1) * 0.5 * CROP_SIZE
        return (crop_px + self._shift - self._half) * self._inverse_scale


def fit_weak_perspective(
    joints: Points3D, pixels: Points2D, weights: Float[np.ndarray, "T J"], crop: Crop
) -> Float[np.ndarray, "T 3"]:
    """s, tx, ty of each frame, by weighted least squares; NaN without two distinct joints."""
    scale, start = crop.scale[:, None, None], crop.start[:, None]
    unit = (pixels * scale - start + crop.size // 2) / (CROP_SIZE / 2) - 1
    weight = np.where(np.isfinite(unit).all(-1), weights, 0.0)[..., None]
    unit = np.nan_to_num(unit)
    xy = np.asarray(joints[..., :2], np.float64)
    with np.errstate(invalid="ignore", divide="ignore"):
        total = weight.sum(1, keepdims=True)
        xy_mean = (weight * xy).sum(1, keepdims=True) / total
        unit_mean = (weight * unit).sum(1, keepdims=True) / total
        covariance = (weight * (xy - xy_mean) * (unit - unit_mean)).sum((1, 2))
        spread = (weight * (xy - xy_mean) ** 2).sum((1, 2))
        # Rounding keeps the spread of a single point from being exactly 0.
        spread[spread <= _NO_SPREAD * (weight * xy**2).sum((1, 2))] = np.nan
        s = covariance / spread
        t = unit_mean[:, 0] / s[:, None] - xy_mean[:, 0]
    camera = np.column_stack([s, t])
    camera[~np.isfinite(camera).all(1)] = np.nan
    return camera
