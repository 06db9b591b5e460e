"""A calibrated camera with lens distortion, as OpenCV, Anipose and Pose2Sim model it."""

from dataclasses import dataclass, field
from functools import cached_property

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.batches import in_batches
from flowpose.arrays import JointMask, Points2D, Points3D, Size, Transform
from flowpose.geometry.camera import MIN_DEPTH_M, get_focal_length, get_principal_point
from flowpose.geometry.frames import VideoInfo, is_in_image
from flowpose.geometry.vectors import is_finite, mask_points, norm, transform_points

# The numbers of distortion coefficients that OpenCV accepts, except for a fisheye.
DISTORTION_LENGTHS = (4, 5, 8, 12, 14)
# OpenCV's default of five iterations leaves errors of several px in the corners of a wide lens.
_UNDISTORTION_CRITERIA = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 100, 1e-6)


@dataclass(frozen=True)
class Calibration:
    """A camera at rest. It looks along z, with x right and y down.

    Attributes:
        size: Width and height of its images, px.
        matrix: The camera matrix with fx, fy, cx and cy in px, shape (3, 3).
        distortion: OpenCV's coefficients k1, k2, p1, p2 and so on; k1 to k4 for a fisheye.
        extrinsics: The rigid transform from the world to the camera, shape (4, 4).
        fisheye: Whether the lens follows OpenCV's fisheye model.
    """

    size: Size
    matrix: Float[np.ndarray, "3 3"]
    distortion: Float[np.ndarray, "k"] = field(default_factory=lambda: np.zeros(4))
    extrinsics: Transform = field(default_factory=lambda: np.eye(4))
    fisheye: bool = False

    @classmethod
    def from_video(cls, video: VideoInfo) -> "Calibration":
        """Make a video's pinhole camera at the origin. An unknown focal length gets a default."""
        (fx, fy), (cx, cy) = get_focal_length(video), get_principal_point(video)
        return cls(video.size, np.array([[fx, 0, cx], [0, fy, cy], [0, 0, 1]]))

    @property
    def position(self) -> Float[np.ndarray, "3"]:
        """Where the camera is in the world."""
        return -self.extrinsics[:3, 3] @ self.extrinsics[:3, :3]

    @in_batches
    def project(self, points: Points3D) -> Points2D:
        """Project points of the world (T, J, 3) to px of the image (T, J, 2).

        Missing points are NaN. The depth is clamped to MIN_DEPTH_M.
        """
        local = np.nan_to_num(transform_points(points.astype(float), self.extrinsics))
        rays = local[..., :2] / np.maximum(local[..., 2:], MIN_DEPTH_M)
        # Outside the image, the polynomial of the distortion may fold back, or grow without bounds.
        excess = np.maximum(norm(rays)[..., None] / self._max_radius, 1)
        inside = np.pad(rays / excess, ((0, 0), (0, 0), (0, 1)), constant_values=1)
        pixels = project_with_distortion(inside, self.matrix, self.distortion, fisheye=self.fisheye)
        centre = self.matrix[:2, 2]
        return mask_points(centre + excess * (pixels - centre), is_finite(points))

    def is_in_image(self, points: Points3D) -> JointMask:
        """Tell which points of the world (T, J, 3) are in the field of view, shape (T, J)."""
        pixels, depth = self.project(points), transform_points(points, self.extrinsics)[..., 2]
        return is_in_image(pixels, self.size) & (depth > 0)

    def unproject(self, pixels: Points2D) -> Points2D:
        """Convert pixels to normalized image coordinates, without the distortion.

        Args:
            pixels: Positions in px, shape (T, J, 2); NaN where missing.

        Returns:
            x / z and y / z of the ray through each position, in the axes of the camera.
        """
        undistort = cv2.fisheye.undistortPoints if self.fisheye else cv2.undistortPoints
        distorted = np.nan_to_num(pixels).astype(float).reshape(-1, 1, 2)
        rays = undistort(distorted, self.matrix, self.distortion, criteria=_UNDISTORTION_CRITERIA)
        return mask_points(rays.reshape(pixels.shape), is_finite(pixels))

    @cached_property
    def _max_radius(self) -> float:
        """The distance of the farthest corner from the axis, in normalized coordinates."""
        corners = np.array([[[0, 0], [0, 1], [1, 0], [1, 1]]], float) * self.size
        undistorted = norm((corners - self.matrix[:2, 2]) / self.matrix.diagonal()[:2]).max()
        # The undistortion may fail in the corners of a very wide lens.
        return float(np.clip(norm(self.unproject(corners)).max(), undistorted, 5 * undistorted))


def project_with_distortion(
    points: Points3D,
    matrix: Float[np.ndarray, "3 3"],
    distortion: Float[np.ndarray, "k"],
    *,
    fisheye: bool = False,
) -> Points2D:
    """Project points with OpenCV's model of a lens, also those far outside the image.

    Args:
        points: Camera coordinates in any unit, shape (T, J, 3).
        matrix: The camera matrix in px, shape (3, 3).
        distortion: The coefficients, as in `Calibration`.

    Returns:
        Positions in px, shape (T, J, 2).
    """
    project = cv2.fisheye.projectPoints if fisheye else cv2.projectPoints
    pixels, _ = project(points.reshape(-1, 1, 3), np.zeros(3), np.zeros(3), matrix, distortion)
    return pixels.reshape(*points.shape[:2], 2)
