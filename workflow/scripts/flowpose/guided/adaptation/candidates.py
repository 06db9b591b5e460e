"""The flows that the images and the pose propose. The fusion network chooses among them.

A flow is in px of its own size. The results have the size of the images.
"""

import cv2
import numpy as np
from jaxtyping import Float, Int, UInt8

from flowpose.arrays import Flow, Mask
from flowpose.geometry.warping import pixel_grid, warp
from flowpose.guided.adaptation.features import ImagePair, extract_texture

GreyImage = UInt8[np.ndarray, "H W"]

WHOLE_IMAGE = np.array([[0.0, 0.0], [1.0, 1.0]])
# Dense inverse search needs images with at least this side.
_MIN_BOX_SIDE_PX = 24
# Block matching tries all offsets up to this distance in x and y.
_SEARCH_RADIUS_PX = 7
# Its cost adds the differences of colour and texture, and the length of the offset in px.
_COLOUR_COST, _TEXTURE_COST, _OFFSET_COST = 8, 6, 2
# The homography is fitted to this many pixels, and its inliers are this near.
_N_BACKGROUND_POINTS, _INLIER_PX = 200, 0.3
# A background is blank if fewer points have this eigenvalue of the structure tensor.
_MIN_TEXTURED_POINTS, _MIN_TEXTURE = 20, 1e-6


