"""The pinhole camera of a video, and the translation of a pose in front of it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float, Shaped

from flowpose._utils.batches import in_batches
from flowpose.arrays import Indices, Points2D, Points3D, Vectors
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.vectors import is_finite, mask_points, normalize, subtract_mean

# The near plane. The depth of nearer points is clamped, so that their projection stays finite.
MIN_DEPTH_M = 0.2
# The default focal length divided by the longer side of the image. Phone videos have 0.7 to 0.9.
_DEFAULT_FOCAL_RATIO = 0.85
# The width of 35 mm film, to which focal lengths in mm refer.
_FILM_WIDTH_MM = 36.0
# Normal equations are singular if their smallest eigenvalue is below this fraction of the largest.
_RANK_RTOL = 1e-12


@dataclass(frozen=True)
class PinholeCamera:
    """A pinhole camera without lens distortion. It looks along z, with x right and y down.

    The intrinsics are given for each frame, because the crop may follow a person.

    Attributes:
        focal: The focal lengths fx, fy in px of the frames, shape (T, 2).
        centre: The principal point cx, cy in px of the frames, shape (T, 2).
    """

    focal: Float[np.ndarray, "T 2"]
    centre: Float[np.ndarray, "T 2"]

    @classmethod
    def from_header(cls, header: FramesHeader) -> "PinholeCamera":
        """Create the camera of a video's frames. An unknown focal length gets a default."""
        n_frames = len(header.index)
        principal_point = np.tile(get_principal_point(header.video), (n_frames, 1, 1))
        focal = get_focal_length(header.video) * np.array(header.crop.scale)
        return cls(
            focal=np.broadcast_to(focal, (n_frames, 2)),
            centre=header.crop.to_frame(principal_point)[:, 0],
        )

    def select_frames(self, frames: slice | Indices) -> "PinholeCamera":
        """Select some of the frames."""
        return PinholeCamera(self.focal[frames], self.centre[frames])

    @in_batches
    def project(self, points: Points3D) -> Points2D:
        """Project camera coordinates in m (T, J, 3) to px of the frames (T, J, 2).

        The depth is clamped to MIN_DEPTH_M.
        """
        depth = np.maximum(points[..., 2:], MIN_DEPTH_M)
        return self.focal[:, None] * points[..., :2] / depth + self.centre[:, None]

    def jacobian(self, points: Points3D) -> Float[np.ndarray, "T J 2 3"]:
        """Differentiate `project` at points in m (T, J, 3). The result is in px/m, (T, J, 2, 3)."""
        depth = np.maximum(points[..., 2:], MIN_DEPTH_M)
        # Where the depth is clamped, the projection does not depend on z.
        rays = np.where(points[..., 2:] < MIN_DEPTH_M, 0, points[..., :2] / depth)
        px_per_m = (self.focal[:, None] / depth)[..., None]
        return px_per_m * (np.eye(2, 3) - rays[..., None] * [0, 0, 1])

    def unproject(self, pixels: Points2D) -> Points2D:
        """Convert px of the frames to x / z and y / z of their rays, both of shape (T, J, 2)."""
        return (pixels - self.centre[:, None]) / self.focal[:, None]

    @in_batches
    def rotate_pixels(self, pixels: Points2D, rotation: Float[np.ndarray, "T 3 3"]) -> Points2D:
        """Find where points of the frames would be if the camera were turned.

        Args:
            pixels: Positions in px of the frames, shape (T, J, 2).
            rotation: From the axes of each frame to those of the turned camera, shape (T, 3, 3).

        Returns:
            Positions in px, shape (T, J, 2).
        """
        rays = np.pad(self.unproject(pixels), ((0, 0), (0, 0), (0, 1)), constant_values=1)
        return self.project(rays @ rotation.mT)


def get_focal_length(video: VideoInfo) -> Float[np.ndarray, "2"]:
    """Get fx and fy in px of a video. They differ if its pixels are not square.

    Its `intrinsics` take precedence over its `focal_length`. Without either, the focal length is
    that of a typical phone. Black bars are no part of its picture.

    Example:
        >>> get_focal_length(VideoInfo((1920, 1080), 30, 100, focal_length="27 mm")).tolist()
        [1440.0, 1440.0]
    """
    if video.intrinsics:
        return np.array(video.intrinsics[:2])
    # As in the frames, the image is stretched until its pixels are square.
    stretch = np.array([max(1.0, video.aspect), max(1.0, 1 / video.aspect)])
    picture_size = np.array(video.size) - 2 * np.array(video.bars)
    longer_side = float((picture_size * stretch).max())
    if video.focal_length is None:
        return _DEFAULT_FOCAL_RATIO * longer_side / stretch
    value, unit = video.focal_length[:-2], video.focal_length[-2:]
    px_per_unit = 1.0 if unit == "px" else longer_side / _FILM_WIDTH_MM
    return float(value) * px_per_unit / stretch


