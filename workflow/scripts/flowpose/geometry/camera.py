"""The perspective camera of a video, without lens distortion, and placing a pose before it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Indices, Points2D, Points3D, Vectors
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.vectors import is_finite, mask_points, normalize

# Focal length if nothing tells it, in longer sides of the image. Phones that film have 0.7 to 0.9.
USUAL_FOCAL = 0.85
# The longer side of the 35 mm film that focal lengths in mm refer to.
_FILM_MM = 36.0
# Joints nearer to the camera than this, m, are treated as if they were this far away.
MIN_DEPTH_M = 0.2
# The smallest eigenvalue of the equations, relative to the largest, at which they have a solution.
_SINGULAR = 1e-12


@dataclass(frozen=True)
class PinholeCamera:
    """A camera that looks along z, with x right and y down, as it shows the frames that are used.

    The frames may follow a person, so its values can differ from frame to frame.
    """

    focal: Float[np.ndarray, "T 2"]  # focal length in x and y, px of the frames
    centre: Float[np.ndarray, "T 2"]  # where the optical axis meets the frames, px

    @classmethod
    def from_header(cls, header: FramesHeader) -> "PinholeCamera":
        """The camera of a video, for the crop and scale of its frames."""
        video, n = header.video, len(header.index)
        centre = np.tile(get_principal_point(video), (n, 1, 1))
        focal = np.broadcast_to(get_focal_length(video) * np.array(header.view.scale), (n, 2))
        return cls(focal, header.view.to_frame(centre)[:, 0])

    def select_frames(self, frames: slice | Indices) -> "PinholeCamera":
        """The camera of some of the frames."""
        return PinholeCamera(self.focal[frames], self.centre[frames])

    def project(self, points: Points3D) -> Points2D:
        """Points in front of the camera, m, in px of the frames."""
        depth = np.maximum(points[..., 2:], MIN_DEPTH_M)
        return self.focal[:, None] * points[..., :2] / depth + self.centre[:, None]

    def jacobian(self, points: Points3D) -> Float[np.ndarray, "T J 2 3"]:
        """The derivatives of `project` by the points, px per m."""
        depth = np.maximum(points[..., 2:], MIN_DEPTH_M)
        slopes = points[..., :2] / depth * (depth == points[..., 2:])
        per_m = (self.focal[:, None] / depth)[..., None]
        return per_m * (np.eye(2, 3) - slopes[..., None] * [0, 0, 1])

    def unproject(self, pixels: Points2D) -> Points2D:
        """The directions in which px of the frames see: x / z and y / z."""
        return (pixels - self.centre[:, None]) / self.focal[:, None]


def get_focal_length(video: VideoInfo) -> Float[np.ndarray, "2"]:
    """The focal length in x and y, px of the video. Without a known one, it is `USUAL_FOCAL`.

    Example:
        >>> get_focal_length(VideoInfo((1920, 1080), 30, 100, focal_length="27 mm")).tolist()
        [1440.0, 1440.0]
    """
    if video.intrinsics:
        return np.array(video.intrinsics[:2])
    # Px of a video need not be square. As in its frames, the shorter side of a px is stretched.
    stretched = np.array([max(1.0, video.aspect), max(1.0, 1 / video.aspect)])
    longer = float((np.array(video.size) * stretched).max())
    if video.focal_length is None:
        return USUAL_FOCAL * longer / stretched
    length, normalize = video.focal_length[:-2], video.focal_length[-2:]
    return float(length) * (1.0 if normalize == "px" else longer / _FILM_MM) / stretched


def get_principal_point(video: VideoInfo) -> Float[np.ndarray, "2"]:
    """Get the point where the optical axis meets the images of a video.

    Args:
        video: the video, with or without intrinsics.

    Returns:
        x and y in px of the video. Without intrinsics, this is the middle of the image.
    """
    return np.array(video.intrinsics[2:]) if video.intrinsics else (np.array(video.size) - 1) / 2


def set_intrinsics(video: VideoInfo, intrinsics: Sequence[float]) -> VideoInfo:
    """Give a video the intrinsics of its calibrated camera.

    Args:
        video: the video as it was decoded.
        intrinsics: fx, fy, cx, cy in px of the video. The centre of the first pixel is (0, 0).

    Returns:
        A copy of `video` with these intrinsics.

    Raises:
        InputError: the principal point is outside the image.
    """
    fx, fy, cx, cy = map(float, intrinsics)
    width, height = video.size
    check(
        cx < width and cy < height,
        "intrinsics",
        f"the principal point ({cx:g}, {cy:g}) is outside the video of {width} x {height} px",
        "write [fx, fy, cx, cy], and scale them if the camera was calibrated at another size",
    )
    return replace(video, intrinsics=(fx, fy, cx, cy))


def solve_translation(
    joints: Points3D, pixels: Points2D, weights: Shaped[np.ndarray, "T J"], camera: PinholeCamera
) -> Vectors:
    """Where the origin of the joints is in front of the camera, by weighted least squares.

    A joint at x, y, z with the origin at X, Y, Z is seen in the direction r if x + X = r (z + Z).
    The result is NaN if too few joints are known, or if they would be behind the camera.
    """
    known = is_finite(pixels) & is_finite(joints)
    rays, joints = (np.where(known[..., None], of, 0) for of in (camera.unproject(pixels), joints))
    # The normal equations of the rows (1, 0, -r_x) and (0, 1, -r_y) of all joints.
    rows = (np.eye(2, 3) - rays[..., None] * [0, 0, 1]).reshape(len(rays), -1, 3)
    off = (rays * joints[..., 2:] - joints[..., :2]).reshape(len(rays), -1, 1)
    weighted = rows.mT * np.where(known, weights, 0).repeat(2, axis=1)[:, None]
    matrix, right = weighted @ rows, weighted @ off
    solvable = np.linalg.matrix_rank(matrix, hermitian=True, rtol=_SINGULAR) == 3
    origin = np.full((len(joints), 3), np.nan)
    origin[solvable] = np.linalg.solve(matrix[solvable], right[solvable])[..., 0]
    depth = joints[..., 2].sum(1) / np.maximum(known.sum(1), 1) + origin[:, 2]
    return mask_points(origin, depth >= MIN_DEPTH_M)


def rotate_from_crop_camera(joints: Points3D, origin: Vectors) -> Points3D:
    """Joints in the camera's axes, from those of a camera that points at their origin.

    Networks that see only a crop around the person estimate the latter.
    """
    return joints @ look_at_rotation(origin)


def look_at_rotation(points: Float[np.ndarray, "*n 3"]) -> Float[np.ndarray, "*n 3 3"]:
    """The axes of a camera, as rows, after the smallest rotation toward a point."""
    x, y, z = np.moveaxis(normalize(points), -1, 0)
    k = 1 / (1 + z)
    rows = [1 - x * x * k, -x * y * k, -x], [-x * y * k, 1 - y * y * k, -y], [x, y, z]
    return np.stack([np.stack(row, -1) for row in rows], -2)