def search_near(
    images: list[GreyImage],
    start: Float[np.ndarray, "h w 2"],
    box: Float[np.ndarray, "2 2"] = WHOLE_IMAGE,
) -> Flow:
    """Warp the second image by a flow, and find the remaining motion by dense inverse search.

    The search has no coarse scales, at which it would lose thin limbs.

    Args:
        box: A result of `find_box`. The flow stays as it is outside of it.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST)
    search.setFinestScale(0)
    search.setCoarsestScale(0)
    search.setPatchStride(5)
    search.setGradientDescentIterations(8)
    flow = resize_flow(start, images[0].shape).copy()
    (top, left), (bottom, right) = np.rint(box * images[0].shape).astype(int)
    window = np.s_[top:bottom, left:right]
    first, second = images[0][window].copy(), warp(images[1], flow)[window].copy()
    residual = search.calc(first, second, None)  # type: ignore[call-overload]
    flow[window] = residual + warp(flow[window], residual)
    return flow


def find_box(mask: Mask) -> Float[np.ndarray, "2 2"]:
    """Find the top, left, bottom and right of a mask, as fractions of its height and width.

    If that box is too small for `search_near`, the result is the whole image.
    """
    left, top, width, height = cv2.boundingRect(mask.astype(np.uint8))
    if min(width, height) < _MIN_BOX_SIDE_PX:
        return WHOLE_IMAGE
    return np.divide([[top, left], [top + height, left + width]], mask.shape)


def match_blocks(images: ImagePair, start: Float[np.ndarray, "h w 2"]) -> Flow:
    """Try all offsets from a smoothed flow, and take the best one for each block of 6 x 6 px.

    This finds small, fast things that both the pose and a search from coarse to fine have missed.
    """
    (height, width), radius = images.shape, _SEARCH_RADIUS_PX
    start = cv2.blur(resize_flow(start, images.shape), (15, 15))
    first, second = map(
        np.dstack, zip(images.colour, map(extract_texture, images.grey), strict=True)
    )
    second = cv2.copyMakeBorder(
        warp(second, start), radius, radius, radius, radius, cv2.BORDER_REPLICATE
    )
    corners = pixel_grid((2 * radius + 1, 2 * radius + 1)).reshape(-1, 2)
    differences = [
        cv2.resize(cv2.absdiff(first, second[y:, x:][:height, :width]), None, fx=0.5, fy=0.5)
        for x, y in corners.astype(int).tolist()
    ]
    # All offsets are filtered as one tall image, which is much faster.
    tall = np.concatenate(differences)
    colour, texture = cv2.cvtColor(tall, cv2.COLOR_RGBA2GRAY), cv2.extractChannel(tall, 3)
    costs = cv2.blur(cv2.addWeighted(colour, _COLOUR_COST, texture, _TEXTURE_COST, 0), (3, 3))
    offsets = corners - radius
    costs = costs.reshape(len(offsets), -1).T + _OFFSET_COST * np.hypot(*offsets.T)
    best = offsets[costs.argmin(1)].reshape(height // 2, width // 2, 2)
    residual = cv2.resize(best, (width, height), interpolation=cv2.INTER_NEAREST)
    return np.asarray(residual + warp(start, residual))


def refine_variationally(images: list[GreyImage], flow: Flow) -> Flow:
    """Fit a flow to two images within a pixel or so (Brox et al., ECCV 2004)."""
    refinement = cv2.VariationalRefinement.create()
    refinement.setFixedPointIterations(3)
    return refinement.calc(images[0], images[1], flow.copy())


def invert_flow(flow: Flow, foreground: Mask) -> Flow:
    """Approximate the backward flow, by moving each pixel's negative flow to where it arrives.

    Args:
        foreground: These pixels cover others that arrive at the same place.
    """
    height, width = foreground.shape
    x, y = cv2.split(np.rint(pixel_grid((height, width)) + flow).astype(np.int32))
    ends = (width * y.clip(0, height - 1) + x.clip(0, width - 1)).ravel()
    sources = np.arange(ends.size)
    sources[ends] = np.arange(ends.size)
    sources[ends[foreground.ravel()]] = np.flatnonzero(foreground)
    backward = -take_pixels(flow, sources.reshape(height, width))
    # The median closes the gaps between the moved pixels.
    return cv2.merge([cv2.medianBlur(channel, 3) for channel in cv2.split(backward)])


def fit_camera_motion(image: GreyImage, flow: Flow, background: Mask, still: Flow) -> Flow:
    """Fit a homography to the flow of the background, where that has the most texture.

    Args:
        still: The flow of a resting camera, which is returned for a blank background. Any other
            flow there has spread from the foreground.

    Returns:
        The flow of the homography. If none fits, it is the given flow.
    """
    pixels, grid = np.flatnonzero(background), pixel_grid(background.shape)
    if len(pixels) < _N_BACKGROUND_POINTS:
        return flow
    pixels = pixels[np.linspace(0, len(pixels) - 1, 3 * _N_BACKGROUND_POINTS).astype(int)]
    texture = cv2.cornerMinEigenVal(image, 5).take(pixels)
    if np.count_nonzero(texture > _MIN_TEXTURE) < _MIN_TEXTURED_POINTS:
        return still
    pixels = pixels[np.argsort(texture, kind="stable")[-_N_BACKGROUND_POINTS:]]
    starts = take_pixels(grid, pixels)
    ends = starts + take_pixels(flow, pixels)
    homography, _ = cv2.findHomography(starts, ends, cv2.RANSAC, _INLIER_PX, maxIters=40)
    if homography is None:
        return flow
    # A wrong homography may send pixels to infinity.
    limit = np.abs(flow).max()
    return np.clip(cv2.perspectiveTransform(grid, homography) - grid, -limit, limit)


def find_nearest(mask: Mask) -> tuple[Float[np.ndarray, "H W"], Int[np.ndarray, "H W"]]:
    """Find each pixel's distance to a mask in px, and the flat index of its nearest pixel."""
    if not mask.any():
        return np.full(mask.shape, np.inf, np.float32), np.zeros(mask.shape, np.intp)
    distance, labels = cv2.distanceTransformWithLabels(
        (~mask).astype(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL
    )
    # OpenCV numbers the pixels of the mask from 1, row by row.
    return distance, np.flatnonzero(mask)[np.asarray(labels, np.intp) - 1]


def take_pixels(flow: Flow, indices: Int[np.ndarray, "*shape"]) -> Float[np.ndarray, "*shape 2"]:
    """Read a flow at the flat indices of pixels."""
    return flow.reshape(-1, 2).take(indices, axis=0)


def resize_flow(flow: Float[np.ndarray, "h w 2"], shape: tuple[int, ...]) -> Flow:
    """Resize a flow and its vectors to a height and a width."""
    if flow.shape[:2] == shape:
        return flow
    y_scale, x_scale = np.divide(shape, flow.shape[:2]).tolist()
    scaled = (
        flow * x_scale if x_scale == y_scale else cv2.transform(flow, np.diag([x_scale, y_scale]))
    )
    return cv2.resize(scaled, shape[::-1])
