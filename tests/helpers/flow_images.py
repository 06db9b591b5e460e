"""Writers of true flow in KITTI's format, and of masks."""

from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Bool, Float


def write_kitti_flow(path: Path, flow: Float[np.ndarray, "h w 2"]) -> None:
    """Write a flow in KITTI's format: a PNG of 16 bits.

    It contains x and y, in units of 1/64 px and with an offset of 2^15, and a mask of known pixels.
    """
    stored = np.clip(np.rint(flow * 64) + 2**15, 0, 2**16 - 1).astype(np.uint16)
    valid = np.ones(flow.shape[:2], np.uint16)
    # OpenCV's order is blue, green, red.
    _write_png(path, np.dstack([valid, stored[..., 1], stored[..., 0]]))


def write_mask(path: Path, mask: Bool[np.ndarray, "h w"]) -> None:
    """Write a mask as an image, which is white where the mask is true."""
    _write_png(path, np.where(mask, 255, 0).astype(np.uint8))


def _write_png(path: Path, image: np.ndarray) -> None:
    if not cv2.imwrite(str(path), image):
        raise OSError(f"{path} cannot be written")
