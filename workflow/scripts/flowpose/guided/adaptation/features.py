"""Compute image features that tell how well an optical flow matches a pair of images.

The features are the inputs of a small fusion network, which chooses each pixel's flow among several
candidate flows. No feature contains the direction or the magnitude of the motion itself, so the
network works for any motion. The numeric factors in the code only scale the features to a range of
about 0 to 3.
"""

from typing import Any

import cv2
import numpy as np
from jaxtyping import Float, Shaped, UInt8

from flowpose.arrays import Flow, Frame, Mask
from flowpose.geometry.warping import pixel_grid

# The offsets (x, y) in pixels of the neighbours whose flows are candidates for a pixel, too.
NEIGHBOURS = (2, 0), (-2, 0), (0, 2), (0, -2), (5, 5), (-5, 5), (5, -5), (-5, -5)
# The features of each candidate: colour error, texture error, and distance from the current flow.
N_CUES = 3

_LOG_OF_DIFFERENCE = np.log1p(np.arange(256, dtype=np.float32) / 5)
_MAX_CONTRAST_GAIN = 4

Map = Float[np.ndarray, "H W"]
_Colours = UInt8[np.ndarray, "H W c"]  # RGB or RGBA


class ImagePair:
    """Two consecutive frames at one image pyramid level, for computing a flow's warping errors.

    Args:
        finer: The two RGB images at twice the size of this level.

    Attributes:
        colour: The two RGB images at this level, which is half the size of `finer`.
        grey: The two images at this level, in grey.
        fine_grey: The two images of `finer`, in grey.
        shape: The height and the width of this level in pixels.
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
        """Compute three feature maps that describe the quality of a candidate optical flow.

        The maps are inputs of the small network that fuses several candidate flows into one. The
        first two maps are the colour error and the texture error after warping the second image by
        the candidate. The third is the candidate's distance from the current flow estimate. All are
        on a logarithmic scale.

        Args:
            candidate: The flow to score, in pixels of this pair's images, shape (H, W, 2).
            present: The current flow estimate, with the same shape and unit.
            out: The array into which the maps are written, shape (3, H, W).
        """
        colour_error, texture_error, distance = out
        ends = pixel_grid(self.shape) + candidate
        colour_error[:] = compute_colour_residual(self._padded[0], sample(self._padded[1], ends))
        a, b, c, d = cv2.split(cv2.absdiff(self._blocks, sample(self._next_blocks, 2 * ends)))
        cv2.LUT(cv2.addWeighted(a + b, 0.25, c + d, 0.25, 0), _LOG_OF_DIFFERENCE, texture_error)
        x, y = cv2.split(np.square(candidate - present))
        np.multiply(np.log(1 + 16 * (x + y)), 0.25, out=distance)

    def describe_edges(self) -> list[Map]:
        """Compute feature maps of the colour edges in the first image of the pair.

        They are inputs of the small network that fuses several candidate optical flows into one.

        Returns:
            Eleven maps of shape (H, W). The first eight are each pixel's colour difference from
            eight nearby pixels. The last three are the red, green and blue channels minus their
            local means.
        """
        image = self.colour[0]
        contrast = cv2.subtract(image, cv2.blur(image, (15, 15)), dtype=cv2.CV_32F) / 40
        return [
            *(compute_colour_residual(image, other) for other in list_neighbours(image)),
            *cv2.split(contrast),
        ]


def list_neighbours(image: Shaped[np.ndarray, "H W c"]) -> list[Shaped[np.ndarray, "H W c"]]:
    """Make shifted copies of an image or a flow, so that each pixel sees its neighbours' values.

    Args:
        image: An image or a flow, shape (H, W, c). Its border is replicated.

    Returns:
        One array of the same shape for each of the eight offsets in `NEIGHBOURS`. At each pixel, it
        has the value that `image` has at that offset from the pixel.
    """
    (height, width), pad = image.shape[:2], int(np.max(NEIGHBOURS))
    padded = cv2.copyMakeBorder(image, pad, pad, pad, pad, cv2.BORDER_REPLICATE)
    return [padded[pad + y :, pad + x :][:height, :width] for x, y in NEIGHBOURS]


def extract_texture(grey: UInt8[np.ndarray, "H W"]) -> UInt8[np.ndarray, "H W"]:
    """Extract the fine texture of a grey image, by a high-pass filter with soft saturation.

    Like the census transform, the result hardly depends on the lighting, and faint edges count
    almost as much as strong ones.

    Args:
        grey: An 8-bit grey image, shape (H, W).

    Returns:
        An 8-bit image of the same shape, with values from 0 to 80. Flat regions have 40.
    """
    detail = cv2.subtract(grey, cv2.blur(grey, (5, 5)), dtype=cv2.CV_32F)
    return cv2.convertScaleAbs(detail / (np.abs(detail) + 6), alpha=40, beta=40)


def classify_colours(image: Frame, person: Mask, background: Mask) -> Map:
    """Estimate from its colour alone how likely each pixel is to belong to the person.

    The estimate compares the colour histograms of a region on the person and of a background
    region.

    Args:
        image: An RGB image, shape (H, W, 3).
        person: The mask of pixels known to show the person or another moving object, shape (H, W).
        background: The mask of pixels known to show the background, shape (H, W).

    Returns:
        A probability from 0 to 1 for each pixel, shape (H, W).
    """
    red, green, blue = cv2.split(image // 32)
    bins = (red.astype(np.intp) * 8 + green) * 8 + blue
    in_person, in_background = (
        np.bincount(bins[mask], minlength=8**3) / max(mask.sum(), 1) + 1e-3
        for mask in (person, background)
    )
    return np.asarray(in_person / (in_person + in_background), np.float32)[bins]


def stretch_contrast(images: tuple[Frame, Frame]) -> list[Frame]:
    """Stretch the contrast of two dark or hazy images toward the full 8-bit range.

    Both images get the same gain and offset, which are chosen from the first image. The gain is at
    most 4.

    Args:
        images: The two RGB images of a pair.

    Returns:
        The two stretched images.
    """
    low, high = np.percentile(images[0][::4, ::4], [0.2, 99.8])
    gain = 255 / max(high - low, 255 / _MAX_CONTRAST_GAIN)
    offset = (255 - gain * (low + high)) / 2
    return [cv2.addWeighted(image, gain, image, 0, offset) for image in images]


def _gather_blocks(image: UInt8[np.ndarray, "H W"]) -> UInt8[np.ndarray, "H W 4"]:
    """Stack each pixel with its right, lower and lower-right neighbours, as four channels."""
    padded = cv2.copyMakeBorder(image, 0, 1, 0, 1, cv2.BORDER_REPLICATE)
    return cv2.merge([padded[:-1, :-1], padded[:-1, 1:], padded[1:, :-1], padded[1:, 1:]])


def compute_colour_residual(image: _Colours, other: _Colours) -> Map:
    """Compute the colour difference of two images at each pixel, on a logarithmic scale.

    Args:
        image: An 8-bit RGB or RGBA image, shape (H, W, 3) or (H, W, 4).
        other: A second image of the same shape.

    Returns:
        log(1 + d / 5), where d is the absolute difference converted to grey levels, shape (H, W).
    """
    return cv2.LUT(_to_grey(cv2.absdiff(image, other)), _LOG_OF_DIFFERENCE)


def sample(
    image: np.ndarray, points: np.ndarray, interpolation: int = cv2.INTER_LINEAR
) -> np.ndarray:
    """Sample an image or a flow at arbitrary positions, replicating its border.

    Args:
        image: The array to sample, shape (H, W) or (H, W, c).
        points: The positions (x, y) in pixels as float32, shape (h, w, 2).
        interpolation: One of OpenCV's interpolation flags. The default is bilinear.

    Returns:
        The sampled values, shape (h, w) or (h, w, c).
    """
    # OpenCV's types ask for an array, but OpenCV 5.1.0 warps wrongly with an empty one.
    no_map: Any = None
    return cv2.remap(image, points, no_map, interpolation, borderMode=cv2.BORDER_REPLICATE)


def _to_grey(image: _Colours) -> UInt8[np.ndarray, "H W"]:
    """Convert an 8-bit RGB or RGBA image to grey."""
    return cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
