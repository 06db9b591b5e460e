"""What the fusion network sees: how well each candidate flow explains the images.

No feature has the direction or the size of a motion, so the network works for any motion. The
factors in this module only bring the features to a range of about 0 to 3.
"""

from typing import Any

import cv2
import numpy as np
from jaxtyping import Float, Shaped, UInt8

from flowpose.arrays import Flow, Frame, Mask
from flowpose.geometry.warping import pixel_grid

# The flows of these neighbours are candidates, too: x and y, px.
NEIGHBOURS = (2, 0), (-2, 0), (0, 2), (0, -2), (5, 5), (-5, 5), (5, -5), (-5, -5)
# Each candidate has an error of colour, an error of texture, and a distance from the present flow.
N_CUES = 3

_LOG_OF_DIFFERENCE = np.log1p(np.arange(256, dtype=np.float32) / 5)
_MAX_CONTRAST_GAIN = 4

Map = Float[np.ndarray, "H W"]
_Colours = UInt8[np.ndarray, "H W c"]  # RGB or RGBA


class ImagePair:
    """Two images at one level of a pyramid.

    Args:
        finer: The RGB images at twice the size of this level.

    Attributes:
        colour: The images at this level, RGB.
        grey: The same in grey.
        fine_grey: The finer images in grey.
        shape: The height and the width of this level, px.
    """

    def __init__(self, finer: list[Frame]) -> None:
        self.colour = [cv2.resize(image, None, fx=0.5, fy=0.5) for image in finer]
        self.grey, self.fine_grey = list(map(_to_grey, self.colour)), list(map(_to_grey, finer))
        self.shape: tuple[int, int] = self.colour[0].shape[:2]
        # Plain clothes show their motion only in fine folds, so these are compared at full size.
        blocks, self._next_blocks = (_gather_blocks(extract_texture(g)) for g in self.fine_grey)
        self._blocks = blocks[::2, ::2].copy()
        # OpenCV samples four channels twice as fast as three.
        self._padded = [cv2.cvtColor(image, cv2.COLOR_RGB2RGBA) for image in self.colour]

    def describe_candidate(
        self, candidate: Flow, present: Flow, out: Float[np.ndarray, "3 H W"]
    ) -> None:
        """Write the `N_CUES` maps of a candidate to `out`. Both flows are in px of this level."""
        colour_error, texture_error, distance = out
        ends = pixel_grid(self.shape) + candidate
        colour_error[:] = compute_colour_residual(self._padded[0], sample(self._padded[1], ends))
        a, b, c, d = cv2.split(cv2.absdiff(self._blocks, sample(self._next_blocks, 2 * ends)))
        cv2.LUT(cv2.addWeighted(a + b, 0.25, c + d, 0.25, 0), _LOG_OF_DIFFERENCE, texture_error)
        x, y = cv2.split(np.square(candidate - present))
        np.multiply(np.log(1 + 16 * (x + y)), 0.25, out=distance)

    def describe_edges(self) -> list[Map]:
        """Compare each colour of the first image with its neighbours, and with the local mean."""
        image = self.colour[0]
        contrast = cv2.subtract(image, cv2.blur(image, (15, 15)), dtype=cv2.CV_32F) / 40
        return [
            *(compute_colour_residual(image, other) for other in list_neighbours(image)),
            *cv2.split(contrast),
        ]


def list_neighbours(image: Shaped[np.ndarray, "H W c"]) -> list[Shaped[np.ndarray, "H W c"]]:
    """Shift an image or a flow once for each of the `NEIGHBOURS`. The border is repeated."""
    (height, width), pad = image.shape[:2], int(np.max(NEIGHBOURS))
    padded = cv2.copyMakeBorder(image, pad, pad, pad, pad, cv2.BORDER_REPLICATE)
    return [padded[pad + y :, pad + x :][:height, :width] for x, y in NEIGHBOURS]


def extract_texture(grey: UInt8[np.ndarray, "H W"]) -> UInt8[np.ndarray, "H W"]:
    """Keep the detail of an image, with values from 0 to 80.

    Like the census transform, it hardly depends on the light, and faint edges count almost as much
    as strong ones.
    """
    detail = cv2.subtract(grey, cv2.blur(grey, (5, 5)), dtype=cv2.CV_32F)
    return cv2.convertScaleAbs(detail / (np.abs(detail) + 6), alpha=40, beta=40)


def classify_colours(image: Frame, person: Mask, background: Mask) -> Map:
    """Estimate the probability that a pixel shows the person, from histograms of two regions."""
    red, green, blue = cv2.split(image // 32)
    bins = (red.astype(np.intp) * 8 + green) * 8 + blue
    in_person, in_background = (
        np.bincount(bins[mask], minlength=8**3) / max(mask.sum(), 1) + 1e-3
        for mask in (person, background)
    )
    return np.asarray(in_person / (in_person + in_background), np.float32)[bins]


def stretch_contrast(images: tuple[Frame, Frame]) -> list[Frame]:
    """Spread the values of dark or hazy images over the range of 8 bits, in both alike."""
    low, high = np.percentile(images[0][::4, ::4], [0.2, 99.8])
    gain = 255 / max(high - low, 255 / _MAX_CONTRAST_GAIN)
    offset = (255 - gain * (low + high)) / 2
    return [cv2.addWeighted(image, gain, image, 0, offset) for image in images]


def _gather_blocks(image: UInt8[np.ndarray, "H W"]) -> UInt8[np.ndarray, "H W 4"]:
    """Give each pixel the block of 2 x 2 px that starts at it, as four channels."""
    padded = cv2.copyMakeBorder(image, 0, 1, 0, 1, cv2.BORDER_REPLICATE)
    return cv2.merge([padded[:-1, :-1], padded[:-1, 1:], padded[1:, :-1], padded[1:, 1:]])


def compute_colour_residual(image: _Colours, other: _Colours) -> Map:
    """Compute the logarithm of the difference between two RGB images."""
    return cv2.LUT(_to_grey(cv2.absdiff(image, other)), _LOG_OF_DIFFERENCE)


def sample(
    image: np.ndarray, points: np.ndarray, interpolation: int = cv2.INTER_LINEAR
) -> np.ndarray:
    """Read an image at points in px, shape (h, w, 2). Its border is repeated."""
    # OpenCV's types ask for an array, but see findings/opencv-remap-empty-map.sh.
    no_map: Any = None
    return cv2.remap(image, points, no_map, interpolation, borderMode=cv2.BORDER_REPLICATE)


def _to_grey(image: _Colours) -> UInt8[np.ndarray, "H W"]:
    return cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
