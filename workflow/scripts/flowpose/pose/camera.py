"""The perspective camera of a video, without lens distortion, and placing a pose before it."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Points2D, Points3D, Vectors
from flowpose.video.frames_file import FramesHeader, VideoInfo

# Focal length if nothing tells it, in longer sides of the image. Phones that film have 0.7 to 0.9.
USUAL_FOCAL = 0.85
# The longer side of the 35 mm film that focal lengths in mm refer to.
_FILM_MM = 36.0
# Joints nearer to the camera than this, m, are treated as if they were this far away.
NEAREST_M = 0.2
# The smallest eigenvalue of the equations, relative to the largest, at which they have a solution.
_SINGULAR = 1e-12


@dataclass(frozen=True)
class Camera:
    """A camera that looks along z, with x right and y down, as it shows the frames that are used.

    The frames may follow a person, so its values can differ from frame to frame.
    """

    focal: Float[np.ndarray, "T 2"]  # focal length in x and y, px of the frames
    centre: Float[np.ndarray, "T 2"]  # where the optical axis meets the frames, px

    @classmethod
    def of(cls, header: FramesHeader) -> "Camera":
        """The camera of a video, whose optical axis meets the middle of the image."""
        video, n = header.video, len(header.index)
        middle = np.tile((np.array(video.size) - 1) / 2, (n, 1, 1))
        focal = np.broadcast_to(video_focal(video) * np.array(header.view.scale), (n, 2))
        return cls(focal, header.view.to_frame(middle)[:, 0])

    def part(self, frames: slice) -> "Camera":
        """The camera of some of the frames."""
        return Camera(self.focal[frames], self.centre[frames])

    def project(self, points: Points3D) -> Points2D:
        """Points in front of the camera, m, in px of the frames."""
        depth = np.maximum(points[..., 2:], NEAREST_M)
        return self.focal[:, None] * points[..., :2] / depth + self.centre[:, None]

    def derivative(self, points: Points3D) -> Float[np.ndarray, "T J 2 3"]:
        """The derivatives of `project` by the points, px per m."""
        depth = np.maximum(points[..., 2:], NEAREST_M)
        slopes = points[..., :2] / depth * (depth == points[..., 2:])
        per_m = (self.focal[:, None] / depth)[..., None]
        return per_m * (np.eye(2, 3) - slopes[..., None] * [0, 0, 1])

    def rays(self, pixels: Points2D) -> Points2D:
        """The directions in which px of the frames see: x / z and y / z."""
        return (pixels - self.centre[:, None]) / self.focal[:, None]


def video_focal(video: VideoInfo) -> Float[np.ndarray, "2"]:
    """The focal length in x and y, px of the video. Without a known one, it is `USUAL_FOCAL`.

    Example:
        >>> video_focal(VideoInfo((1920, 1080), 30, 100, focal_length="27 mm")).tolist()
        [1440.0, 1440.0]
    """
    # Px of a video need not be square. As in its frames, the shorter side of a px is stretched.
    stretched = np.array([max(1.0, video.aspect), max(1.0, 1 / video.aspect)])
    longer = float((np.array(video.size) * stretched).max())
    if video.focal_length is None:
        return USUAL_FOCAL * longer / stretched
    length, unit = video.focal_length[:-2], video.focal_length[-2:]
    return float(length) * (1.0 if unit == "px" else longer / _FILM_MM) / stretched


def place(
    joints: Points3D, pixels: Points2D, weights: Float[np.ndarray, "T J"], camera: Camera
) -> Vectors:
    """Where the origin of the joints is in front of the camera, m, by weighted least squares.

    A joint at x, y, z with the origin at X, Y, Z is seen in the direction r if x + X = r (z + Z).
    This is linear in X, Y and Z.

    Args:
        joints: m; NaN where unknown.
        pixels: the same joints, px of the frames; NaN where unknown.
        weights: of the joints, 0 to 1.

    Returns:
        NaN in frames in which too few joints are known, or none is in front of the camera.
    """
    rays = camera.rays(pixels)
    known = np.isfinite(rays).all(-1) & np.isfinite(joints).all(-1)
    rays, joints = (np.where(known[..., None], points, 0) for points in (rays, joints))
    weights, off = np.where(known, weights, 0.0), rays * joints[..., 2:] - joints[..., :2]
    # The normal equations of the rows (1, 0, -r_x) and (0, 1, -r_y).
    matrix, right = np.zeros((len(joints), 3, 3)), np.zeros((len(joints), 3))
    matrix[:, 0, 0] = matrix[:, 1, 1] = weights.sum(1, dtype=float)
    matrix[:, 2, :2] = matrix[:, :2, 2] = -np.einsum("tj,tjd->td", weights, rays)
    matrix[:, 2, 2] = np.einsum("tj,tjd,tjd->t", weights, rays, rays)
    right[:, :2] = np.einsum("tj,tjd->td", weights, off)
    right[:, 2] = -np.einsum("tj,tjd,tjd->t", weights, rays, off)
    sizes = np.linalg.eigvalsh(matrix)
    solvable = sizes[:, 0] > _SINGULAR * sizes[:, -1]
    origin = np.full((len(joints), 3), np.nan)
    origin[solvable] = np.linalg.solve(matrix[solvable], right[solvable][..., None])[..., 0]
    depth = joints[..., 2].sum(1) / np.maximum(known.sum(1), 1) + origin[:, 2]
    origin[depth < NEAREST_M] = np.nan
    return origin


def turned_toward(joints: Points3D, origin: Vectors) -> Points3D:
    """Joints as the camera sees them, if a network has seen only a crop around the person.

    Such networks give a pose as if the camera pointed at the person. So the joints are turned by
    the smallest rotation from the optical axis to the person.

    Args:
        joints: m, relative to their origin.
        origin: where this is in front of the camera, m.
    """
    toward = (origin / np.linalg.norm(origin, axis=-1, keepdims=True))[:, None]
    # Rodrigues' formula. The length of the axis is the sine of the angle.
    axis, cosine = np.cross([0, 0, 1], toward), toward[..., 2:]
    across = np.cross(axis, joints)
    return joints + across + np.cross(axis, across) / (1 + cosine)
