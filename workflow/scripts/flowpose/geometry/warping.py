"""Backward warping, the two flow errors that need no ground truth, and flows in a moving crop."""

from functools import lru_cache

import cv2
import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Flow, Frame
from flowpose.geometry.frames import CropTransform, TrackingCrop

# The motion of the camera is fitted to a grid with this many rows and columns.
_CAMERA_GRID = 20

ErrorMap = Float[np.ndarray, "H W"]


# The adaptation of one pair needs about eight shapes, and three more for each further person.
@lru_cache(maxsize=24)
def pixel_grid(shape: tuple[int, int]) -> Float[np.ndarray, "H W 2"]:
    """Return x and y in px of every pixel, for a height and a width. The array is read-only."""
    rows, columns = np.indices(shape, np.float32)
    grid = np.dstack([columns, rows])
    grid.flags.writeable = False
    return grid


def warp(image: Shaped[np.ndarray, "H W *c"], flow: Flow) -> Shaped[np.ndarray, "H W *c"]:
    """Sample the second image of a pair where the flow leads (backward warping).

    Args:
        image: The second image. Its border is replicated.
        flow: From the first image to this one, px.

    Returns:
        The bilinearly interpolated image, aligned with the first one.
    """
    x, y = cv2.split(np.add(pixel_grid(flow.shape[:2]), flow, dtype=np.float32))
    return cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def photometric_error(image: Frame, next_image: Frame, flow: Flow) -> ErrorMap:
    """Compute the absolute difference between an image and the next one, warped by a flow in px.

    The images are RGB from 0 to 255. The result is the mean over the colours, in grey levels.
    """
    difference = cv2.absdiff(image, warp(next_image, flow)).astype(np.float32)
    return cv2.transform(difference, np.full((1, 3), 1 / 3))


def forward_backward_error(forward: Flow, backward: Flow) -> ErrorMap:
    """Compute how far each pixel ends from its start if it follows a flow and then the flow back.

    The flows and the error are in px. The error is large where a flow is wrong, and where the pixel
    becomes occluded (Sundaram et al., ECCV 2010).
    """
    x, y = cv2.split(forward + warp(backward, forward))
    # cv2.magnitude would round differently from run to run, depending on the memory's alignment.
    return np.sqrt(x * x + y * y)


def estimate_camera_flow(flow: Flow, *, perspective: bool = False) -> Flow:
    """Fit an affine motion to a flow in px. The middle is left out, as it shows the person.

    Args:
        perspective: Whether to fit a homography instead. It also explains a pan with a wide lens.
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
    """Map points (..., n, 2) by a homography (..., 3, 3), which acts on columns (x, y, 1)."""
    mapped = points @ homography[..., :2].mT + homography[..., None, :, 2]
    return mapped[..., :2] / mapped[..., 2:]


def flow_to_frames(flow: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Convert the motion at the pixels of frame t from px of the video to px of the frames.

    The result also has the motion of the crop. `flow_to_video` is the inverse.
    """
    scale = np.array(crop.at(t + 1).scale, np.float32)
    return np.asarray(flow * scale + _compute_crop_motion(flow, crop, t))


def flow_to_video(flow: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Convert the flow of pair t to the motion in px of the video, at the same pixels."""
    return np.asarray((flow - _compute_crop_motion(flow, crop, t)) / np.array(crop.at(t + 1).scale))


def _compute_crop_motion(like: Flow, crop: CropTransform | TrackingCrop, t: int) -> Flow:
    """Compute the flow of pair t if everything in the video rests, in px of the frames."""
    grid = pixel_grid(like.shape[:2])
    return np.asarray(crop.to_next_frame(t, grid) - grid, np.float32)