def get_principal_point(video: VideoInfo) -> Float[np.ndarray, "2"]:
    """Get cx and cy in px of a video. Without intrinsics, this is the centre of the image."""
    return np.array(video.intrinsics[2:]) if video.intrinsics else (np.array(video.size) - 1) / 2


def set_intrinsics(video: VideoInfo, intrinsics: Sequence[float]) -> VideoInfo:
    """Copy a video's properties, with the intrinsics of its calibrated camera.

    Args:
        intrinsics: fx, fy, cx, cy in px of the video. The centre of the first pixel is (0, 0).

    Raises:
        InputError: The principal point is outside the image.
    """
    fx, fy, cx, cy = map(float, intrinsics)
    width, height = video.size
    problem = f"the principal point ({cx:g}, {cy:g}) is outside the video of {width} x {height} px"
    remedy = "write [fx, fy, cx, cy], and scale them if the camera was calibrated at another size"
    check(cx < width and cy < height, "intrinsics", problem, remedy)
    return replace(video, intrinsics=(fx, fy, cx, cy))


@in_batches
def solve_translation(
    joints: Points3D, pixels: Points2D, weights: Shaped[np.ndarray, "T J"], camera: PinholeCamera
) -> Vectors:
    """Estimate the root translation from 2D-3D correspondences, by weighted least squares.

    With the translation (X, Y, Z), a joint (x, y, z) lies on the ray (u, v) if x + X = u (z + Z)
    and y + Y = v (z + Z). These equations are linear in the translation.

    Args:
        joints: Positions relative to the root in m, shape (T, J, 3); NaN if missing.
        pixels: Their positions in px of the frames, shape (T, J, 2); NaN if missing.
        weights: The weight of each joint, shape (T, J).

    Returns:
        The root in camera coordinates in m, shape (T, 3). It is NaN in frames with too few valid
        joints, and where the person would be behind the camera.
    """
    n_frames = len(joints)
    valid = is_finite(pixels) & is_finite(joints)
    rays = np.where(valid[..., None], camera.unproject(pixels), 0)
    joints = np.where(valid[..., None], joints, 0)

    # Each joint adds the rows (1, 0, -u) and (0, 1, -v) to the system A t = b.
    A = (np.eye(2, 3) - rays[..., None] * [0, 0, 1]).reshape(n_frames, -1, 3)
    b = (rays * joints[..., 2:] - joints[..., :2]).reshape(n_frames, -1, 1)
    AtW = A.mT * np.where(valid, weights, 0).repeat(2, axis=1)[:, None]
    AtWA = AtW @ A
    AtWb = AtW @ b
    solvable = np.linalg.matrix_rank(AtWA, hermitian=True, rtol=_RANK_RTOL) == 3
    translation = np.full((n_frames, 3), np.nan)
    translation[solvable] = np.linalg.solve(AtWA[solvable], AtWb[solvable])[..., 0]

    mean_depth = joints[..., 2].sum(1) / np.maximum(valid.sum(1), 1) + translation[:, 2]
    return mask_points(translation, mean_depth >= MIN_DEPTH_M)


@in_batches
def rotate_from_crop_camera(joints: Points3D, root_translation: Vectors) -> Points3D:
    """Rotate joints from the axes of the virtual crop camera to those of the real camera.

    A network that sees only a crop around the person estimates the pose for a virtual camera that
    looks straight at the person.

    Args:
        joints: Positions relative to the root in the axes of the crop camera, shape (T, J, 3).
        root_translation: The root in camera coordinates, shape (T, 3).

    Returns:
        Positions relative to the root in the axes of the real camera, shape (T, J, 3).
    """
    return joints @ look_at_rotation(root_translation)


def look_at_rotation(points: Float[np.ndarray, "*n 3"]) -> Float[np.ndarray, "*n 3 3"]:
    """Compute the smallest rotation that makes the camera look at each point, shape (..., 3).

    The points are in camera coordinates. The rows of each matrix (..., 3, 3) are the new axes.
    """
    x, y, z = np.moveaxis(normalize(points), -1, 0)
    k = 1 / (1 + z)
    rows = (
        [1 - x * x * k, -x * y * k, -x],
        [-x * y * k, 1 - y * y * k, -y],
        [x, y, z],
    )
    return np.stack([np.stack(row, -1) for row in rows], -2)


def correlate_with_image(joints_3d: Points3D, joints_2d: Points2D) -> float:
    """Correlate the rays to joints in camera coordinates with their positions in px.

    It is near 1 for any intrinsics if the axes are right, and NaN if no joint is in both.
    """
    in_both = (joints_3d[..., 2] > 0) & is_finite(joints_2d)
    points = mask_points(joints_3d, in_both)
    rays = subtract_mean(points[..., :2] / points[..., 2:], 1)
    pixels = subtract_mean(mask_points(joints_2d, in_both), 1)
    scale = np.sqrt(np.nansum(rays**2) * np.nansum(pixels**2))
    return float(np.nansum(rays * pixels) / scale) if scale else np.nan
