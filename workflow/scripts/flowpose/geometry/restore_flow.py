"""Undo the enlargement of a crop's flow, which resampling it a second time would smooth."""

import numpy as np
from jaxtyping import Float
from scipy.sparse import csc_array
from scipy.sparse.linalg import splu

from flowpose.arrays import Flow
from flowpose.geometry.crop_flow import TransformPair, affine_map, convert_flow
from flowpose.geometry.frames import CropTransform, warp_affine

# Several times the rounding of positions in float32.
_TOLERANCE_PX = 0.005


def restore_flow(flow: Float[np.ndarray, "h w 2"], crops: TransformPair) -> Flow | None:
    """Find the flow of a crop from which `uncrop_flow` has made a flow of the whole video.

    Args:
        flow: The flow in pixels of the video, shape (h, w, 2).
        crops: The crops of the first and the second frame.

    Returns:
        The flow in pixels of the crops, shape (H, W, 2). None if the crop is not scaled down, or if
        `flow` has details that no flow of the crop's size has.
    """
    (x, y, width, height), (columns, rows) = crops[0].box, crops[0].size
    if width <= columns or height <= rows:
        return None
    given, unscaled = flow[y : y + height, x : x + width], (CropTransform(crops[0].box),) * 2
    # The enlargement is affine in the flow, and interpolates each axis on its own.
    offset = convert_flow(np.zeros((rows, columns, 2), np.float32), crops, unscaled)
    values = (given - offset) * np.array(crops[1].scale)
    for axis in 1, 0:
        values = _fit_rows(values, _measure_weights(crops[0], axis)).swapaxes(0, 1)
    restored = np.ascontiguousarray(values, np.float32)
    is_same = np.abs(convert_flow(restored, crops, unscaled) - given).max() < _TOLERANCE_PX
    return restored if is_same else None


def _measure_weights(crop: CropTransform, axis: int) -> Float[np.ndarray, "enlarged original"]:
    """Find the weights with which the enlargement interpolates along x (`axis` 0) or y (1)."""
    # OpenCV rounds the weights, so they are read from its result for an identity matrix.
    count, matrix = crop.size[axis], np.eye(2, 3)
    matrix[axis] = affine_map(CropTransform(crop.box), crop)[axis]
    size = (count, crop.box[3]) if axis else (crop.box[2], count)
    weights = warp_affine(np.dstack([np.eye(count, dtype=np.float32)] * 2), matrix, size)[..., 0]
    return weights if axis else weights.T


def _fit_rows(
    values: Float[np.ndarray, "n m 2"], weights: Float[np.ndarray, "n count"]
) -> Float[np.ndarray, "count m 2"]:
    """Find the rows whose interpolation with `weights` is closest to `values`, by least squares."""
    matrix = csc_array(weights.astype(float))
    rows = splu(csc_array(matrix.T @ matrix)).solve(matrix.T @ values.reshape(len(values), -1))
    return np.asarray(rows).reshape(-1, *values.shape[1:])
