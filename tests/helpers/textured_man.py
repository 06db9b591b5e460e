"""A man who walks past at 25 Hz. Each of his joints carries a patch of texture."""

import cv2
import numpy as np
from doll_body import METRO_14 as IN_HUMAN36M
from walker import walking

from flowpose.geometry.skeletons import FLOW_BONES

SIZE, FOCAL_PX, N_FRAMES = (400, 240), 300, 75
ALL_JOINTS = walking(range(0, 2 * N_FRAMES, 2)) + [-0.4, 0, -2]
JOINTS = ALL_JOINTS[:, IN_HUMAN36M]


def project(joints):
    return FOCAL_PX * joints[..., :2] / joints[..., 2:] + (np.array(SIZE) - 1) / 2


def make_texture(seed, shape=SIZE[::-1]):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).uniform(0, 1, (*shape, 3)), (0, 0), 2)
    return cv2.normalize(noise, None, 0, 255, cv2.NORM_MINMAX).astype(np.uint8)


def draw_frames():
    images = np.array([make_texture(0)] * N_FRAMES)
    patches = [make_texture(1 + n, (15, 15)) for n in range(14)]
    for image, pixels in zip(images, project(JOINTS).round().astype(int), strict=True):
        cv2.polylines(image, list(pixels[np.array(FLOW_BONES)]), False, (90, 90, 90), 9)
        for (x, y), patch in zip(pixels, patches, strict=True):
            image[y - 7 : y + 8, x - 7 : x + 8] = patch
    return images
