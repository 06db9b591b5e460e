"""Synthetic image pairs for calibrating and testing RAFT's conversion to int8.

The images show textured bars that move over a moving background. The texture follows the dead
leaves model, in which discs of all sizes cover each other (Lee, Mumford and Huang, IJCV 2001). It
has contrasts like those of photographs.
"""

import cv2
import numpy as np

from flowpose.arrays import Frame

SIDE_PX = 192
# The images are drawn at twice their size, so that edges are smooth and motions are not whole px.
_CANVAS_PX = 2 * SIDE_PX
_N_DISCS = 600
_RADII_PX = (2, _CANVAS_PX / 3)
_BAR_WIDTHS_PX = (20, 90)
# The standard deviation of the motion of the background, and of each bar, px of the canvas.
_MOTIONS_PX = (6, 16, 26, 36)
# Standard deviations in grey levels: of a disc's colour from grey, and of the camera's noise.
_COLOUR_SD = 25
_NOISE_SD = 2


def draw_pair(seed: int) -> tuple[Frame, Frame]:
    """Generate a synthetic image pair in which three textured bars move over a moving background.

    Args:
        seed: The seed for the random textures, positions, motions and noise.

    Returns:
        Two 8-bit RGB images, each of shape (192, 192, 3).
    """
    rng = np.random.default_rng(seed)
    canvases = np.zeros((2, _CANVAS_PX, _CANVAS_PX, 3), np.uint8)
    for layer, motion_px in enumerate(_MOTIONS_PX):
        texture = _draw_discs(rng)
        mask = np.full(texture.shape, layer == 0, np.uint8)
        start, end = rng.integers(0, _CANVAS_PX, (2, 2)).tolist()
        cv2.line(mask, start, end, (1, 1, 1), int(rng.uniform(*_BAR_WIDTHS_PX)))
        shift = np.rint(rng.normal(0, motion_px, 2)).astype(int)
        for t, canvas in enumerate(canvases):
            moved, moved_mask = (np.roll(image, t * shift, (0, 1)) for image in (texture, mask))
            cv2.copyTo(moved, moved_mask, canvas)
    images = [cv2.resize(c, (SIDE_PX, SIDE_PX), interpolation=cv2.INTER_AREA) for c in canvases]
    image, next_image = np.clip(rng.normal(images, _NOISE_SD), 0, 255).astype(np.uint8)
    return image, next_image


def _draw_discs(rng: np.random.Generator) -> Frame:
    """Generate a square RGB texture of randomly coloured, overlapping discs ("dead leaves").

    The radii follow a power law, so small discs are far more frequent. They are drawn last.
    """
    image = np.full((_CANVAS_PX, _CANVAS_PX, 3), 128, np.uint8)
    radii = np.minimum(_RADII_PX[0] * (1 + rng.pareto(1.25, _N_DISCS)), _RADII_PX[1])
    for radius in np.sort(radii)[::-1]:
        colour = np.clip(rng.normal(rng.uniform(0, 255), _COLOUR_SD, 3), 0, 255)
        cv2.circle(image, rng.integers(0, _CANVAS_PX, 2).tolist(), int(radius), colour.tolist(), -1)
    return image
