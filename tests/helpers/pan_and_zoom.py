"""A scene that needs every conversion of coordinates, and whose right results are known.

A man walks toward a camera that turns after him. So a crop that follows him pans and zooms. His
estimates are exact, but their legs are swapped in two frames.
"""

import cv2
import numpy as np
from doll_body import METRO_14 as IN_HUMAN36M
from scipy.spatial.transform import Rotation
from textured_man import make_texture
from walker import walking

from flowpose.geometry.skeletons import FLOW_BONES, METRO_14

SIZE, FOCAL_PX, FPS, T = (400, 300), 350, 12.5, 64
# The toes are not among the joints that flowpose refines.
NAMES = [*METRO_14.joints, "r_toe", "l_toe"]
MATRIX = np.array([[FOCAL_PX, 0, (SIZE[0] - 1) / 2], [0, FOCAL_PX, (SIZE[1] - 1) / 2], [0, 0, 1]])
# From the axes of each frame's camera to those of the first one.
ROTATION = Rotation.from_euler("y", np.linspace(0, 15, T)[:, None], degrees=True).as_matrix()
_WALK = walking(range(0, 4 * T, 4))[:, [*IN_HUMAN36M, 4, 9]] - [0, 0, 5]
_TOWARD_CAMERA = Rotation.from_euler("y", 65, degrees=True).as_matrix()
# In m, in the axes of each frame's camera.
JOINTS = (_WALK @ _TOWARD_CAMERA.T + [-1.2, 0, 6]) @ ROTATION
# The flow that is scored has this error everywhere, px of the video.
FLOW_ERROR = np.float32([0.6, 0.8])


def project(joints):
    return joints[..., :2] / joints[..., 2:] * FOCAL_PX + MATRIX[:2, 2]


PIXELS = project(JOINTS)
# In the middle of the video, the legs are far apart in these frames.
_STRIDE = 25 + np.linalg.norm(PIXELS[25:40, 0] - PIXELS[25:40, 5], axis=-1).argmax()
SWAPPED = [_STRIDE, _STRIDE + 1]


def swap_legs(points):
    swapped = points.copy()
    swapped[SWAPPED] = points[SWAPPED][:, [5, 4, 2, 3, 1, 0, *range(6, 14), 15, 14]]
    return swapped


def move_with_camera(points, t):
    """The flow of far points in pair t, px of the video."""
    rays = np.insert(points, 2, 1, axis=-1) @ np.linalg.inv(MATRIX).T
    return project(rays @ ROTATION[t].T @ ROTATION[t + 1]) - points


def make_true_flows():
    """Only the camera's motion. It is smooth, so it has the same value at any resolution."""
    grid = np.dstack(np.indices(SIZE[::-1], float)[::-1])
    return np.float32([move_with_camera(grid, t) for t in range(T - 1)])


def draw_frames():
    wall, patches = make_texture(0, (600, 1200)), [make_texture(1 + n, (9, 9)) for n in range(14)]
    to_wall = np.array([[FOCAL_PX, 0, 300], [0, FOCAL_PX, 300], [0, 0, 1]])
    frames = []
    for rotation, pixels in zip(ROTATION, PIXELS[:, :14].round().astype(int), strict=True):
        homography = to_wall @ rotation @ np.linalg.inv(MATRIX)
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        image = cv2.warpPerspective(wall, homography, SIZE, flags=flags)
        cv2.polylines(image, list(pixels[np.array(FLOW_BONES)]), False, (90, 90, 90), 7)
        for (x, y), patch in zip(pixels, patches, strict=True):
            image[y - 4 : y + 5, x - 4 : x + 5] = patch
        frames.append(image)
    return np.array(frames)
