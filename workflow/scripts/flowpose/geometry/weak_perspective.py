"""The weak-perspective camera that the pose estimators HMR and METRO predict for a person crop.

These estimators scale the image and cut out a square of 224 pixels around the person. Their camera
(s, tx, ty) projects a joint (x, y, z) to s (x + tx, y + ty) in that square, whose edges are at -1
and 1. The paper's method optimises this camera together with the pose.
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
    """The square region around the person that a pose estimator such as METRO saw in each frame.

    The image is first scaled, and the square is then cut out of the scaled image.

    Attributes:
        scale: The factor by which each image was scaled, shape (T,).
        start: x and y of the square's centre, in pixels of the scaled image, shape (T, 2).
        size: The side length of the square, in pixels of the scaled image.
    """

    scale: Float[np.ndarray, "T"]
    start: Float[np.ndarray, "T 2"]
    size: int = CROP_SIZE

    @property
    def inverse_scale(self) -> Float[np.ndarray, "T 1 1"]:
        """The factor 1 / `scale`, which undoes the image's scaling, float32, shape (T, 1, 1)."""
        return (1 / self.scale.astype(float)).astype(np.float32)[:, None, None]


@dataclass(frozen=True)
class WeakCamera:
    """A weak-perspective camera for each of T frames, as the pose estimator METRO predicts it.

    Such a camera ignores the depth of the joints, and only shifts and scales their x and y.

    Attributes:
        parameters: The scale s and the translation (tx, ty) of each frame, shape (T, 3). A joint is
            projected to s (x + tx, y + ty) in the crop, whose edges are at -1 and 1.
        crop: Where that square crop lies in each image.
    """

    parameters: Float[np.ndarray, "T 3"]
    crop: SquareCrop

    def project(self, joints: Points3D) -> Points2D:
        """Project 3D joints into the uncropped image with the weak-perspective camera.

        The arithmetic is in float32 and in the same order as in the authors' code, so that the
        results agree exactly (docs/reference/authors-code.md, 4).

        Args:
            joints: Positions in metres, shape (T, J, 3). The depth is ignored.

        Returns:
            Positions in pixels of the image from which the crop was cut, shape (T, J, 2).
        """
        joints, camera = joints.astype(np.float32), self.parameters.astype(np.float32)
        normalized = camera[:, None, :1] * (joints[..., :2] + camera[:, None, 1:])
        shifted = (normalized + 1) * 0.5 * CROP_SIZE + self.crop.start.astype(np.float32)[:, None]
        return (shifted - self.crop.size // 2) * self.crop.inverse_scale

    def apply(self, function: Callable[[np.ndarray], np.ndarray]) -> "WeakCamera":
        """Apply a function to each per-frame array of the camera, to select or resample its frames.

        Args:
            function: Takes an array whose first axis is the frames, and returns the new array.

        Returns:
            A new camera, made of the function's results for `parameters`, `crop.scale` and
            `crop.start`.
        """
        crop = SquareCrop(function(self.crop.scale), function(self.crop.start), self.crop.size)
        return WeakCamera(function(self.parameters), crop)


def fit_weak_perspective(joints_3d: Points3D, joints_2d: Points2D) -> WeakCamera:
    """Fit a weak-perspective camera to the 3D and 2D joints of each frame by least squares.

    Such a camera ignores depth: it shifts the x and y of the joints by (tx, ty), and multiplies
    them by a scale s. The paper's pose refinement needs initial values of these three parameters,
    but most pose estimators do not provide them.

    Args:
        joints_3d: The joints relative to the root in metres, shape (T, J, 3).
        joints_2d: The positions of these joints in pixels of the original video, shape (T, J, 2).

    Returns:
        The cameras of the T frames, which project the 3D joints to pixels of the original video.
    """
    xy = joints_3d[..., :2].astype(float)
    normalized = joints_2d.astype(float) / (CROP_SIZE / 2)
    xy_centered = xy - xy.mean(1, keepdims=True)
    normalized_centered = normalized - normalized.mean(1, keepdims=True)
    scale = (xy_centered * normalized_centered).sum((1, 2)) / (xy_centered**2).sum((1, 2))
    shift = normalized.mean(1) / scale[:, None] - xy.mean(1)
    crop = SquareCrop(np.ones(len(scale)), np.zeros((len(scale), 2)))
    return WeakCamera(np.column_stack([scale, shift]).astype(np.float32), crop)
