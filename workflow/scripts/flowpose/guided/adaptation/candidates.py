"""Compute several alternative estimates ("candidates") of the optical flow between two images.

The candidates come from a local search, block matching, the motion of the camera, and so on. In
`person_fusion`, a small neural network then chooses among them at each pixel. A flow may have any
resolution, and its vectors are always in pixels of that resolution.
"""

import cv2
import numpy as np
from jaxtyping import Float, Int, UInt8

from flowpose.arrays import Flow, Mask
from flowpose.geometry.warping import pixel_grid, warp
from flowpose.guided.adaptation.features import ImagePair, extract_texture

GreyImage = UInt8[np.ndarray, "H W"]

# The box [[top, left], [bottom, right]], in fractions of the image, that covers all of it.
WHOLE_IMAGE = np.array([[0.0, 0.0], [1.0, 1.0]])
# Dense inverse search needs images with at least this side.
_MIN_BOX_SIDE_PX = 24
# Block matching tries all offsets up to this distance in x and y.
_SEARCH_RADIUS_PX = 7
# The weights in the cost of a match: of the differences of colour and texture, and of the offset.
_COLOUR_COST, _TEXTURE_COST, _OFFSET_COST = 8, 6, 2
# The camera's homography is fitted to this many pixels, with this threshold for RANSAC's inliers.
_N_BACKGROUND_POINTS, _INLIER_PX = 200, 0.3
# A background is blank if fewer points than this exceed this eigenvalue of the structure tensor.
_MIN_TEXTURED_POINTS, _MIN_TEXTURE = 20, 1e-6


def search_near(
    images: list[GreyImage],
    start: Float[np.ndarray, "h w 2"],
    box: Float[np.ndarray, "2 2"] = WHOLE_IMAGE,
) -> Flow:
    """Refine an optical flow by a local search at full resolution.

    The second image is warped by the given flow, and the remaining motion is found by DIS. The
    search uses no coarse scales, because thin limbs would be lost there.

    Args:
        images: The two grey images, each of shape (H, W).
        start: The flow to refine, at any resolution and in pixels of that resolution.
        box: The region to refine, as [[top, left], [bottom, right]] in fractions of the image.
            Outside of it, the flow is only resized.

    Returns:
        The refined flow in pixels of the images, shape (H, W, 2).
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
    """Find the bounding box of a mask, as the region in which to refine a flow.

    Args:
        mask: A boolean image, shape (H, W).

    Returns:
        [[top, left], [bottom, right]] as fractions of the height and width. If a side of the box is
        below 24 pixels, which is too small for DIS, the whole image is returned.
    """
    left, top, width, height = cv2.boundingRect(mask.astype(np.uint8))
    if min(width, height) < _MIN_BOX_SIDE_PX:
        return WHOLE_IMAGE
    return np.divide([[top, left], [top + height, left + width]], mask.shape)


def match_blocks(images: ImagePair, start: Float[np.ndarray, "h w 2"]) -> Flow:
    """Estimate optical flow by exhaustive block matching around an initial flow.

    For each block of 6 x 6 pixels, all whole offsets of up to 7 pixels from the smoothed initial
    flow are tried, and the one with the best match of colour and texture is taken. This finds
    small, fast objects that both the pose and a coarse-to-fine search have missed.

    Args:
        images: The two images, of height H and width W. Both numbers must be even.
        start: The initial flow, at any resolution and in pixels of that resolution.

    Returns:
        The flow in pixels of the images, shape (H, W, 2).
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
    """Improve a flow by up to about a pixel with variational refinement (Brox et al., ECCV 2004).

    Args:
        images: The two grey images, each of shape (H, W).
        flow: The flow from the first image to the second in pixels, shape (H, W, 2).

    Returns:
        A refined copy of the flow.
    """
    refinement = cv2.VariationalRefinement.create()
    refinement.setFixedPointIterations(3)
    return refinement.calc(images[0], images[1], flow.copy())


def invert_flow(flow: Flow, foreground: Mask) -> Flow:
    """Approximate the flow in the opposite direction, without looking at the images.

    Each pixel's negated flow is written to the position at which the pixel arrives. A position at
    which nothing arrives gets its own negated flow, and a median filter smooths the result.

    Args:
        flow: The flow from a first image to a second one in pixels, shape (H, W, 2).
        foreground: The mask of the pixels that win if several arrive at the same position, shape
            (H, W).

    Returns:
        The flow from the second image to the first in pixels, shape (H, W, 2).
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
    """Estimate the flow that the camera's motion causes, by fitting a homography to the background.

    The homography is fitted with RANSAC to the flow at 200 well-textured background pixels.

    Args:
        image: The first image of the pair in grey, shape (H, W).
        flow: The estimated flow in pixels, shape (H, W, 2).
        background: The mask of the background pixels, shape (H, W).
        still: The flow that a static camera would give, shape (H, W, 2). It is zero unless the
            images are cut out by a moving crop.

    Returns:
        The flow of the homography in pixels, shape (H, W, 2). The argument `still` is returned
        instead if the background has no texture. The argument `flow` is returned instead if the
        background is too small, or if RANSAC fails.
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
    """Find the nearest pixel of a mask for every pixel of the image (a distance transform).

    Args:
        mask: A boolean image, shape (H, W).

    Returns:
        The distance to the nearest true pixel in pixels, and the index of that pixel in the
        flattened image, both of shape (H, W). For an empty mask, the distances are infinite and the
        indices are 0.
    """
    if not mask.any():
        return np.full(mask.shape, np.inf, np.float32), np.zeros(mask.shape, np.intp)
    distance, labels = cv2.distanceTransformWithLabels(
        (~mask).astype(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL
    )
    # OpenCV numbers the pixels of the mask from 1, row by row.
    return distance, np.flatnonzero(mask)[np.asarray(labels, np.intp) - 1]


def take_pixels(flow: Flow, indices: Int[np.ndarray, "*shape"]) -> Float[np.ndarray, "*shape 2"]:
    """Look up the vectors of a flow at pixels that are given by their flat indices.

    Args:
        flow: A flow field, shape (H, W, 2).
        indices: Indices into the flattened image (y * W + x), of any shape.

    Returns:
        The vectors, with the shape of `indices` and a last axis of length 2.
    """
    return flow.reshape(-1, 2).take(indices, axis=0)


def resize_flow(flow: Float[np.ndarray, "h w 2"], shape: tuple[int, ...]) -> Flow:
    """Resize a flow field, and scale its vectors so that they are in pixels of the new size.

    Args:
        flow: The flow in its own pixels, shape (h, w, 2).
        shape: The new height and width.

    Returns:
        The bilinearly resized flow. If the size is already right, this is `flow` itself and not a
        copy.
    """
    if flow.shape[:2] == shape:
        return flow
    y_scale, x_scale = np.divide(shape, flow.shape[:2]).tolist()
    scaled = (
        flow * x_scale if x_scale == y_scale else cv2.transform(flow, np.diag([x_scale, y_scale]))
    )
    return cv2.resize(scaled, shape[::-1])
