"""A pinhole camera and a z-buffer rasteriser in NumPy, for the rendered scenes.

The rasteriser samples a mesh at arbitrary image points, and not only at pixel centres, which
anti-aliasing and exact occlusion tests need. The centre of the upper left pixel is (0, 0). The
camera's x axis points right, y down and z forward.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float, Int

# Without this tolerance, rounding could let a point fall between two triangles that share an edge.
EDGE_TOLERANCE = 1e-9
MIN_AREA_PX2 = 1e-12


@dataclass(frozen=True)
class Camera:
    """A pinhole camera whose principal point is the centre of the image.

    Attributes:
        rotation: The rotation from the world's axes to the camera's: x right, y down and z forward.
        position: The camera's centre in world coordinates, in metres.
        focal_px: The focal length in pixels.
        size: The width and the height of the image in pixels.
    """

    rotation: Float[np.ndarray, "3 3"]
    position: Float[np.ndarray, "3"]
    focal_px: float
    size: tuple[int, int]

    @property
    def principal_point(self) -> Float[np.ndarray, "2"]:
        """The centre of the image in pixels, where (0, 0) is the centre of the upper left pixel."""
        return (np.array(self.size) - 1) / 2

    def transform(self, points: Float[np.ndarray, "N 3"]) -> Float[np.ndarray, "N 3"]:
        """Convert points from world coordinates to camera coordinates, both in metres."""
        return (points - self.position) @ self.rotation.T

    def project(self, points: Float[np.ndarray, "N 3"]) -> Float[np.ndarray, "N 2"]:
        """Project points in world coordinates, in metres, to image points in pixels."""
        local = self.transform(points)
        return self.focal_px * local[:, :2] / local[:, 2:] + self.principal_point

    def unproject(self, pixels: Float[np.ndarray, "N 2"]) -> Float[np.ndarray, "N 3"]:
        """Compute the world direction of each image point's ray, scaled to a depth of 1."""
        slopes = (pixels - self.principal_point) / self.focal_px
        return slopes @ self.rotation[:2] + self.rotation[2]

    def list_pixels(self) -> Float[np.ndarray, "N 2"]:
        """List the x and y coordinates of all pixel centres of the image, row by row."""
        return np.indices(self.size[::-1], float)[::-1].reshape(2, -1).T


@dataclass(frozen=True)
class Fragments:
    """The result of rasterising a mesh: the visible surface point at each covered image point.

    Attributes:
        index: The indices of the M image points that the mesh covers.
        corners: The vertex indices of the visible triangle at each of these points.
        barycentric: The perspective-correct weights of these three vertices.
        depth: The depth of the surface point in metres.
    """

    index: Int[np.ndarray, "M"]
    corners: Int[np.ndarray, "M 3"]
    barycentric: Float[np.ndarray, "M 3"]
    depth: Float[np.ndarray, "M"]

    def interpolate(self, values: Float[np.ndarray, "V C"]) -> Float[np.ndarray, "M C"]:
        """Interpolate per-vertex values, such as normals, at the visible surface points."""
        return np.einsum("mk,mkc->mc", self.barycentric, values[self.corners])


def rasterize(
    vertices: Float[np.ndarray, "V 3"],
    faces: Int[np.ndarray, "F 3"],
    camera: Camera,
    points: Float[np.ndarray, "N 2"],
) -> Fragments:
    """Find the visible triangle of a mesh at each of some image points, with a depth test.

    Both sides of a triangle are visible.

    Args:
        vertices: The vertices in world coordinates, in metres.
        faces: The vertex indices of the triangles.
        camera: The camera that sees the mesh.
        points: The image points in pixels. They may lie between pixel centres or outside the image.

    Returns:
        The nearest surface point for each image point that the mesh covers.

    Raises:
        ValueError: A vertex is not in front of the camera.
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
    """Find all pairs of a triangle and an image point inside the triangle's bounding box.

    The points are sorted into a grid with cells of one pixel, so that not all pairs must be tested.

    Args:
        triangles: The projected corners in pixels, shape (F, 3, 2).
        points: The image points in pixels, shape (N, 2).

    Returns:
        The index of the triangle, and the index of the point, of each pair.
    """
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
    """Concatenate the integer ranges from each `start` up to, but excluding, its `stop`.

    Returns:
        For each element, the index of its range and its value. For example, the starts [2, 7] and
        the stops [4, 8] give [0, 0, 1] and [2, 3, 7].
    """
    counts = stop - start
    owner = np.repeat(np.arange(len(counts)), counts)
    return owner, np.arange(len(owner)) + (stop - counts.cumsum())[owner]
