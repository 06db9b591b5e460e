"""Compute the exact forward flow, the occlusions and the person's mask of a rendered scene."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Bool, Float, Int

from benchmarks.scenes.rasterizer import Camera, rasterize
from benchmarks.scenes.room import intersect_room

# This tolerance covers only rounding, as depths are compared at the exact end of each flow vector.
DEPTH_TOLERANCE_M = 1e-6


@dataclass(frozen=True)
class GroundTruth:
    """The ground truth of a rendered frame pair, at the pixel centres of the first frame.

    Attributes:
        flow: The forward optical flow in pixels, as x and y. Occluded pixels have a flow, too.
        occluded: The mask of the pixels that are hidden in the second frame, or leave the image.
        person: The mask of the pixels that show the person.
    """

    flow: Float[np.ndarray, "H W 2"]
    occluded: Bool[np.ndarray, "H W"]
    person: Bool[np.ndarray, "H W"]


def compute_ground_truth(
    vertices: Float[np.ndarray, "2 V 3"],
    faces: Int[np.ndarray, "F 3"],
    cameras: tuple[Camera, Camera],
) -> GroundTruth:
    """Compute the exact optical flow and the occlusions of a mesh that moves in the room.

    The surface point that each pixel shows is followed into the second frame, even if it is hidden
    there.

    Args:
        vertices: The vertices of the mesh in both frames, in world coordinates in metres.
        faces: The vertex indices of the triangles.
        cameras: The camera of the first and of the second frame.

    Returns:
        The flow, the occlusion mask and the person's mask of the first frame.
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
