"""The exact forward flow, occlusions and person mask of a mesh in the room."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Bool, Float, Int

from benchmarks.scenes.rasterizer import Camera, rasterize
from benchmarks.scenes.room import intersect_room

# Only for rounding: depths are compared at the exact end of each flow vector.
DEPTH_TOLERANCE_M = 1e-6


@dataclass(frozen=True)
class GroundTruth:
    """The ground truth at the centres of the pixels of the first of two frames."""

    flow: Float[np.ndarray, "H W 2"]  # x and y, px
    occluded: Bool[np.ndarray, "H W"]  # hidden in the second frame, or outside of it
    person: Bool[np.ndarray, "H W"]


def compute_ground_truth(
    vertices: Float[np.ndarray, "2 V 3"],
    faces: Int[np.ndarray, "F 3"],
    cameras: tuple[Camera, Camera],
) -> GroundTruth:
    """Follow the surface point of each pixel from one frame to the next, even if it is occluded.

    The vertices (world, m) and the cameras are those of both frames.
    """
    camera, next_camera = cameras
    pixels = camera.list_pixels()
    fragments = rasterize(vertices[0], faces, camera, pixels)
    person = np.zeros(len(pixels), bool)
    person[fragments.index] = True

    next_points = intersect_room(camera, pixels)
    next_points[fragments.index] = fragments.interpolate(vertices[1])
    targets = next_camera.project(next_points)

    occluded = (np.abs(targets - camera.principal_point) > np.array(camera.size) / 2).any(1)
    occluders = rasterize(vertices[1], faces, next_camera, targets)
    depth = next_camera.transform(next_points[occluders.index])[:, 2]
    # The mesh is always drawn over the room, even if a foot dips into the floor.
    hidden = ~person[occluders.index] | (occluders.depth < depth - DEPTH_TOLERANCE_M)
    occluded[occluders.index[hidden]] = True

    shape = camera.size[::-1]
    flow = (targets - pixels).reshape(*shape, 2)
    return GroundTruth(flow, occluded.reshape(shape), person.reshape(shape))
