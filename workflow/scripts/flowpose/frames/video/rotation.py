"""Apply the setting `rotate`, which turns every image of a video while the video is decoded.

The angle is attached to the video's path. Every function that opens this path therefore gets the
same upright images, and no code after the decoder needs to know about the rotation.
"""

from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import File, RgbImage, Size

_OPENCV_CODES = {
    90: cv2.ROTATE_90_CLOCKWISE,
    180: cv2.ROTATE_180,
    270: cv2.ROTATE_90_COUNTERCLOCKWISE,
}


@dataclass(frozen=True)
class RotatedPath:
    """The path of a video, together with a rotation that `open_video` applies to all its images.

    Attributes:
        path: A video file or a folder of images.
        degrees: The clockwise rotation: 0, 90, 180 or 270.
    """

    path: File
    degrees: int

    def __str__(self) -> str:
        """Return the plain path, which names the video in messages."""
        return str(self.path)


def rotate_video(path: File, degrees: int) -> File | RotatedPath:
    """Attach a rotation to a video's path, so that `open_video` yields rotated images.

    The file itself is neither read nor changed.

    Args:
        path: A video file or a folder of images.
        degrees: The clockwise rotation: 0, 90, 180 or 270.

    Returns:
        The absolute path together with the rotation, or `path` unchanged for 0 degrees.
    """
    # A user's model may change the working directory before the video is opened.
    return RotatedPath(Path(path).absolute(), degrees) if degrees else path


def rotate_image(image: RgbImage, degrees: int) -> UInt8[np.ndarray, "_h _w 3"]:
    """Rotate an image clockwise by a multiple of 90 degrees.

    Args:
        image: An RGB image of shape (H, W, 3).
        degrees: 0, 90, 180 or 270. With 0, the image is returned without a copy.
    """
    return cv2.rotate(image, _OPENCV_CODES[degrees]) if degrees else image


def rotate_size(size: Size, degrees: int) -> Size:
    """Compute the width and height that an image has after a rotation.

    Args:
        size: The width and height before the rotation.
        degrees: The angle. A quarter turn in either direction swaps width and height, and any other
            angle leaves them unchanged.
    """
    return size[::-1] if degrees % 180 == 90 else size
