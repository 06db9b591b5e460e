"""The background of the rendered scenes: a textured floor and a wall.

The world's y axis points up. The floor is the plane y = 0, and the wall is the plane z =
-WALL_DISTANCE_M.
"""

import cv2
import numpy as np
from jaxtyping import Float

from benchmarks.scenes.rasterizer import Camera

WALL_DISTANCE_M = 3.0
TEXTURE_SIZE_PX = 1024
TEXEL_M = 0.012
PATCH_COUNT = 500


def intersect_room(camera: Camera, pixels: Float[np.ndarray, "N 2"]) -> Float[np.ndarray, "N 3"]:
    """Find the points where a camera's rays hit the floor or the wall of the rendered room.

    Args:
        camera: The camera, which must be above the floor and in front of the wall.
        pixels: The image points in pixels. The ray of each must hit the floor or the wall.

    Returns:
        The points in world coordinates, in metres.
    """
    rays = camera.unproject(pixels)
    _, height, z = camera.position
    inverse_depth = np.maximum(-rays[:, 1] / height, -rays[:, 2] / (z + WALL_DISTANCE_M))
    return camera.position + rays / inverse_depth[:, None]


def make_room_texture(rng: np.random.Generator) -> Float[np.ndarray, "S S 3"]:
    """Make a random texture for the wall and the floor, from overlapping patches of all sizes.

    This is the "dead leaves" model of natural images, with added grain.

    Returns:
        A square RGB image with values from 0 to 1. The upper half is for the wall, and the darker
        lower half is for the floor.
    """
    size = TEXTURE_SIZE_PX
    base = rng.uniform(0.4, 0.6) + rng.uniform(-0.08, 0.08, 3)
    texture = np.full((size, size, 3), base, np.float32)
    for radius in np.sort(3 / rng.uniform(0.03, 1, PATCH_COUNT))[::-1]:
        colour = (base + rng.normal(0, 0.13) + rng.normal(0, 0.04, 3)).clip(0.15, 0.85).tolist()
        centre, half = rng.integers(0, size, 2), (radius * rng.uniform(0.7, 2.5, 2)).astype(int)
        if rng.random() < 0.7:
            cv2.rectangle(texture, (centre - half).tolist(), (centre + half).tolist(), colour, -1)
        else:
            cv2.ellipse(texture, centre.tolist(), half.tolist(), 0, 0, 360, colour, -1)
    for cells in (16, 64, 160, 400):
        grain = rng.normal(0, 0.05, (cells, cells)).astype(np.float32)
        texture *= 1 + cv2.resize(grain, (size, size), interpolation=cv2.INTER_CUBIC)[..., None]
    texture[size // 2 :] *= rng.uniform(0.65, 0.85, 3)
    return np.clip(cv2.GaussianBlur(texture, (0, 0), 0.7), 0, 1)


def draw_room(
    texture: Float[np.ndarray, "S S 3"], camera: Camera, pixels: Float[np.ndarray, "N 2"]
) -> Float[np.ndarray, "N 3"]:
    """Render the wall and the floor of the room, as a camera sees them.

    Args:
        texture: The RGB texture of `make_room_texture`. It is mirrored at its borders.
        camera: The camera that sees the room.
        pixels: One image point for each pixel of the camera, row by row, in pixels.

    Returns:
        The RGB colour at each image point, from 0 to 1.
    """
    x, y, z = intersect_room(camera, pixels).T
    # Fold the texture along the foot of the wall: y is 0 on the floor, z constant on the wall.
    maps = (
        (metres / TEXEL_M + len(texture) / 2).astype(np.float32).reshape(camera.size[::-1])
        for metres in (x, z + WALL_DISTANCE_M - y)
    )
    image = cv2.remap(texture, *maps, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
    return image.reshape(-1, 3)
