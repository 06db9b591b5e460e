"""A z-buffer rasteriser for any image points, not only for the centres of pixels.

The centre of the upper left pixel is (0, 0). Camera axes: x right, y down, z forward.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float, Int

# Without it, rounding could let a point fall between two triangles that share an edge.
EDGE_TOLERANCE = 1e-9
MIN_AREA_PX2 = 1e-12


@dataclass(frozen=True)
class Camera:
    """A pinhole camera whose principal point is the centre of the image."""

    rotation: Float[np.ndarray, "3 3"]  # from the world's axes to the camera's
    position: Float[np.ndarray, "3"]  # in the world, m
    focal_px: float
    size: tuple[int, int]  # width and height, px

    @property
    def principal_point(self) -> Float[np.ndarray, "2"]:
        return (np.array(self.size) - 1) / 2

    def transform(self, points: Float[np.ndarray, "N 3"]) -> Float[np.ndarray, "N 3"]:
        """Convert world coordinates to camera coordinates, both in m."""
        return (points - self.position) @ self.rotation.T

    def project(self, points: Float[np.ndarray, "N 3"]) -> Float[np.ndarray, "N 2"]:
        """Project world points in m to image points in px."""
        local = self.transform(points)
        return self.focal_px * local[:, :2] / local[:, 2:] + self.principal_point

    def unproject(self, pixels: Float[np.ndarray, "N 2"]) -> Float[np.ndarray, "N 3"]:
        """Return the world directions of the rays through image points, scaled to a depth of 1."""
        slopes = (pixels - self.principal_point) / self.focal_px
        return slopes @ self.rotation[:2] + self.rotation[2]

    def list_pixels(self) -> Float[np.ndarray, "N 2"]:
        """Return x and y of the centres of all pixels, row by row."""
        return np.indices(self.size[::-1], float)[::-1].reshape(2, -1).T


@dataclass(frozen=True)
class Fragments:
    """The nearest surface point at each image point that a mesh covers."""

    index: Int[np.ndarray, "M"]  # of the image points
    corners: Int[np.ndarray, "M 3"]  # the vertices of the triangle
    barycentric: Float[np.ndarray, "M 3"]  # perspective-correct
    depth: Float[np.ndarray, "M"]  # m

    def interpolate(self, values: Float[np.ndarray, "V C"]) -> Float[np.ndarray, "M C"]:
        """Interpolate values of the vertices at the surface points."""
        return np.einsum("mk,mkc->mc", self.barycentric, values[self.corners])


def rasterize(
    vertices: Float[np.ndarray, "V 3"],
    faces: Int[np.ndarray, "F 3"],
    camera: Camera,
    points: Float[np.ndarray, "N 2"],
) -> Fragments:
    """Find the nearest triangle at each image point that a mesh covers.

    The vertices are in the world, m. Both sides of a triangle are visible. The points are in px,
    and may lie outside of the image.

    Raises:
        ValueError: If a vertex is not in front of the camera.
    """
    vertex_depth = camera.transform(vertices)[:, 2]
    if vertex_depth.min() <= 0:
        raise ValueError("the mesh must be in front of the camera")
    triangles = camera.project(vertices)[faces]
    face, index = _list_candidates(triangles, points)

    x, y = np.moveaxis(triangles[face] - points[index, None], -1, 0)
    # Twice the signed area between the point and the edge opposite each corner.
    areas = x[:, [1, 2, 0]] * y[:, [2, 0, 1]] - y[:, [1, 2, 0]] * x[:, [2, 0, 1]]
    total = areas.sum(1, keepdims=True)
    weights = areas / np.where(np.abs(total) > MIN_AREA_PX2, total, np.nan)
    inside = (weights >= -EDGE_TOLERANCE).all(1)
    corners, index = faces[face[inside]], index[inside]

    # Inverse depth is linear in the image; depth is not.
    weights = weights[inside] / vertex_depth[corners]
    depth = 1 / weights.sum(1)
    order = np.lexsort((depth, index))
    nearest = order[np.diff(index[order], prepend=-1) > 0]
    barycentric = weights[nearest] * depth[nearest, None]
    return Fragments(index[nearest], corners[nearest], barycentric, depth[nearest])


def _list_candidates(triangles: np.ndarray, points: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """List the pairs of a triangle and a point in its bounding box, by a grid of 1 px."""
    a, b, c = triangles.swapaxes(0, 1)
    low, high = np.minimum(np.minimum(a, b), c), np.maximum(np.maximum(a, b), c)
    origin, end = low.min(0), high.max(0)
    in_range = (points >= origin) & (points <= end)
    near = np.flatnonzero(in_range[:, 0] & in_range[:, 1])
    first, last = (low - origin).astype(int), (high - origin).astype(int)
    columns, rows = last.max(0) + 1

    # Sorted by cell, the points in one row of a bounding box are consecutive.
    cell = (points[near] - origin).astype(int) @ [1, columns]
    near = near[np.argsort(cell, kind="stable")]
    starts = np.r_[0, np.bincount(cell, minlength=rows * columns).cumsum()]
    face, row = _expand_ranges(first[:, 1], last[:, 1] + 1)
    left, right = row * columns + first[face, 0], row * columns + last[face, 0]
    span, position = _expand_ranges(starts[left], starts[right + 1])
    face, index = face[span], near[position]
    in_box = (points[index] >= low[face]) & (points[index] <= high[face])
    keep = in_box[:, 0] & in_box[:, 1]
    return face[keep], index[keep]


def _expand_ranges(start: np.ndarray, stop: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Concatenate ranges. Return each element's range, and its value."""
    counts = stop - start
    owner = np.repeat(np.arange(len(counts)), counts)
    return owner, np.arange(len(owner)) + (stop - counts.cumsum())[owner]
