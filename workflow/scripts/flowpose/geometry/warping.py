"""Basic operations on dense optical flow.

* Warping an image by a flow.
* The photometric and the forward-backward error, which judge a flow without ground truth.
* Fitting the motion of the camera to a flow.
* Converting a flow's vectors between pixels of the original video and of the cropped frames.
"""

from functools import lru_cache

import cv2
import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Flow, Frame
from flowpose.geometry.frames import CropTransform, TrackingCrop

# The motion of the camera is fitted to a grid with this many rows and columns.
_CAMERA_GRID = 20

ErrorMap = Float[np.ndarray, "H W"]


# Improving the flow of one pair needs about eight shapes, and three more for each further person.
@lru_cache(maxsize=24)
def pixel_grid(shape: tuple[int, int]) -> Float[np.ndarray, "H W 2"]:
    """Return the coordinates (x, y) of every pixel of an image.

    Args:
        shape: The height H and the width W of the image.

    Returns:
        A float32 array of shape (H, W, 2). It is cached, and therefore read-only.

    Examples:
        >>> pixel_grid((2, 3))[1, 2].tolist()
        [2.0, 1.0]
    """
    rows, columns = np.indices(shape, np.float32)
    grid = np.dstack([columns, rows])
    grid.flags.writeable = False
    return grid


def warp(
    image: Shaped[np.ndarray, "_ _ *c"], flow: Flow, origin: tuple[int, int] = (0, 0)
) -> Shaped[np.ndarray, "H W *c"]:
    """Warp the second image of a pair onto the first one by their optical flow (backward warping).

    Each pixel of the result is read from the position to which the flow moves that pixel.

    Args:
        image: The second image, or any array of its size, shape (H, W) or (H, W, c). A position
            outside the image gets the value of the nearest border pixel.
        flow: The flow from the first image to the second in pixels, shape (H, W, 2).
        origin: The x and y in `image` of the flow's first pixel, if the flow covers only a box.

    Returns:
        The bilinearly interpolated image. With a correct flow, it looks like the first image.
    """
    (left, top), (height, width) = origin, flow.shape[:2]
    grid = pixel_grid(image.shape[:2])[top : top + height, left : left + width]
    x, y = cv2.split(np.add(grid, flow, dtype=np.float32))
    return cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def photometric_error(
    image: Frame, next_image: Frame, flow: Flow, origin: tuple[int, int] = (0, 0)
) -> ErrorMap:
    """Compute how much an image differs from the next image after warping that by the flow.

    Args:
        image: The first 8-bit RGB image, shape (H, W, 3).
        next_image: The second image, in the same form.
        flow: The flow from the first image to the second in pixels, shape (H, W, 2).
        origin: The x and y in `next_image` at which `image` and `flow` start, if they are a box.

    Returns:
        The absolute difference at each pixel, averaged over the three colours, in grey levels from
        0 to 255, shape (H, W).
    """
    difference = cv2.absdiff(image, warp(next_image, flow, origin)).astype(np.float32)
    return cv2.transform(difference, np.full((1, 3), 1 / 3))


def forward_backward_error(forward: Flow, backward: Flow) -> ErrorMap:
    """Compute how far each pixel ends from its start after following the flow there and back.

    The error is large where one of the flows is wrong, and where the pixel becomes occluded
    (Sundaram et al., ECCV 2010).

    Args:
        forward: The flow from the first image to the second in pixels, shape (H, W, 2).
        backward: The flow from the second image to the first in pixels, shape (H, W, 2).

    Returns:
        The distance in pixels for each pixel of the first image, shape (H, W).
    """
    x, y = cv2.split(forward + warp(backward, forward))
    # cv2.magnitude would round differently from run to run, depending on the memory's alignment.
    return np.sqrt(x * x + y * y)


def estimate_camera_flow(flow: Flow, *, perspective: bool = False) -> Flow:
    """Estimate the part of an optical flow that the camera's motion causes.

    A global motion model is fitted robustly to the flow in the outer fifth of the image on each
    side. The middle is left out, because it usually shows a person.

    Args:
        flow: The flow in pixels, shape (H, W, 2).
        perspective: Whether to fit a homography, which also describes a pan with a wide lens.
            Otherwise, or if that fit fails, the model is affine.

    Returns:
        The flow of the fitted model at every pixel, shape (H, W, 2). It is zero if no model fits.
    """
    grid = pixel_grid(flow.shape[:2])
    rows, columns = (np.linspace(0, side - 1, _CAMERA_GRID).astype(int) for side in flow.shape[:2])
    is_outer = np.ones((_CAMERA_GRID, _CAMERA_GRID), bool)
    is_outer[_CAMERA_GRID // 5 : -_CAMERA_GRID // 5, _CAMERA_GRID // 5 : -_CAMERA_GRID // 5] = False
    starts, motion = (values[np.ix_(rows, columns)][is_outer] for values in (grid, flow))
    homography = cv2.findHomography(starts, starts + motion, cv2.LMEDS)[0] if perspective else None
    if homography is not None:
        return cv2.perspectiveTransform(grid, homography) - grid
    matrix, _ = cv2.estimateAffine2D(starts, starts + motion, method=cv2.LMEDS)
    return np.zeros_like(grid) if matrix is None else cv2.transform(grid, matrix - np.eye(2, 3))


def apply_homography(
    homography: Float[np.ndarray, "*batch 3 3"], points: Float[np.ndarray, "*batch n 2"]
) -> Float[np.ndarray, "*batch n 2"]:
    """Map 2D points through a homography.

    Args:
        homography: Matrices that act on homogeneous column vectors (x, y, 1), shape (..., 3, 3).
        points: The positions to map with each matrix, shape (..., n, 2).

    Returns:
        The mapped positions, shape (..., n, 2).
    """
    mapped = points @ homography[..., :2].mT + homography[..., None, :, 2]
    return mapped[..., :2] / mapped[..., 2:]


def flow_to_frames(flow: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Convert flow vectors from pixels of the full video to pixels of the cropped, scaled frames.

    Only the vectors change, and the field is not resampled. If the crop window moves, the apparent
    motion that it causes is added. `flow_to_video` is the inverse.

    Args:
        flow: The motion in pixels of the original video, given at each pixel of frame t, shape (H,
            W, 2).
        crop: How each frame was cropped and scaled from the original video.
        t: The index of the first frame of the pair.

    Returns:
        The flow from frame t to frame t + 1 in pixels of the frames, shape (H, W, 2).
    """
    scale = np.array(crop.at(t + 1).scale, np.float32)
    return np.asarray(flow * scale + _compute_crop_motion(flow, crop, t))


def flow_to_video(flow: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Convert flow vectors from pixels of the cropped, scaled frames to pixels of the full video.

    Only the vectors change, and the field is not resampled. If the crop window moves, the apparent
    motion that it causes is removed.

    Args:
        flow: The flow from frame t to frame t + 1 in pixels of the frames, shape (H, W, 2).
        crop: How each frame was cropped and scaled from the original video.
        t: The index of the first frame of the pair.

    Returns:
        The motion in pixels of the original video, at each pixel of frame t, shape (H, W, 2).
    """
    return np.asarray((flow - _compute_crop_motion(flow, crop, t)) / np.array(crop.at(t + 1).scale))


def _compute_crop_motion(like: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Compute the apparent flow from frame t to t + 1 that a moving crop window causes.

    This is the flow that a static scene would have, in pixels of the frames. It is zero if the
    window does not move. The argument `like` only sets the shape of the result.
    """
    grid = pixel_grid(like.shape[:2])
    return np.asarray(crop.to_next_frame(t, grid) - grid, np.float32)
